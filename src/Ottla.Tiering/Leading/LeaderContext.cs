using System.Diagnostics.CodeAnalysis;
using Ottla.Log;
using Ottla.Tiering.Metadata;
using Ottla.Tiering.Objects;
using Ottla.Tiering.Stores;

namespace Ottla.Tiering.Leading;

/// <summary>What the copies and deletions of all partitions share.</summary>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore whose wait handle is never used holds nothing to dispose.")]
internal sealed class LeaderContext(
    TieringHost host, SegmentObjects objects, RemoteMetadata metadata, RemoteActivity activity, BlockingWork disk, CancellationToken stopping)
{
    public TieringHost Host => host;

    public SegmentObjects Objects => objects;

    public RemoteMetadata Metadata => metadata;

    public RemoteActivity Activity => activity;

    public BlockingWork Disk => disk;

    public CancellationToken Stopping => stopping;

    public SemaphoreSlim Copies { get; } = new(host.Settings().ConcurrentCopies);

    public SemaphoreSlim Deletions { get; } = new(host.Settings().ConcurrentDeletes);

    public ByteBudget CopyQuota { get; } = new(host.Time, QuotaWindow.Of(host.Settings().CopyWindow.Samples, host.Settings().CopyWindow.Seconds));
}
