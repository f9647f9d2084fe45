using System.Text;

namespace Ottla.Backup.Storage;

/// <summary>Marks a backup as running, so that pruning does not delete its files.</summary>
/// <remarks>
/// The lease is an object in the backup store that is written once. A separate heartbeat object is rewritten
/// periodically. Pruning (the deletion of old backups and unreferenced files) revokes a lease whose heartbeat has
/// expired by deleting it. The backup run checks that its lease still exists before and after it stores its manifest. A
/// wrong clock or a suspended process can therefore fail a run, but a run whose files were pruned never reports
/// success.
/// </remarks>
internal sealed class RunLease : IAsyncDisposable
{
    public const string LeasesFolder = "leases/";
    public const string HeartbeatsFolder = "heartbeats/";

    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan _heartbeatInterval = TimeSpan.FromSeconds(30);

    /// <summary>A run that was canceled or has failed must not wait long for its store.</summary>
    private static readonly TimeSpan _releaseTimeout = TimeSpan.FromSeconds(10);

    private readonly CancellationTokenSource _stopHeartbeats = new();
    private readonly BackupStore _store;
    private readonly string _id;
    private readonly Task _heartbeatLoop;

    private RunLease(BackupStore store, string id)
    {
        _store = store;
        _id = id;
        _heartbeatLoop = WriteHeartbeats();
    }

    public static async Task<RunLease> Acquire(BackupStore store, string id, CancellationToken cancellation)
    {
        await WriteTime(store, LeasesFolder, id, cancellation);
        return new(store, id);
    }

    /// <summary>Revokes expired leases before pruning. It stops at the first lease that may still be in use.</summary>
    /// <returns>A message that explains why a backup may still be running, or null if no lease is left.</returns>
    public static async Task<string?> RevokeExpired(BackupStore store, CancellationToken cancellation)
    {
        var heartbeats = await store.ListRunObjects(HeartbeatsFolder, cancellation);
        foreach (var lease in await store.ListRunObjects(LeasesFolder, cancellation))
        {
            // A new lease has no heartbeat yet. Both objects contain a Unix time in milliseconds; an invalid one counts
            // as expired.
            var latest = heartbeats.Find(heartbeat => heartbeat.Id == lease.Id) ?? lease;
            var text = await store.Read(latest.Key, new byte[32], cancellation);
            var ageMs = long.TryParse(text.Span, out var seenMs)
                ? store.Time.GetUtcNow().ToUnixTimeMilliseconds() - seenMs
                : long.MaxValue;
            if (ageMs < -Timeout.TotalMilliseconds)
                return $"The lease of backup {lease.Id} is from the future, so a clock is wrong. If no backup runs, delete {lease.Key}.";
            if (ageMs <= Timeout.TotalMilliseconds)
                return $"Backup {lease.Id} is running, or was killed less than {Timeout.TotalMinutes} minutes ago. "
                    + "A backup without the right to delete, or in an immutable store, "
                    + "also leaves its lease for that long.";
            if (!await TryRelease(store, lease.Id, cancellation) && !await HasManifest(store, lease.Id, cancellation))
                return $"Backup {lease.Id} is unfinished, and may be running. Its lease {lease.Key} cannot be revoked "
                    + "while a retention policy or a legal hold protects it.";
        }

        return null;
    }

    public async Task<bool> IsHeld(CancellationToken cancellation) =>
        (await _store.ListRunObjects(LeasesFolder, cancellation)).Exists(lease => lease.Id == _id);

    /// <summary>Releases the lease. A failure is ignored, because the lease then expires.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stopHeartbeats.CancelAsync();
        await _heartbeatLoop.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stopHeartbeats.Dispose();
        using var timeout = new CancellationTokenSource(_releaseTimeout, _store.Time);
        var release = (Task)TryRelease(_store, _id, timeout.Token);
        await release.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Returns false if the lease is immutable. The heartbeat in such a store is never renewed.</summary>
    private static async Task<bool> TryRelease(BackupStore store, string id, CancellationToken cancellation) =>
        await store.DeleteUnlessImmutable(BackupStore.KeyOf(HeartbeatsFolder, id), cancellation)
        && await store.DeleteUnlessImmutable(BackupStore.KeyOf(LeasesFolder, id), cancellation);

    /// <summary>A finished run needs no lease, because its manifest protects its files.</summary>
    private static async Task<bool> HasManifest(BackupStore store, string id, CancellationToken cancellation) =>
        (await store.ListRunObjects(BackupStore.ManifestsFolder, cancellation)).Exists(manifest => manifest.Id == id);

    private static Task WriteTime(BackupStore store, string folder, string id, CancellationToken cancellation) =>
        store.Put(
            BackupStore.KeyOf(folder, id),
            Encoding.ASCII.GetBytes($"{store.Time.GetUtcNow().ToUnixTimeMilliseconds()}"),
            cancellation
        );

    private async Task WriteHeartbeats()
    {
        while (true)
        {
            await Task.Delay(_heartbeatInterval, _store.Time, _stopHeartbeats.Token);
            await WriteTime(_store, HeartbeatsFolder, _id, _stopHeartbeats.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
