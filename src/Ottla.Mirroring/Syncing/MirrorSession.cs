using Ottla.Client;
using Ottla.Mirroring.Copying;
using Ottla.Mirroring.Model;
using Ottla.Protocol.Primitives;

namespace Ottla.Mirroring.Syncing;

/// <summary>One mirror on one broker, until it is deleted or gets other source properties. Thread-safe.</summary>
internal sealed class MirrorSession : IAsyncDisposable
{
    public const int SyncIntervalMsMin = 100;

    private readonly CancellationTokenSource _stopping = new();
    private readonly SemaphoreSlim _turn = new(1);
    private readonly MirrorHost _host;
    private readonly Task _loops;

    public MirrorSession(Mirror mirror, Destination destination, MirrorHost host)
    {
        (Started, _host) = (mirror, host);
        Source = new(mirror.Definition, host);
        Copier = new(mirror.Name, Source, host);
        Sync = new(Source, destination, host);
        _loops = Task.WhenAll(Copier.Run(_stopping.Token), host.Start(Coordinate, _stopping.Token));
    }

    /// <summary>The definition with which it began.</summary>
    public Mirror Started { get; }

    public SourceCluster Source { get; }

    public MirrorCopier Copier { get; }

    public MirrorSync Sync { get; }

    /// <summary>Runs work while no round and no other command does.</summary>
    public async Task<T> Exclusively<T>(Func<Task<T>> work, CancellationToken cancellation)
    {
        await _turn.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            if (_stopping.IsCancellationRequested)
                throw new BrokerException(ErrorCode.CoordinatorLoadInProgress, "The mirror has just changed.");
            return await work().ConfigureAwait(false);
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>Runs a round if this broker is the coordinator. Returns the time until the next.</summary>
    public Task<int> Round(CancellationToken cancellation) => Exclusively(async () =>
    {
        var view = _host.View();
        var mirror = view.Mirrors.GetValueOrDefault(Started.Name);
        if (mirror is not null && view.Coordinator == _host.Self) await Sync.Round(mirror, cancellation).ConfigureAwait(false);
        else Sync.DropCheckpoint();
        return Math.Max(mirror?.Definition.SyncIntervalMs ?? 0, SyncIntervalMsMin);
    }, cancellation);

    /// <summary>The semaphore stays usable for a command that already has this session.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _loops.ConfigureAwait(false);
        await _turn.WaitAsync().ConfigureAwait(false);
        Source.Dispose();
        _stopping.Dispose();
        _turn.Release();
    }

    private async Task Coordinate(CancellationToken cancellation)
    {
        try
        {
            while (true) await _host.Delay(await Round(cancellation).ConfigureAwait(false), cancellation).ConfigureAwait(false);
        }
        catch (BrokerException) when (cancellation.IsCancellationRequested)
        {
            // The session ended while the round waited for its turn.
        }
    }
}
