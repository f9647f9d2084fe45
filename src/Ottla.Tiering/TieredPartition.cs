using Ottla.Log;
using Ottla.Log.Tiering;
using Ottla.Protocol.Primitives;
using Ottla.Tiering.Following;
using Ottla.Tiering.Leading;
using Ottla.Tiering.Reading;
using Ottla.Tiering.Segments;
using Ottla.Tiering.Stores;

namespace Ottla.Tiering;

/// <summary>A leader's view of its remote storage, for metrics.</summary>
public readonly record struct RemoteUsage(long Segments, long Bytes, long CopyLagSegments, long CopyLagBytes, long DeleteLagSegments, long DeleteLagBytes);

/// <summary>The remote tier of one replica. Any thread.</summary>
public sealed class TieredPartition : IRemoteCopies
{
    private readonly ReadContext _context;
    private readonly RemoteReader _reader;

    internal TieredPartition(ReadContext context, LeaderContext leading, PartitionKey key, TopicPartition name, IReplica replica)
    {
        (_context, Key, Name, Replica) = (context, key, name, replica);
        _reader = new(context, key, name, replica);
        Copier = new(leading, key, name, replica);
    }

    public TopicPartition Name { get; }

    /// <summary>How long a fetch waits for pending remote records, even if its own wait is shorter.</summary>
    public int FetchMaxWaitMs => _context.Host.Settings().FetchMaxWaitMs;

    /// <summary>For lookups by time that bring no timeout of their own.</summary>
    public long LookupTimeoutMs => _context.Host.Settings().ListOffsetsTimeoutMs;

    internal PartitionKey Key { get; }

    internal IReplica Replica { get; }

    internal SegmentCopier Copier { get; }

    private SegmentList Segments => _context.Metadata.Catalog.Of(Key);

    /// <summary>Returns cached records, or starts to load them. It never waits and never fails.</summary>
    public RemoteSlice Read(PartitionLog log, in RemoteRequest request) => _reader.Read(log, request);

    /// <summary>The first record in either tier whose timestamp is at least the given one, or with null the largest.</summary>
    /// <returns>REQUEST_TIMED_OUT or KAFKA_STORAGE_ERROR if remote storage is too slow or fails.</returns>
    /// <exception cref="IOException">The local disk failed.</exception>
    /// <exception cref="CorruptBatchException">A local segment is damaged.</exception>
    public async Task<(ErrorCode Error, TimestampedOffset? Found)> FindByTime(PartitionLog log, long? timestampMs, long timeoutMs, CancellationToken cancellation)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromMilliseconds(Math.Min(timeoutMs, int.MaxValue)), _context.Host.Time);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellation, _context.Stopping);
        var lookup = new RemoteTimeLookup(_context, Key, _reader);
        try
        {
            var finding = timestampMs is { } from ? lookup.FirstAtOrAfter(log, from, ending.Token) : lookup.WithMaxTimestamp(log, ending.Token);
            return (ErrorCode.None, await finding.ConfigureAwait(false));
        }
        catch (OperationCanceledException)
        {
            return (ErrorCode.RequestTimedOut, null);
        }
        catch (RemoteStorageException failure)
        {
            _context.Activity.Failed(Name, RemoteOperation.Fetch, failure);
            return (ErrorCode.KafkaStorageError, null);
        }
    }

    /// <summary>The first offset that has not been copied yet; the log start offset if nothing has.</summary>
    public Offset CopiedEnd(PartitionLog log) => ((IRemoteCopies)this).CopiedEnd(log, log.LocalLogStartOffset);

    /// <summary>For a follower whose next records are only in remote storage: what to restart its log with. Null after a failure, which is logged.</summary>
    public async Task<RemotePrefix?> LoadPrefix(BrokerId leader, LeaderEpoch epoch, CancellationToken cancellation)
    {
        _context.Activity.Requested(Name.Topic, RemoteOperation.Restore);
        var skipsTiered = _context.Host.Settings().FollowerStartsAtLastTiered && Replica.Log is { SizeInBytes: 0 };
        try
        {
            return await new PrefixLoader(_context, Key, Name, leader, epoch, cancellation).Load(skipsTiered).ConfigureAwait(false);
        }
        catch (RemoteStorageException failure)
        {
            if (!cancellation.IsCancellationRequested) _context.Activity.Failed(Name, RemoteOperation.Restore, failure);
            return null;
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            return null;
        }
    }

    /// <summary>Null on a follower, so that sums over brokers count each partition once.</summary>
    public RemoteUsage? Usage()
    {
        if (Replica is not { LeadingEpoch: { } epoch, Log: { } log }) return null;
        var segments = Segments;
        var (lagSegments, lagBytes) = log.Settings.CopiesToRemote ? SegmentCopier.Lag(log, segments) : default;
        var obsolete = RemoteRetention.Obsolete(segments, Lineage.Of(log), log.LogStartOffset.Value, epoch);
        return new(segments.All.Count, segments.FinishedBytes, lagSegments, lagBytes, obsolete.Count, obsolete.Sum(static segment => (long)segment.Bytes));
    }

    Offset IRemoteCopies.CopiedEnd(PartitionLog log, Offset from) => new(Segments.CopiedEnd(from.Value, Lineage.Of(log)));

    /// <summary>Periodic work of every replica. The log is another object after a move between directories.</summary>
    internal void Maintain()
    {
        Replica.Log?.State.RemoteCopies = this;
        _reader.Trim();
    }

    /// <summary>Applies total retention to the log start offset, and returns the segments to delete.</summary>
    /// <param name="epoch">In which this broker has led since before the metadata were read.</param>
    /// <param name="isSynced">Whether the catalog has everything that was committed before that read.</param>
    internal List<RemoteSegment> Expire(LeaderEpoch epoch, Func<PartitionKey, bool> isSynced)
    {
        if (Replica.Log is not { } log) return [];

        // In this order: the catalog must be at least as new as the one by which local segments were deleted.
        var (settings, localStart, segments) = (log.Settings, log.LocalLogStartOffset.Value, Segments);
        var (lineage, logStart) = (Lineage.Of(log), log.LogStartOffset.Value);
        if (!isSynced(Key) || Replica.LeadingEpoch != epoch) return [];

        // An image that is older than a copy may not show that tiering was enabled again.
        if (!settings.IsTiered)
            return settings.DeletesRemoteOnDisable ? [.. segments.All.Where(segment => segment.StartedMs <= _context.Host.Image().LastTimestampMs)] : [];
        var available = RemoteRetention.FirstAvailable(segments, lineage, logStart, localStart);
        if (available > logStart) TieringMessages.StartCorrected(_context.Host.Log, Name, logStart, available);
        var local = log.State.Segments;
        var uncopiedBytes = local.Skip(SegmentCopier.FirstUncopied(log, local, segments)).Sum(static segment => (long)segment.Bytes);
        var start = RemoteRetention.StartAfterRetention(segments, lineage, settings, available, uncopiedBytes, _context.Host.NowMs);
        if (start > logStart) Replica.AdvanceLogStart(new(start));
        logStart = log.LogStartOffset.Value;

        // Disabling tiering moves the log start too, and that deletes nothing without remote.log.delete.on.disable.
        return log.Settings.IsTiered ? RemoteRetention.Obsolete(segments, lineage, logStart, epoch) : [];
    }
}
