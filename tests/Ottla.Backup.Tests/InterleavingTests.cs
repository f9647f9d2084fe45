using Ottla.Backup.Saving;
using Ottla.Backup.Storage;
using static Ottla.Backup.Tests.TestCluster;
using static Ottla.Backup.Tests.TestStore;

namespace Ottla.Backup.Tests;

/// <summary>
/// Pauses a backup or prune before each of its store requests in turn, and runs another operation at that point.
/// </summary>
[Long]
public sealed class InterleavingTests
{
    [Theory]
    [InlineData("backup", "kill")]
    [InlineData("backup", "backup")]
    [InlineData("backup", "prune")]
    [InlineData("prune", "kill")]
    [InlineData("prune", "backup")]
    [InlineData("prune", "prune")]
    public async Task Every_listed_backup_stays_intact(string first, string meanwhile)
    {
        await using var cluster = await Start();
        for (var step = 1; ; step++)
        {
            var store = await WithOldBackups(cluster);
            var objects = new PausedStore(store.OpenDirectory(), step, () =>
            {
                // The paused run's lease has expired.
                store.Time.Offset += TimeSpan.FromHours(1);
                return meanwhile switch
                {
                    "backup" => store.Backup(cluster, "--topics", "orders"),
                    "prune" => store.Manage("--prune", "--keep", "1", "--keep-deleted-days", "0"),
                    _ => Task.FromException(new BackupException("killed")),
                };
            });
            using var paused = new BackupStore(objects, "", store.Time);
            var options = new BackupOptions(null, new(null, _ => cluster.Registry), (_, _) => default, 1 << 20);
            Task run =
                first == "prune"
                    ? new BackupPruner(paused, default).Run(new(Last: 1))
                    : new BackupRun(cluster.Admin, paused, options, default).Run(new());
            var failure = await Record.ExceptionAsync(() => run);
            Assert.True(failure is null or BackupException, $"{failure}");
            Succeeds(await store.Manage("--verify"));
            if (objects.HasPaused)
                continue;
            Assert.Null(failure);
            Assert.True(step > 8, $"The run has only {step} steps");
            return;
        }
    }

    /// <summary>
    /// Only the older backup has the topic `orders`, so a run can reuse a file that pruning is about to delete.
    /// </summary>
    private static async Task<TestStore> WithOldBackups(TestCluster cluster)
    {
        var store = new TestStore();
        await cluster.Write("orders", "a");
        await store.Backup(cluster);
        await store.Backup(cluster);
        var newest = await store.Newest() with { Topics = [] };
        await store.Objects.Put(
            BackupStore.KeyOf(BackupStore.ManifestsFolder, newest.Id),
            Format.ManifestFile.Write(newest),
            default
        );
        return store;
    }
}
