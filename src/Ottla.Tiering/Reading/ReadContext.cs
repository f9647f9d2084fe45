using Ottla.Log;
using Ottla.Tiering.Metadata;
using Ottla.Tiering.Objects;

namespace Ottla.Tiering.Reading;

/// <summary>What the remote reads of all partitions share.</summary>
internal sealed class ReadContext(
    TieringHost host,
    SegmentObjects objects,
    RemoteMetadata metadata,
    RemoteActivity activity,
    CancellationToken stopping
)
{
    /// <summary>Indexes have some megabytes each, and a request can name thousands of partitions.</summary>
    private const int IndexReadsMax = 8;

    private const long CacheBytesDefault = 64 << 20;

    private readonly TopicSlots _indexReads = new(IndexReadsMax);

    public TieringHost Host => host;

    public SegmentObjects Objects => objects;

    public RemoteMetadata Metadata => metadata;

    public RemoteActivity Activity => activity;

    public CancellationToken Stopping => stopping;

    public BlockCache Cache { get; } =
        new(
            Math.Min(host.Settings().Store.CacheBytes ?? CacheBytesDefault, host.Memory.Budget.HeapBytes / 4),
            () => host.Settings().ConcurrentReads,
            host.Time,
            host.Fault
        );

    public ByteBudget Quota { get; } =
        new(host.Time, QuotaWindow.Of(host.Settings().FetchWindow.Samples, host.Settings().FetchWindow.Seconds));

    /// <summary>Runs work that reads manifests and indexes, with a bound on how many do that at once.</summary>
    public async Task<T> RunWithIndexReadSlot<T>(string topic, Func<Task<T>> read, CancellationToken cancellation)
    {
        using var slot = await _indexReads.Take(topic, cancellation).ConfigureAwait(false);
        return await read().ConfigureAwait(false);
    }
}
