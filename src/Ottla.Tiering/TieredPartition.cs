using Ottla.Log;
using Ottla.Log.State;
using Ottla.Log.Tiering;
using Ottla.Protocol.Primitives;
using Ottla.Tiering.Following;
using Ottla.Tiering.Leading;
using Ottla.Tiering.Reading;
using Ottla.Tiering.Segments;
using Ottla.Tiering.Stores;

namespace Ottla.Tiering;

/// <summary>A leader's view of its remote storage, for metrics.</summary>
public readonly record struct RemoteUsage(
    long Segments,
    long Bytes,
    long CopyLagSegments,
    long CopyLagBytes,
    long DeleteLagSegments,
    long DeleteLagBytes
)
{
    /// <summary>The metadata topic does not list all records that are only in remote storage.</summary>
    public bool LacksMetadata { get; init; }
}

/// <summary>
/// A replica's access to tiered storage: remote reads, lookups by time, and the offset up to which local segments may
/// be deleted because they have remote copies. The segment metadata come from the catalog, this broker's in-memory view
/// of `__remote_log_metadata` (the metadata topic). Thread-safe.
/// </summary>
/// <remarks>
/// An outdated catalog could list a remote copy that is about to be deleted, for example because tiering was disabled
/// and enabled again. So a local segment may be deleted only while the catalog is current, which has two conditions:
/// <list type="number">
/// <item>The broker has read the metadata topic to its end since the topic's configs last changed.</item>
/// <item>The metadata topic has lost no records since that read.</item>
/// </list>
/// </remarks>
public sealed class TieredPartition : IRemoteCopies
{
    private readonly ReadContext _context;
    private readonly RemoteReader _reader;
    private readonly CopyCheck _copyCheck;

    /// <summary>The last complete read of the metadata topic, or null before the first.</summary>
    private volatile SyncPoint? _lastSync;

    internal TieredPartition(
        ReadContext context,
        LeaderContext leaderContext,
        PartitionKey key,
        TopicPartition name,
        IReplica replica
    )
    {
        _context = context;
        Key = key;
        Name = name;
        Replica = replica;
        _reader = new RemoteReader(context, key, name, replica);
        _copyCheck = new CopyCheck(context, key, name);
        Copier = new SegmentCopier(leaderContext, key, name, replica);
        Expiry = new SegmentExpiry(leaderContext, key, name, replica);
    }

    public TopicPartition Name { get; }

    /// <summary>How long a fetch waits for pending remote records, even if its own wait is shorter.</summary>
    public int FetchMaxWaitMs => _context.Host.Settings().FetchMaxWaitMs;

    /// <summary>For lookups by time that bring no timeout of their own.</summary>
    public long LookupTimeoutMs => _context.Host.Settings().ListOffsetsTimeoutMs;

    internal PartitionKey Key { get; }

    internal IReplica Replica { get; }

    internal SegmentCopier Copier { get; }

    internal SegmentExpiry Expiry { get; }

    /// <summary>Whether this replica is empty, and is to start after the last remote segment (KIP-1023).</summary>
    public bool SkipsTieredRecords =>
        _context.Host.Settings().FollowerStartsAtLastTiered && Replica.Log is { SizeInBytes: 0 };

    private RemoteSegmentList Segments => _context.Metadata.Catalog.Of(Key);

    /// <summary>Returns cached records, or starts to load them. It never waits and never fails.</summary>
    public RemoteSlice Read(PartitionLog log, in RemoteRequest request) => _reader.Read(log, request);

    /// <inheritdoc cref="RemoteDonor"/>
    public Task<RemoteDonorReply> FetchForRepair(PartitionLog log, Offset from, int timeoutMs) =>
        new RemoteDonor(_context, Key, _reader).Fetch(log, from, timeoutMs);

    /// <summary>
    /// Finds the first record in either tier whose timestamp is at least the given one. For a null timestamp, it finds
    /// the record with the largest timestamp.
    /// </summary>
    /// <returns>REQUEST_TIMED_OUT or KAFKA_STORAGE_ERROR if remote storage is too slow or fails.</returns>
    /// <exception cref="IOException">The local disk failed.</exception>
    /// <exception cref="CorruptBatchException">A local segment is damaged.</exception>
    public async Task<(ErrorCode Error, TimestampedOffset? Found)> FindByTime(
        PartitionLog log,
        long? timestampMs,
        long timeoutMs,
        CancellationToken cancellation
    )
    {
        using var timeout = new CancellationTokenSource(
            TimeSpan.FromMilliseconds(Math.Min(timeoutMs, int.MaxValue)),
            _context.Host.Time
        );
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(
            timeout.Token,
            cancellation,
            _context.Stopping
        );
        var lookup = new RemoteTimeLookup(_context, Key, _reader);
        try
        {
            var search = timestampMs is { } from
                ? lookup.FirstAtOrAfter(log, from, linked.Token)
                : lookup.WithMaxTimestamp(log, linked.Token);
            return (ErrorCode.None, await search.ConfigureAwait(false));
        }
        catch (OperationCanceledException)
        {
            return (ErrorCode.RequestTimedOut, null);
        }
        catch (RemoteStorageException failure)
        {
            _context.Activity.RecordFailure(Name, RemoteOperation.Fetch, failure);
            return (ErrorCode.KafkaStorageError, null);
        }
    }

    /// <summary>
    /// The first local offset without a remote copy, for ListOffsets. Nothing is deleted because of it, so the catalog
    /// need not be current.
    /// </summary>
    public Offset CopiedEnd(PartitionLog log) => EndOfCopiesThatCanReplaceLocal(log, log.LocalLogStartOffset);

