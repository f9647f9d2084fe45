using Microsoft.AspNetCore.Http;
using Ottla.Client.Admin;
using Ottla.Console.Clusters;
using Ottla.Console.Http;
using Ottla.Protocol.Primitives;

namespace Ottla.Console.Groups;

/// <param name="Partitions">Empty if the brokers do not report backlogs.</param>
/// <param name="DeadLetterTopic">Null if the group has none.</param>
/// <param name="DeadLetterProblem">Why that topic cannot be used.</param>
/// <param name="DeadLetters">The records in that topic, which other groups may share; null if unknown.</param>
internal sealed record QueueResponse(
    QueueRow[] Partitions,
    string? DeadLetterTopic,
    string? DeadLetterProblem,
    long? DeadLetters
);

/// <param name="Name">The group.</param>
/// <param name="Topic">Null for the dead-letter topic in a share group's config.</param>
internal sealed record RedriveRequest(string Name, string? Topic = null);

/// <summary>
/// The web console's API for share groups (KIP-932). It reports a group's backlog and its dead letters, which are the
/// failed records in its dead-letter topic. A redrive sends dead letters back to the group for another delivery.
/// </summary>
internal sealed class QueuesApi(ConsoleCluster cluster, ShareBacklogReader backlogs)
{
    /// <summary>
    /// The maximum number of dead letters per redrive, which keeps the HTTP request short. The next redrive continues
    /// with the remaining records.
    /// </summary>
    private const int RedriveMax = 10_000;

    public async Task<QueueResponse> Describe(HttpRequest request, CancellationToken cancellation)
    {
        var id = request.RequiredQueryText("id");
        var rows = await backlogs.GetBacklog(id, cancellation).ConfigureAwait(false);
        var topic = await cluster.Admin.DeadLetters.Describe(id, cancellation).ConfigureAwait(false);
        var count = topic is null ? null : await CountRecords(topic.Name, cancellation).ConfigureAwait(false);
        return new(rows, topic?.Name, topic?.Problem, count);
    }

    /// <summary>Sends the group's dead letters back for another delivery.</summary>
    public async Task<string> Redrive(RedriveRequest group, CancellationToken cancellation)
    {
        var options = new RedriveOptions { Topic = group.Topic, MaxRecords = RedriveMax };
        var result = await cluster.Admin.DeadLetters.Redrive(group.Name, options, cancellation).ConfigureAwait(false);
        var sentText = result.Sent == 1 ? "1 dead letter" : $"{result.Sent} dead letters";
        var skippedNote =
            result.Skipped > 0 ? $" {result.Skipped} could not be sent back, such as {result.SkipReasons[0]}." : "";
        var repeatHint = result.Sent + result.Skipped >= RedriveMax ? " Repeat this to send more." : "";
        return $"Sent {sentText} of group {group.Name} back to the queue." + skippedNote + repeatHint;
    }

    private async Task<long?> CountRecords(string name, CancellationToken cancellation)
    {
        var metadata = await cluster.GetMetadata(cancellation).ConfigureAwait(false);
        if (!metadata.Topics.TryGetValue(name, out var topic))
            return null;
        var partitions = Enumerable
            .Range(0, topic.Partitions.Count)
            .Select(index => new TopicPartition(name, index))
            .ToList();
        var starts = await cluster
            .AwaitOptionalData(cluster.ListOffsets(partitions, ListOffsetsTimestamp.Earliest, cancellation))
            .ConfigureAwait(false);
        var ends = await cluster
            .AwaitOptionalData(cluster.ListOffsets(partitions, ListOffsetsTimestamp.Latest, cancellation))
            .ConfigureAwait(false);
        if (starts?.Count != partitions.Count || ends?.Count != partitions.Count)
            return null;
        return partitions.Sum(partition => ends[partition].Value - starts[partition].Value);
    }
}
