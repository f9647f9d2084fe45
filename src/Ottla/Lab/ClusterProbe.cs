using System.Text;
using Ottla.Cli;
using Ottla.Cli.Options;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Settings;
using Ottla.Network;
using Ottla.Protocol.Primitives;

namespace Ottla.Lab;

/// <summary>
/// Queries the nodes of a lab, the local practice cluster of `ottla lab`, as an ordinary Kafka client. It creates a new
/// client each time, because nodes start and stop.
/// </summary>
internal sealed class ClusterProbe(CliContext context, string? clientFile = null) : ILabProbe
{
    /// <summary>Long enough for a node that has just started, and short enough for a user at the prompt.</summary>
    private const string TimeoutMs = "5000";

    private const int ExamplesMax = 5;

    private static readonly TimeSpan _movesTimeout = TimeSpan.FromSeconds(1);

    public async Task<int> CountNodes(IReadOnlyList<string> addresses, CancellationToken cancellation)
    {
        try
        {
            using var admin = Connect(addresses);
            return (await admin.DescribeCluster(cancellation).ConfigureAwait(false)).Brokers.Count;
        }
        catch (Exception failure) when (IsUnavailable(failure))
        {
            return 0;
        }
    }

    public async Task<string> Describe(IReadOnlyList<string> addresses)
    {
        try
        {
            using var admin = Connect(addresses);
            var topics = await admin.ListTopics(includeInternal: true, context.Cancelled).ConfigureAwait(false);
            var described = await admin
                .DescribeTopics([.. topics.Select(topic => topic.Name)], cancellation: context.Cancelled)
                .ConfigureAwait(false);
            var partitions = described
                .SelectMany(topic => topic.Partitions.Select(partition => (topic.Name, partition)))
                .ToList();
            var hasGaps = partitions.Exists(entry =>
                entry.partition.InSyncReplicas.Count < entry.partition.Replicas.Count
            );
            return Summarize(partitions, hasGaps ? await ListMoves(admin).ConfigureAwait(false) : null);
        }
        catch (Exception failure) when (IsUnavailable(failure))
        {
            return $"No node returned partition metadata: {failure.Message}";
        }
    }

    internal static string Summarize(
        IReadOnlyList<(string Topic, PartitionDescription Partition)> partitions,
        IReadOnlyDictionary<TopicPartition, Reassignment>? moves = null
    )
    {
        if (partitions.Count == 0)
            return "There are no topics yet.";
        var text = new StringBuilder($"{partitions.Count} partitions");
        foreach (var byLeader in partitions.GroupBy(entry => entry.Partition.Leader).OrderBy(byLeader => byLeader.Key))
            text.Append(
                byLeader.Key < 0
                    ? $"; without a leader: {byLeader.Count()}"
                    : $"; led by {byLeader.Key}: {byLeader.Count()}"
            );
        if (moves is { Count: > 0 })
            text.Append($"; being reassigned: {moves.Count}");

        // A replica that a reassignment is adding is outside the ISR, but no copy is missing.
        var underReplicated = partitions
            .Where(entry =>
            {
                var adding = moves?.GetValueOrDefault(new TopicPartition(entry.Topic, entry.Partition.Index))?.Adding
                    ?? [];
                return entry.Partition.Replicas.Except(entry.Partition.InSyncReplicas).Except(adding).Any();
            })
            .ToList();
        if (underReplicated.Count == 0)
            return text.Append(
                    moves is { Count: > 0 } ? ". All other replicas are in sync." : ". All replicas are in sync."
                )
                .ToString();
        var examples = string.Join(
            ", ",
            underReplicated.Take(ExamplesMax).Select(entry => $"{entry.Topic}-{entry.Partition.Index}")
        );
        text.Append($". Under-replicated: {examples}");
        var omitted = underReplicated.Count - ExamplesMax;
        text.Append(omitted > 0 ? $" and {omitted} more." : ".");
        return text.ToString();
    }

    /// <summary>Returns null if the controller does not respond, as when the quorum is lost.</summary>
    private async Task<IReadOnlyDictionary<TopicPartition, Reassignment>?> ListMoves(AdminClient admin)
    {
        try
        {
            return await admin
                .ListReassignments(context.Cancelled)
                .WaitAsync(_movesTimeout, context.Time)
                .ConfigureAwait(false);
        }
        catch (Exception failure) when (IsUnavailable(failure))
        {
            return null;
        }
    }

    private AdminClient Connect(IReadOnlyList<string> addresses)
    {
        var properties = new Dictionary<string, string>(
            clientFile is null ? [] : PropertyList.ReadFile(clientFile, context)
        )
        {
            ["bootstrap.servers"] = string.Join(',', addresses),
            ["default.api.timeout.ms"] = TimeoutMs,
            ["request.timeout.ms"] = TimeoutMs,
        };
        var options = ClientOptions.From(new ClientSettings(properties) { SecurityEnvironment = context.Security });
        return new AdminClient(options, new NetworkPlatform(context.Transport, context.Time, context.Random));
    }

    private static bool IsUnavailable(Exception fault) =>
        fault is BrokerException or IOException or TimeoutException or OperationCanceledException;
}