    /// <summary>
    /// For a follower whose next records are only in remote storage: the start offset, leader epochs and producer state
    /// to restart its log with. Null after a failure, which is logged.
    /// </summary>
    public Task<RemotePrefix?> LoadPrefix(BrokerId leader, LeaderEpoch epoch, CancellationToken cancellation) =>
        LoadPrefix(leader, epoch, isOptional: false, cancellation);

    /// <summary>
    /// The same for a new follower whose leader still has all records. Null also if none of them is in remote storage.
    /// </summary>
    public Task<RemotePrefix?> LoadPrefixToSkip(BrokerId leader, LeaderEpoch epoch, CancellationToken cancellation) =>
        LoadPrefix(leader, epoch, isOptional: true, cancellation);

    private async Task<RemotePrefix?> LoadPrefix(
        BrokerId leader,
        LeaderEpoch epoch,
        bool isOptional,
        CancellationToken cancellation
    )
    {
        _context.Activity.RecordRequest(Name.Topic, RemoteOperation.Restore);
        try
        {
            return await new FollowerStartStateLoader(_context, Key, Name, leader, epoch, cancellation)
                .Load(SkipsTieredRecords, isOptional)
                .ConfigureAwait(false);
        }
        catch (RemoteStorageException failure)
        {
            if (!cancellation.IsCancellationRequested)
                _context.Activity.RecordFailure(Name, RemoteOperation.Restore, failure);
            return null;
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            return null;
        }
    }

    /// <summary>
    /// The partition's remote storage metrics. Null on a follower, so that sums over brokers count each partition once.
    /// </summary>
    public RemoteUsage? Usage()
    {
        if (Replica is not { LeadingEpoch: { } epoch, Log: { } log })
            return null;
        var segments = Segments;
        var (lagSegments, lagBytes) = log.Settings.CopiesToRemote ? SegmentCopier.CopyLag(log, segments) : default;
        var obsolete = Expiry.GetSegmentsToDelete(log, epoch);
        var obsoleteBytes = obsolete.Sum(static segment => (long)segment.Bytes);
        return new RemoteUsage(
            segments.Count,
            segments.Finished.Bytes,
            lagSegments,
            lagBytes,
            obsolete.Count,
            obsoleteBytes
        )
        {
            LacksMetadata = log.Settings.IsTiered && Expiry.LacksMetadata,
        };
    }

    /// <summary>Whether the catalog is current, and this broker has found the listed copies in its store.</summary>
    bool IRemoteCopies.AreKnown(PartitionLog log)
    {
        if (_lastSync is not { } sync || !sync.IsAfterLastConfigChange(log))
            return false;
        return !NeedsCheck(log, CopiedEnd(log)) && sync.HasLostNoRecords(Key);
    }

    /// <summary>
    /// The offset up to which local segments may be deleted. It returns <paramref name="from"/> if none may, which is
    /// always the case while the catalog is not current.
    /// </summary>
    Offset IRemoteCopies.CopiedEnd(PartitionLog log, Offset from)
    {
        if (_lastSync is not { } sync || !sync.IsAfterLastConfigChange(log))
            return from;
        var seenEnd = Offset.Max(from, _copyCheck.SeenEnd);
        var end = Offset.Min(EndOfCopiesThatCanReplaceLocal(log, from), seenEnd);
        // This is checked after the catalog is read, because a loss of metadata in the meantime invalidates the result.
        return sync.HasLostNoRecords(Key) ? end : from;
    }

    /// <summary>
    /// The periodic work of every replica. It registers this object with the log, whose local retention queries it for
    /// remote copies. It does so each time, because a move between log directories replaces the log object.
    /// </summary>
    internal void AttachToLogAndTrimReader()
    {
        Replica.Log?.State.RemoteCopies = this;
        _reader.Trim();
    }

    /// <inheritdoc cref="CopyCheck"/>
    internal Task CheckNewCopies()
    {
        if (Replica.Log is not { Settings.IsTiered: true } log)
            return Task.CompletedTask;
        var copiedEnd = CopiedEnd(log);
        return NeedsCheck(log, copiedEnd) ? _copyCheck.Run(log, copiedEnd) : Task.CompletedTask;
    }

    private bool NeedsCheck(PartitionLog log, Offset copiedEnd) =>
        copiedEnd > log.LocalLogStartOffset && copiedEnd > _copyCheck.SeenEnd;

    /// <summary>Records that the metadata topic was read to its end after the log received these settings.</summary>
    internal void RecordSynced(LogSettings? settings, Func<PartitionKey, bool> hasLostNoRecords) =>
        _lastSync = new SyncPoint(settings, hasLostNoRecords);

    /// <summary>
    /// Follows the remote copies from an offset, and returns where the first gap is. A copy counts only if it matches
    /// this log's leader epochs and is not marked for deletion.
    /// </summary>
    private Offset EndOfCopiesThatCanReplaceLocal(PartitionLog log, Offset from) =>
        new(Segments.CopiedEnd(from.Value, EpochHistory.Of(log), CopyRequirement.CanReplaceLocal));

    /// <summary>One complete read of the metadata topic.</summary>
    /// <param name="Settings">The log's settings when the read began.</param>
    /// <param name="HasLostNoRecords">Returns false once the metadata topic has lost records after the read.</param>
    private sealed record SyncPoint(LogSettings? Settings, Func<PartitionKey, bool> HasLostNoRecords)
    {
        /// <summary>Each config change replaces the log's settings object.</summary>
        public bool IsAfterLastConfigChange(PartitionLog log) => ReferenceEquals(Settings, log.Settings);
    }
}
