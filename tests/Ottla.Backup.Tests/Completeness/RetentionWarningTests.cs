namespace Ottla.Backup.Tests.Completeness;

public sealed class RetentionWarningTests
{
    [Fact]
    public async Task A_restore_warns_only_of_defaults_that_keep_less_than_the_source_did()
    {
        await using var cluster = await TestCluster.Start(options => options.Config["log.retention.hours"] = "2");
        var store = new TestStore();
        await cluster.Create("longer", 1, "retention.ms=7200001");
        await cluster.Create("equal");
        await store.Backup(cluster);

        var report = await store.Restore(cluster, "--rename", "longer=a,equal=b", "--dry-run");

        var warning = Assert.Single(report.Split('\n'), line => line.StartsWith("Warning"));
        Assert.StartsWith("Warning: Topic a: retention.ms=7200001 is copied from the source", warning);
        Assert.Contains("default of 7200000", warning);
    }
}
