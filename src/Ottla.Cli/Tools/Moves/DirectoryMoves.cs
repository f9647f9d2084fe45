using Ottla.Cli.Options;
using Ottla.Cli.Tools.Warnings;
using Ottla.Client.Admin;
using Ottla.Protocol.Primitives;

namespace Ottla.Cli.Tools.Moves;

/// <summary>Starts, verifies and cancels replica moves between a broker's log directories (KIP-113).</summary>
internal sealed class DirectoryMoves(AdminClient admin, CliContext context)
{
    private static readonly TimeSpan _retryBackoff = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// Retries until every move has started, because a replica cannot be moved before it exists on its broker.
    /// </summary>
    /// <exception cref="ToolException">A broker rejects a move, or the timeout expires.</exception>
    public async Task Start(IReadOnlyDictionary<PlacedReplica, string> targets, long timeoutMs)
    {
        var pending = new Dictionary<PlacedReplica, string>(targets);
        var startTimestamp = context.Time.GetTimestamp();
        while (pending.Count > 0)
        {
            foreach (var (replica, error) in await admin.Replicas.MoveToDirectories(pending, context.Cancelled))
            {
                if (error == ErrorCode.ReplicaNotAvailable)
                    continue;
                if (error != ErrorCode.None)
                    throw new ToolException(
                        $"Failed to alter dir for {replica}: {Failures.FormatWithExceptionName(error, null)}"
                    );
                // The trailing space matches Apache Kafka's output.
                context.Out.WriteLine(
                    $"Successfully started moving log directory to {pending[replica]} for replica {replica.Partition} with broker {replica.Broker} "
                );
                pending.Remove(replica);
            }

            if (pending.Count == 0)
                return;
            if (context.Time.GetElapsedTime(startTimestamp).TotalMilliseconds >= timeoutMs)
                throw new ToolException(
                    $"Timed out before log directory move{(pending.Count == 1 ? "" : "s")} could be started for {string.Join(",", pending.Keys)}"
                );
            await Task.Delay(_retryBackoff, context.Time, context.Cancelled);
        }
    }

    /// <summary>Prints the status of each move and returns the number still in progress.</summary>
    public async Task<int> Verify(IReadOnlyDictionary<PlacedReplica, string> targets)
    {
        if (targets.Count == 0)
            return 0;
        var locations = await DescribeLocations(targets.Keys);
        foreach (var (replica, directory) in targets)
        {
            var (current, future) = locations.GetValueOrDefault(replica);
            context.Out.WriteLine(DescribeStatus(replica, directory, current, future));
        }

        return locations.Values.Count(location => location.Future is not null);
    }

    public async Task<int> CountInProgress(IReadOnlyDictionary<PlacedReplica, string> targets)
    {
        if (targets.Count == 0)
            return 0;
        var locations = await DescribeLocations(targets.Keys);
        return locations.Values.Count(location => location.Future is not null);
    }

    /// <summary>Cancels the moves in progress by targeting the current directories, and returns their number.</summary>
    public async Task<int> Cancel(IReadOnlyDictionary<PlacedReplica, string> targets)
    {
        if (targets.Count == 0)
            return 0;
        var locations = await DescribeLocations(targets.Keys);
        var rollbacks = locations
            .Where(location => location.Value is { Current: not null, Future: not null })
            .ToDictionary(location => location.Key, location => location.Value.Current!);
        // These replicas already exist, so one attempt is enough.
        await Start(rollbacks, timeoutMs: 0);
        return rollbacks.Count;
    }

    private static string DescribeStatus(PlacedReplica replica, string directory, string? current, string? future)
    {
        var (partition, broker) = replica;
        if (future == directory)
            return $"Reassignment of replica {replica} is still in progress.";
        if (future is not null)
            return $"Partition {partition} on broker {broker} is being moved to log dir {future} instead of {directory}.";
        if (current == directory)
            return $"Reassignment of replica {replica} completed successfully.";
        if (current is null)
            return $"Partition {partition} is not found in any live log dir on broker {broker}. There is likely an offline log directory on the broker.";
        return $"Partition {partition} on broker {broker} is not being moved from log dir {current} to {directory}.";
    }

    /// <summary>
    /// The current and future log directory of each replica. The future one is null unless a move is in progress.
    /// </summary>
    private async Task<Dictionary<PlacedReplica, (string? Current, string? Future)>> DescribeLocations(
        IEnumerable<PlacedReplica> replicas
    )
    {
        var requested = replicas.ToHashSet();
        var locations = new Dictionary<PlacedReplica, (string? Current, string? Future)>();
        var brokerIds = requested.Select(r => r.Broker).Distinct();
        var partitions = requested.Select(r => r.Partition).Distinct();
        var logDirs = await admin.Replicas.DescribeLogDirs([.. brokerIds], [.. partitions], context.Cancelled);
        foreach (var (broker, directories) in logDirs)
        {
            foreach (var directory in directories)
            {
                foreach (var found in directory.Replicas)
                {
                    var replica = new PlacedReplica(found.Partition, broker);
                    if (!requested.Contains(replica))
                        continue;

                    var location = locations.GetValueOrDefault(replica);
                    if (found.IsFuture)
                        location.Future = directory.Path;
                    else
                        location.Current = directory.Path;
                    locations[replica] = location;
                }
            }
        }

        return locations;
    }
}
