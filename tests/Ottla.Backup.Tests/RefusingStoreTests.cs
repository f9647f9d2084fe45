using System.Collections.Concurrent;
using Ottla.Backup.Format;
using Ottla.Backup.Saving;
using Ottla.Backup.Storage;
using Ottla.Tiering.Stores;
using static Ottla.Backup.Tests.TestStore;

namespace Ottla.Backup.Tests;

/// <summary>Stores with a retention policy, and stores whose token endpoint is down.</summary>
public sealed class RefusingStoreTests : IDisposable
{
    private readonly TestStore _store = new();
    private readonly ConcurrentDictionary<string, bool> _protectedKeys = [];
    private readonly BackupStore _immutable;

    public RefusingStoreTests() =>
        _immutable = new BackupStore(new ImmutableStore(_store.OpenDirectory(), _protectedKeys), "", _store.Time);

    public void Dispose() => _immutable.Dispose();

    [Fact]
    public async Task Long_backups_complete_in_an_immutable_store_and_are_pruned_when_their_protection_ends()
    {
        await using var cluster = await TestCluster.Start();
        var first = await SlowBackup(cluster);
        Assert.Single(first.Notes, note => note.Kind == Note.NoCheckpoint);
        var keysOfFirst = _protectedKeys.Keys.ToList();
        await SlowBackup(cluster);

        var early = await Prune();
        Assert.Equal((2, 0), (early.Kept, early.Deleted.Count));
        Assert.Contains(early.Notes, note => note.Kind == Note.Immutable);
        Succeeds(await _store.Manage("--verify"));

        keysOfFirst.ForEach(key => _protectedKeys.TryRemove(key, out _));
        Assert.Equal([first.Id], (await Prune()).Deleted);
        Succeeds(await _store.Manage("--verify"));
    }

    [Fact]
    public async Task Pruning_stops_at_an_unfinished_run_whose_lease_it_cannot_revoke()
    {
        var id = BackupId.After(null, _store.Time.GetUtcNow(), new Random(1));
        await using var lease = await RunLease.Acquire(_immutable, id, default);
        _store.Time.Offset += TimeSpan.FromHours(1);

        Assert.Contains("cannot be revoked", (await Assert.ThrowsAsync<BackupException>(Prune)).Message);
    }

    [Fact]
    public async Task A_repeated_write_succeeds_only_with_the_same_bytes()
    {
        await _immutable.Put("key", "ab"u8.ToArray(), default);
        await _immutable.Put("key", "ab"u8.ToArray(), default);

        await Assert.ThrowsAsync<BackupException>(() => _immutable.Put("key", "a"u8.ToArray(), default));
    }

    [Fact]
    public async Task A_token_outage_is_announced_and_retried_for_over_70_seconds()
    {
        var time = new ManualTime();
        var startedAt = time.GetTimestamp();
        var outage = new RemoteStorageException("no token") { IsTokenOutage = true };
        List<string> notices = [];
        var objects = new PausedStore(_store.OpenDirectory(), step: 1, () => Task.FromException(outage));
        using var store = new BackupStore(objects, "", time) { Waiting = notices.Add };

        var listing = store.ListSizes("data/", default);
        while (!listing.IsCompleted)
        {
            await TestWait.Until(() => listing.IsCompleted || time.HasTimerIn(TimeSpan.FromSeconds(1)));
            time.Advance(TimeSpan.FromSeconds(10));
        }

        await Assert.ThrowsAsync<BackupException>(() => listing);
        Assert.InRange(time.GetElapsedTime(startedAt).TotalSeconds, 80, 90);
        Assert.Equal(["no token. Retrying for up to 80 s."], notices);
    }

    private Task<PruneResult> Prune() => new BackupPruner(_immutable, default).Run(new(Last: 1));

    private async Task<Manifest> SlowBackup(TestCluster cluster)
    {
        for (var batch = 0; batch < 3; batch++)
            await cluster.Write("orders", "a");
        var options = new BackupOptions(null, new(null, _ => cluster.Registry), TakeAnHour, FetchBytes: 1);
        return (await new BackupRun(cluster.Admin, _immutable, options, default).Run(new())).Manifest;

        ValueTask TakeAnHour(long bytes, double fraction)
        {
            _store.Time.Offset += TimeSpan.FromHours(1);
            return default;
        }
    }

    private sealed class ImmutableStore(IObjectStore inner, ConcurrentDictionary<string, bool> protectedKeys)
        : IObjectStore
    {
        public Task Put(string key, ObjectContent content, CancellationToken cancellation) =>
            protectedKeys.TryAdd(key, true) ? inner.Put(key, content, cancellation) : throw Refusal();

        public Task Delete(string key, CancellationToken cancellation) =>
            protectedKeys.ContainsKey(key) ? throw Refusal() : inner.Delete(key, cancellation);

        public Task<int> Read(string key, long position, Memory<byte> buffer, CancellationToken cancellation) =>
            inner.Read(key, position, buffer, cancellation);

        public Task<List<StoredObject>> ListAll(string prefix, CancellationToken cancellation) =>
            inner.ListAll(prefix, cancellation);

        public void Dispose() => inner.Dispose();

        private static RemoteStorageException Refusal() => new("the object is immutable") { IsImmutable = true };
    }
}
