using Ottla.Log;
using Ottla.Tiering.Metadata;
using Ottla.Tiering.Objects;
using Ottla.Tiering.Stores;

namespace Ottla.Tiering.Leading;

/// <summary>
/// The services and limits that a broker's partition leaders share for copying segments to remote storage and deleting
/// them there.
/// </summary>
internal sealed class LeaderContext(
    TieringHost host,
    SegmentObjects objects,
    RemoteMetadata metadata,
    RemoteActivity activity,
    BlockingWork disk,
    CancellationToken stopping
)
{
    public TieringHost Host => host;

    public SegmentObjects Objects => objects;

    public RemoteMetadata Metadata => metadata;

    public RemoteActivity Activity => activity;

    public BlockingWork Disk => disk;

    public CancellationToken Stopping => stopping;

    public TopicSlots CopySlots { get; } = new(host.Settings().ConcurrentCopies);

    public TopicSlots DeletionSlots { get; } = new(host.Settings().ConcurrentDeletes);

    public ByteBudget CopyQuota { get; } =
        new(host.Time, QuotaWindow.Of(host.Settings().CopyWindow.Samples, host.Settings().CopyWindow.Seconds));

    /// <inheritdoc cref="TieringHost.CatchUpWithController"/>
    public Task<bool> CatchUpWithController() => host.CatchUpWithController().WaitAsync(stopping);
}
