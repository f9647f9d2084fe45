using Ottla.Backup.Saving;
using Ottla.Backup.Storage;
using Ottla.Tiering.Stores;
using static Ottla.Backup.Tests.TestCluster;
using static Ottla.Backup.Tests.TestStore;

namespace Ottla.Backup.Tests;

/// <summary>Stops a backup or a pruning before each of its requests to the store, and lets something else happen there.</summary>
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
                    "prune" => store.Manage("--prune", "--keep", "1"),
                    _ => Task.FromException(new BackupException("killed")),
                };
            });
            using var paused = new BackupStore(objects, "", store.Time);
            var options = new BackupOptions(null, new(null, _ => cluster.Registry), (_, _) => default, 1 << 20);
            Task run = first == "prune" ? new Pruning(paused, default).Run(1)
                : new BackupRun(cluster.Admin, paused, options, default).Run(new());
            var failure = await Record.ExceptionAsync(() => run);
            Assert.True(failure is null or BackupException, $"{failure}");
            Succeeds(await store.Manage("--verify"));
            if (objects.HasPaused) continue;
            Assert.Null(failure);
            Assert.True(step > 8, $"The run has only {step} steps");
            return;
        }
    }

    /// <summary>Only the older backup has the topic `orders`, so a run can reuse a file that pruning is about to delete.</summary>
    private static async Task<TestStore> WithOldBackups(TestCluster cluster)
    {
        var store = new TestStore();
        await cluster.Write("orders", "a");
        await store.Backup(cluster);
        await store.Backup(cluster);
        var newest = await store.Newest() with { Topics = [] };
        await store.Objects.Put(BackupStore.KeyOf(BackupStore.Manifests, newest.Id), Format.ManifestFile.Write(newest), default);
        return store;
    }

    /// <summary>From the given request on, all wait for the action, and fail if it does.</summary>
    private sealed class PausedStore(IObjectStore inner, int step, Func<Task> action) : IObjectStore
    {
        private readonly Lazy<Task> _action = new(action);
        private int _requests;

        public bool HasPaused => _action.IsValueCreated;

        public async Task Put(string key, ObjectContent content, CancellationToken cancellation) =>
            await (await Next()).Put(key, content, cancellation);

        public async Task<int> Read(string key, long position, Memory<byte> buffer, CancellationToken cancellation) =>
            await (await Next()).Read(key, position, buffer, cancellation);

        public async Task Delete(string key, CancellationToken cancellation) => await (await Next()).Delete(key, cancellation);

        public async Task<List<StoredObject>> ListAll(string prefix, CancellationToken cancellation) =>
            await (await Next()).ListAll(prefix, cancellation);

        public void Dispose() => inner.Dispose();

        private async Task<IObjectStore> Next()
        {
            if (Interlocked.Increment(ref _requests) >= step) await _action.Value;
            return inner;
        }
    }
}
