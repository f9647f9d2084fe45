namespace Ottla.Log;

/// <summary>The settings of a topic that its logs obey, under Kafka's names and with its defaults. Immutable; shared by the topic's
/// partitions.</summary>
public sealed record LogSettings
{
    public static readonly LogSettings Default = new();

    /// <summary>segment.bytes: a segment takes no batch that would make it larger.</summary>
    public int SegmentBytes { get; init; } = 1 << 30;

    /// <summary>segment.ms: a segment whose first batch is older than this against the newest is rolled.</summary>
    public long SegmentMs { get; init; } = 7L * 24 * 60 * 60 * 1000;

    /// <summary>segment.jitter.ms: each segment is rolled up to so much earlier, so that not all are at once.</summary>
    public long SegmentJitterMs { get; init; }

    /// <summary>segment.index.bytes: a segment whose index would grow larger is rolled.</summary>
    public int SegmentIndexBytes { get; init; } = 10 << 20;

    /// <summary>index.interval.bytes: an index entry for the first batch after so many bytes.</summary>
    public int IndexIntervalBytes { get; init; } = 4096;

    /// <summary>retention.ms; -1 is no limit.</summary>
    public long RetentionMs { get; init; } = 7L * 24 * 60 * 60 * 1000;

    /// <summary>retention.bytes; -1 is no limit.</summary>
    public long RetentionBytes { get; init; } = -1;

    /// <summary>remote.storage.enable, on a broker with tiered storage: the oldest records may exist only in remote storage.</summary>
    public bool IsTiered { get; init; }

    /// <summary>remote.log.copy.disable: remote segments stay readable, but no more are added.</summary>
    public bool IsCopyDisabled { get; init; }

    /// <summary>Local segments are deleted by local retention, and only after they were copied.</summary>
    public bool CopiesToRemote => IsTiered && !IsCopyDisabled;

    /// <summary>local.retention.ms, with -2 resolved; -1 is no limit.</summary>
    public long LocalRetentionMs { get; init; } = -1;

    /// <summary>local.retention.bytes, with -2 resolved; -1 is no limit.</summary>
    public long LocalRetentionBytes { get; init; } = -1;

    /// <summary>remote.copy.lag.ms, with -1 resolved: a closed segment of this age is copied. -1 is never for its age.</summary>
    public long CopyLagMs { get; init; }

    /// <summary>remote.copy.lag.bytes, with -1 resolved: a closed segment with this many bytes after it is copied. -1 is never for size.</summary>
    public long CopyLagBytes { get; init; } = -1;

    /// <summary>remote.log.delete.on.disable.</summary>
    public bool DeletesRemoteOnDisable { get; init; }

    /// <summary>Appends may use the <see cref="DiskReserve"/>, because the node needs this log to free disk space.</summary>
    public bool UsesReserve { get; init; }

    /// <summary>All batches come from another cluster, so no producer can retry one.</summary>
    internal bool IsImporting { get; init; }

    /// <summary>flush.messages: records appended before the log is flushed, and before the last of them is acknowledged.</summary>
    public long FlushMessages { get; init; } = long.MaxValue;

    /// <summary>flush.ms: age of unflushed records at which <see cref="PartitionLog.FlushIfDue"/> flushes.</summary>
    public long FlushMs { get; init; } = long.MaxValue;

    /// <summary>file.delete.delay.ms: how long a deleted file stays, renamed to `.deleted`.</summary>
    public long FileDeleteDelayMs { get; init; } = 60_000;

    /// <summary>cleanup.policy contains `delete`.</summary>
    public bool Delete { get; init; } = true;

    /// <summary>cleanup.policy contains `compact`.</summary>
    public bool Compact { get; init; }

    /// <summary>delete.retention.ms: how long compaction keeps a tombstone or a marker once it could go.</summary>
    public long DeleteRetentionMs { get; init; } = 24L * 60 * 60 * 1000;

    /// <summary>min.cleanable.dirty.ratio: share of bytes that were not compacted yet above which it is worth it.</summary>
    public double MinCleanableDirtyRatio { get; init; } = 0.5;

    /// <summary>min.compaction.lag.ms: a record that is younger is not compacted.</summary>
    public long MinCompactionLagMs { get; init; }

    /// <summary>max.compaction.lag.ms: a record that is older is compacted whatever the share.</summary>
    public long MaxCompactionLagMs { get; init; } = long.MaxValue;

    /// <summary>A batch that unpacks to more is not opened by compaction, and then the log is not compacted: 64 times the largest message by default, as where
    /// batches are recompressed.</summary>
    public int DecompressedBytesMax { get; init; } = 64 << 20;

    /// <summary>What a segment's age is limited by: one that grows for longer than max.compaction.lag.ms could not be compacted in time.</summary>
    public long MaxSegmentMs => Compact ? Math.Min(SegmentMs, MaxCompactionLagMs) : SegmentMs;

    /// <summary>producer.id.expiration.ms: a producer that wrote nothing for so long is forgotten.</summary>
    public long ProducerIdExpirationMs { get; init; } = 24L * 60 * 60 * 1000;
}
