using System.Globalization;
using Ottla.Bench.Comparing;

namespace Ottla.Bench.Cores;

/// <summary>The sums of three metrics over the nodes of an Ottla cluster.</summary>
internal readonly record struct CollectorTotals(double PauseSeconds, double CpuSeconds, double AllocatedBytes)
{
    public static CollectorTotals operator -(CollectorTotals later, CollectorTotals earlier) =>
        new(
            later.PauseSeconds - earlier.PauseSeconds,
            later.CpuSeconds - earlier.CpuSeconds,
            later.AllocatedBytes - earlier.AllocatedBytes
        );

    public static async Task<CollectorTotals> Read(MeasuredCluster cluster)
    {
        using var http = new HttpClient();
        List<string> lines = [];
        foreach (var page in cluster.MetricsPages)
            lines.AddRange((await http.GetStringAsync(page)).Split('\n'));

        return new(
            Sum("dotnet_gc_pause_time_seconds_total "),
            Sum("process_cpu_seconds_total "),
            Sum("process_allocated_bytes_total ")
        );

        double Sum(string prefix) =>
            lines
                .Where(line => line.StartsWith(prefix, StringComparison.Ordinal))
                .Sum(line => double.Parse(line[prefix.Length..], CultureInfo.InvariantCulture));
    }
}
