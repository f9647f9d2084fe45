using Ottla.Diagnosis.History;
using Ottla.Protocol.Extensions;

namespace Ottla.Diagnosis.Gathering;

/// <summary>Looks in the history for the last deletion of the topic that the user asked about.</summary>
internal sealed class DeletionReader(ReadScope scope)
{
    public async Task Read()
    {
        // Only a broker that has sent its activity can have a history. Asking Kafka would add an error to its log.
        if (
            scope.Cluster.Options.Topic is not { } topic
            || scope.Cluster.Brokers.Values.All(broker => broker.Activity is null)
        )
            return;

        await scope.RunOptionalRead("the history of the topic", RequiredPermission.DescribeCluster, async () =>
        {
            var request = new HistoryRequestBody
            {
                ToMs = HistoryMessages.EndOfTimeMs,
                Topic = topic,
                WantsChanges = true,
            };
            var histories = await new HistoryQuery(scope.Platform.Time).Run(scope.Admin, request, scope.Deadline);
            var deletion = ChangeList.Merge(histories).FindLast(IsDeletion);
            scope.Cluster.TopicDeletion = deletion is null ? null : ChangeRow.Of(deletion);
        });
    }

    private static bool IsDeletion(MergedChange merged) =>
        merged.Change is { Kind: ChangeKind.Topic, Action: ChangeAction.Deleted, Source: not ChangeSource.Attempted };
}
