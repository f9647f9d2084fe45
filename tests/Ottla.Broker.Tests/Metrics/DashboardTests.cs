using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Ottla.PeriodicChecks;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Metrics;

/// <summary>
/// The dashboard and the alerts use metrics that exist. `tests/alerts/check` runs them in a real Prometheus.
/// </summary>
public sealed partial class DashboardTests
{
    [Theory]
    [InlineData("grafana-dashboard.json")]
    [InlineData("prometheus-alerts.yml")]
    public async Task Every_metric_that_a_shipped_file_uses_is_served(string file)
    {
        await using var node = await TestNode.Start(
            ("remote.log.storage.system.enable", "true"),
            ("rsm.config.storage.root", "/")
        );
        await BusyNode.Serve(node);
        // The metrics of mirrors, queues and TLS have no series on this node, so add the registered names.
        var served = (await node.Metrics())
            .Keys.Select(series => series.Split('{')[0])
            .Union(node.MetricSource.All.Concat(new FindingMetrics().Metrics).Select(one => one.Name));

        var used = MetricNames().Matches(Read(file)).Select(match => match.Value).ToHashSet();

        Assert.True(used.Count > 20, $"only {used.Count} metrics in {file}");
        Assert.Empty(used.Except(served));
    }

    private static string Read(string file, [CallerFilePath] string here = "") =>
        File.ReadAllText(Path.Combine(Path.GetDirectoryName(here)!, "..", "..", "..", "docs", file));

    [GeneratedRegex("(kafka|process|ottla|dotnet)_[a-z_]+")]
    private static partial Regex MetricNames();
}
