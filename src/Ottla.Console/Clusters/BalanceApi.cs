using Microsoft.AspNetCore.Http;
using Ottla.Balancing.Admin;
using Ottla.Balancing.Model;
using Ottla.Balancing.Planning;

namespace Ottla.Console.Clusters;

/// <param name="Now">The current load, in which moves in progress count as complete.</param>
internal sealed record BalanceBrokerRow(int Id, string? Rack, bool IsDraining, bool IsOffline, Load Now, Load Planned);

/// <param name="Bytes">The bytes to copy.</param>
/// <param name="Copied">Null for a move that has not started.</param>
internal sealed record BalanceMoveRow(
    string Topic,
    int Partition,
    IReadOnlyList<int> From,
    IReadOnlyList<int> To,
    IReadOnlyList<DiskMove> Disks,
    long Bytes,
    long? Copied
);

/// <param name="Count">The number of all moves. <paramref name="Rows"/> has only the first ones.</param>
internal sealed record BalanceMoves(int Count, long Bytes, long Copied, BalanceMoveRow[] Rows);

/// <param name="Planned">
/// Null while a broker or a replica is offline, because the plan would assume that it is available.
/// </param>
/// <param name="Blocked">Partitions that cannot leave a cordoned broker.</param>
/// <param name="Warnings">What the plan does not cover.</param>
internal sealed record BalanceResponse(
    BalanceBrokerRow[] Brokers,
    Skew Skew,
    Skew PlannedSkew,
    BalanceMoves Active,
    BalanceMoves? Planned,
    int Blocked,
    string[] Warnings
);

/// <summary>
/// Reports how unevenly the brokers are loaded (the skew), the moves in progress, and the plan that `ottla rebalance`
/// would make now. It changes nothing.
/// </summary>
internal sealed class BalanceApi(ConsoleCluster cluster)
{
    /// <summary>A plan can have 100,000 moves, and the page polls every few seconds.</summary>
    private const int RowsMax = 500;

    private readonly CachedRequest<BalanceResponse> _cache = new(cluster.Time);

    public Task<BalanceResponse> Describe(HttpRequest request, CancellationToken cancellation) =>
        _cache.Get(BuildResponse, cancellation);

    private static BalanceMoves SummarizeMoves(List<(PartitionMove Move, long? Copied)> moves)
    {
        var totalBytes = moves.Sum(entry => entry.Move.BytesToCopy);
        var copiedBytes = moves.Sum(entry => entry.Copied ?? 0);
        var rows = moves.Take(RowsMax).Select(entry => ToRow(entry.Move, entry.Copied));
        return new BalanceMoves(moves.Count, totalBytes, copiedBytes, [.. rows]);
    }

    private static BalanceMoveRow ToRow(PartitionMove move, long? copied) =>
        new(move.Partition.Topic, move.Partition.Partition, move.From, move.To, move.Disks, move.BytesToCopy, copied);

    private static IEnumerable<string> Warnings(ClusterSnapshot snapshot, ClusterLayout layout)
    {
        if (snapshot.HiddenTopics.Names.Count > 0)
            yield return "The cluster has topics that you may not describe. This page does not count their replicas.";
        if (layout.MissingRackWarning() is { } warning)
            yield return warning;
    }

    private async Task<BalanceResponse> BuildResponse()
    {
        var snapshot = await ClusterSnapshot.Read(cluster.Admin, CancellationToken.None).ConfigureAwait(false);
        var layout = snapshot.Layout(drained: []);
        var plan = BalancePlanner.Plan(layout);
        var hasPlan = snapshot.OfflineBrokers.Count == 0 && snapshot.FailedReplicas.Count == 0;
        var brokers = plan.Brokers.Select(load => new BalanceBrokerRow(
            load.Broker.Id,
            load.Broker.Rack,
            load.Broker.IsDraining,
            snapshot.OfflineBrokers.Contains(load.Broker.Id),
            load.Before,
            PlannedLoad(load)
        ));
        var currentSkew = Skew.Of(plan, load => load.Before);
        var plannedSkew = Skew.Of(plan, PlannedLoad);
        var activeMoves = SummarizeMoves([
            .. snapshot.Active.Select(active => (active.Move, (long?)active.CopiedBytes)),
        ]);
        var plannedMoves = hasPlan ? SummarizeMoves([.. plan.Moves.Select(move => (move, (long?)null))]) : null;

        return new BalanceResponse(
            [.. brokers],
            currentSkew,
            plannedSkew,
            activeMoves,
            plannedMoves,
            plan.Blocked.Count,
            [.. Warnings(snapshot, layout)]
        );

        Load PlannedLoad(BrokerLoad load) => hasPlan ? load.After : load.Before;
    }
}
