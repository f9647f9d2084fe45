using Microsoft.AspNetCore.Http;
using Ottla.Console.Clusters;
using Ottla.Console.Lags;

namespace Ottla.Console.Live;

/// <summary>Serves the overview's charts. The periodic checks supply the lag from before the page was opened.</summary>
internal sealed class HistoryApi(ConsoleCluster cluster, ClusterHistory history)
{
    public async Task<HistoryPoint[]> List(HttpRequest request, CancellationToken cancellation)
    {
        var points = history.GetPointsAndKeepSampling();
        if (cluster.PeriodicLags.IsEmpty)
            return points;

        // The user's own diagnosis has exactly the groups and topics that this user may see.
        var diagnosis = await cluster.AwaitOptionalData(cluster.Diagnosis.Get(cancellation)).ConfigureAwait(false);
        if (diagnosis is null)
            return points;

        var firstLagAt = Array.Find(points, point => point.Lag is not null)?.At ?? long.MaxValue;
        var earlier = cluster
            .PeriodicLags.TotalOf(PeriodicLagHistory.LagsOf(diagnosis.Snapshot).Keys)
            .Where(point => point.AtMs < firstLagAt)
            .Select(point => new HistoryPoint(point.AtMs, In: null, Out: null, point.Lag) { IsPeriodic = true });
        return [.. earlier.Concat(points).OrderBy(point => point.At)];
    }
}
