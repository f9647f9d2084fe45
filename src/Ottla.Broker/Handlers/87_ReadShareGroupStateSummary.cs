using Ottla.Broker.Coordination.ShareState;
using Ottla.Broker.Net;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Handlers;

/// <summary>
/// ReadShareGroupStateSummary, key 87, versions 0 to 1: returns the start offsets of share partitions.
/// </summary>
/// <remarks>
/// KIP-932. v1: the count of complete records (KIP-1226). It does not fence earlier leaders. An uninitialized partition
/// has start offset -1.
/// </remarks>
internal sealed class ReadShareGroupStateSummary(ShareCoordinator coordinator)
    : IHandler<ReadShareGroupStateSummaryRequest, ReadShareGroupStateSummaryResponse>
{
    public static VersionRange Versions => new(0, 1);

    public static ReadShareGroupStateSummaryResponse Refuse(
        ReadShareGroupStateSummaryRequest request,
        short version,
        ErrorCode error
    ) => Respond(request, () => ShareStateResult.Failure(error));

    public async ValueTask<ReadShareGroupStateSummaryResponse?> Handle(
        ReadShareGroupStateSummaryRequest request,
        RequestContext context
    )
    {
        var operations = request.Topics.SelectMany(
            static topic => topic.Partitions,
            (topic, partition) =>
                new ShareStateOperation(
                    ShareStateAction.ReadSummary,
                    new(request.GroupId, topic.TopicId, partition.Partition)
                )
        );
        var nextResult = await coordinator.ExecuteAll(operations, context).ConfigureAwait(false);
        return Respond(request, nextResult);
    }

    /// <summary>
    /// Builds the response. Each call of <paramref name="next"/> returns the result for the request's next partition.
    /// </summary>
    private static ReadShareGroupStateSummaryResponse Respond(
        ReadShareGroupStateSummaryRequest request,
        Func<ShareStateResult> next
    )
    {
        var response = new ReadShareGroupStateSummaryResponse();
        foreach (var topic in request.Topics)
        {
            response.Results.Add(new() { TopicId = topic.TopicId });
            foreach (var partition in topic.Partitions)
            {
                var result = next();
                response
                    .Results[^1]
                    .Partitions.Add(
                        new()
                        {
                            Partition = partition.Partition,
                            ErrorCode = result.Error,
                            ErrorMessage = result.Message,
                            StateEpoch = result.StateEpoch,
                            LeaderEpoch = result.LeaderEpoch,
                            StartOffset = result.StartOffset,
                            DeliveryCompleteCount = result.DeliveryCompleteCount,
                        }
                    );
            }
        }

        return response;
    }
}
