using Microsoft.AspNetCore.Http;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Console.Clusters;
using Ottla.Console.Http;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Text;

namespace Ottla.Console.Topics;

/// <param name="Before">`time` (ms since 1970) or `offset`, which says what <paramref name="Value"/> is.</param>
/// <param name="Partition">Null for all partitions.</param>
internal sealed record DeletionRequest(string Name, string Before, long Value, int? Partition);

internal sealed record DeletionRow(int Partition, long Start, long NewStart);

/// <summary>A preview, which the page sends back to apply it.</summary>
/// <param name="TopicId">A topic that was created again under the same name has other records.</param>
/// <param name="Rows">The partitions that have records to delete.</param>
internal sealed record DeletionPlan(string Name, string TopicId, DeletionRow[] Rows);

/// <summary>Deletes all records of a topic, or those before a time or an offset.</summary>
/// <remarks>
/// Nothing is deleted unless every selected partition has a leader. DeleteRecords is not atomic, so a failure after
/// that check names the partitions that were changed.
/// </remarks>
internal sealed class RecordDeletionApi(ConsoleCluster cluster)
{
    private const string Advice = "Retry, or choose one partition in Trim.";

    public async Task<DeletionPlan> Preview(DeletionRequest request, CancellationToken cancellation)
    {
        if (request.Value < 0)
            throw new RefusedException("The offset or time must not be negative.");
        var topic = await Describe(request.Name, cancellation).ConfigureAwait(false);
        var partitions = PartitionsOf(topic)
            .FindAll(found => request.Partition is null || found.Partition == request.Partition);
        if (partitions.Count == 0)
            throw new RefusedException($"Topic {request.Name} has no partition {request.Partition}.");

        var offsets = CompleteOffsetReader.Create(cluster, Advice, cancellation);
        var finding = request.Before switch
        {
            "time" => offsets.AtTime(partitions, request.Value),
            "offset" => offsets.Nearest(partitions.ToDictionary(partition => partition, _ => request.Value)),
            _ => throw new RefusedException("Messages can be deleted before a time or an offset."),
        };
        var newStarts = await finding.ConfigureAwait(false);
        var starts = await offsets.Earliest(partitions).ConfigureAwait(false);
        var rows = partitions.Select(partition => new DeletionRow(
            partition.Partition,
            starts[partition].Value,
            newStarts[partition].Value
        ));
        return new DeletionPlan(topic.Name, topic.Id.ToString(), [.. rows.Where(row => row.NewStart > row.Start)]);
    }

    public async Task<string> Apply(DeletionPlan plan, CancellationToken cancellation)
    {
        var topic = await Describe(plan.Name, cancellation).ConfigureAwait(false);
        if (topic.Id.ToString() != plan.TopicId)
            throw RefusedException.Conflict(
                $"Topic {plan.Name} was created again since the preview. Nothing was deleted."
            );
        // In DeleteRecords, offset -1 would mean all records.
        if (plan.Rows.Length == 0 || Array.Exists(plan.Rows, row => row.NewStart < 0))
            throw new RefusedException("The request has no messages to delete.");
        var newStarts = plan
            .Rows.DistinctBy(row => row.Partition)
            .ToDictionary(row => new TopicPartition(plan.Name, row.Partition), row => new Offset(row.NewStart));
        await CompleteOffsetReader
            .Create(cluster, Advice, cancellation)
            .Latest([.. newStarts.Keys])
            .ConfigureAwait(false);
        await Delete(plan.Name, newStarts, cancellation).ConfigureAwait(false);
        var positions = newStarts.Select(entry => $"{entry.Value} of {entry.Key}");
        return $"Deleted the messages before offset {NameList.Of(positions)}.";
    }

    /// <summary>Deletes all records. The offsets are not reset.</summary>
    public async Task<string> Purge(NameRequest request, CancellationToken cancellation)
    {
        var topic = await Describe(request.Name, cancellation).ConfigureAwait(false);
        var ends = await CompleteOffsetReader
            .Create(cluster, Advice, cancellation)
            .Latest(PartitionsOf(topic))
            .ConfigureAwait(false);
        await Delete(topic.Name, ends, cancellation).ConfigureAwait(false);
        return $"Deleted all messages of {topic.Name}.";
    }

    private static List<TopicPartition> PartitionsOf(TopicDescription topic) =>
        [
            .. topic
                .Partitions.Select(partition => partition.Index)
                .Order()
                .Select(index => new TopicPartition(topic.Name, index)),
        ];

    private async Task<TopicDescription> Describe(string name, CancellationToken cancellation)
    {
        var described = await cluster.Admin.DescribeTopics([name], cancellation: cancellation).ConfigureAwait(false);
        if (described is not [{ Error: not ErrorCode.UnknownTopicOrPartition } topic])
            throw new RefusedException($"Topic {name} does not exist.");
        BrokerException.ThrowIf(topic.Error);
        return topic;
    }

    private async Task Delete(
        string topic,
        IReadOnlyDictionary<TopicPartition, Offset> newStarts,
        CancellationToken cancellation
    )
    {
        var results = await cluster.Admin.DeleteRecords(newStarts, cancellation).ConfigureAwait(false);
        var failed = results.Where(result => result.Value.Error != ErrorCode.None).ToList();
        if (failed.Count == 0)
            return;

        var error = failed[0].Value.Error;
        var deleted = results.Keys.Except(failed.Select(result => result.Key)).ToList();
        if (deleted.Count == 0 && error.IsDenial())
            throw new RefusedException(
                $"You need the Delete permission on topic {topic}.",
                StatusCodes.Status403Forbidden
            );
        if (deleted.Count == 0 && error == ErrorCode.PolicyViolation)
        {
            // A DeleteRecords response has no error message.
            var protection = await cluster.Admin.ExplainProtection(topic, error, cancellation).ConfigureAwait(false);
            throw new RefusedException(
                protection
                    ?? $"Nothing was deleted. Topic {topic} must have delete in its cleanup.policy, "
                        + "and must not be the target of a mirror or a restore."
            );
        }

        var errors = new PartitionErrors();
        foreach (var (partition, result) in failed)
            errors.Add(partition, result.Error);
        var progress = deleted.Count == 0 ? "" : $"The messages of {NameList.Of(deleted)} were deleted. ";
        throw new RefusedException(
            $"{progress}The deletion was not confirmed for {errors}. Retry it.",
            StatusCodes.Status502BadGateway
        )
        {
            IsOutcomeUnknown = true,
        };
    }
}
