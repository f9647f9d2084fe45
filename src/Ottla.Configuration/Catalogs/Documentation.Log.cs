namespace Ottla.Configuration.Catalogs;

internal static partial class Documentation
{
    /// <summary>Each entry has comma-separated config names, a space, and their description.</summary>
    private const string LogTable = """
        log.dir,log.dirs Directories that store partition data. A new node must set log.dirs or log.dir, because the default is a temporary directory.
        cordoned.log.dirs Log directories that receive no new partitions; * means all.
        log.dir.failure.timeout.ms How long a broker keeps running when it cannot report a failed log directory to the controller. It then shuts down.
        num.recovery.threads.per.data.dir Number of logs per directory that are loaded and recovered in parallel at startup.
        message.max.bytes,max.message.bytes Maximum size of a record batch, after compression.
        ottla.compressed.batch.validation Whether a produced batch is decompressed to validate its records (full), or only its checksum and header are checked (header).
        max.decompressed.message.bytes Maximum size of one record in a compressed batch. A larger record is rejected; if it is already stored, it stops compaction and lookups by time.
        compression.type Compression codec for stored batches. The value producer keeps the producer's codec.
        compression.gzip.level Level used when the broker compresses with gzip: 1 is fastest, 9 is smallest, -1 is gzip's default.
        compression.lz4.level Level used when the broker compresses with lz4: 1 is fastest, 17 is smallest.
        compression.zstd.level Level used when the broker compresses with zstd: negative levels are fastest, 22 is smallest.
        min.insync.replicas Minimum number of in-sync replicas (ISR) that must have a record before a write with acks=all is acknowledged.
        unclean.leader.election.enable Whether an out-of-sync replica may become leader when no other is available. Records that it lacks are lost.
        unclean.leader.election.interval.ms How often the controller checks for offline partitions that need an unclean leader election.
        cleanup.policy,log.cleanup.policy Cleanup policy for old segments: delete, compact, or both. An empty value keeps all data.
        retention.ms,log.retention.ms Retention time of a segment, measured from its newest record; -1 keeps it forever.
        log.retention.minutes Retention time in minutes. log.retention.ms takes precedence.
        log.retention.hours Retention time in hours. log.retention.ms and log.retention.minutes take precedence.
        log.retention.check.interval.ms How often the broker checks for segments that retention should delete.
        retention.bytes,log.retention.bytes Partition size above which the oldest segments are deleted; -1 means no limit.
        segment.bytes,log.segment.bytes Size at which the log rolls to a new segment.
        internal.segment.bytes Segment size, without the usual minimum. For tests only.
        segment.ms,log.roll.ms Age at which the log rolls to a new segment, even if the current one is not full.
        log.roll.hours Age in hours at which the log rolls to a new segment. log.roll.ms takes precedence.
        segment.jitter.ms,log.roll.jitter.ms Maximum random jitter subtracted from the roll time, so that segments do not all roll at once.
        log.roll.jitter.hours Maximum random jitter subtracted from the roll time, in hours. log.roll.jitter.ms takes precedence.
        segment.index.bytes,log.index.size.max.bytes Maximum size of a segment's index. The log rolls when the index is full.
        index.interval.bytes,log.index.interval.bytes Bytes of records between two entries in the offset index.
        flush.messages,log.flush.interval.messages Number of records after which a partition is flushed to disk (fsync).
        flush.ms,log.flush.interval.ms Time after which a partition is flushed to disk (fsync).
        log.flush.scheduler.interval.ms How often the broker checks for partitions that are due for a flush. The default means once a second.
        ottla.flush.before.commit,ottla.log.flush.before.commit Whether a record is committed only once it is on the disk of each in-sync replica. With false, a power loss can destroy committed records, as in Apache Kafka.
        log.flush.offset.checkpoint.interval.ms How often the recovery point (the flushed offset) of each partition is checkpointed.
        log.flush.start.offset.checkpoint.interval.ms How often the log start offset of each partition is checkpointed.
        log.initial.task.delay.ms Delay after startup before retention, flushing and compaction begin.
        file.delete.delay.ms,log.segment.delete.delay.ms Delay before a deleted segment's files are removed from disk, so that current reads can
            finish.
        delete.retention.ms,log.cleaner.delete.retention.ms How long compaction retains tombstones (delete markers).
        min.cleanable.dirty.ratio,log.cleaner.min.cleanable.ratio Fraction of uncompacted bytes at which a partition becomes eligible for compaction.
        min.compaction.lag.ms,log.cleaner.min.compaction.lag.ms Minimum age of a record before compaction may remove it.
        max.compaction.lag.ms,log.cleaner.max.compaction.lag.ms Age at which a record is compacted regardless of the dirty ratio.
        log.cleaner.backoff.ms How long the log cleaner sleeps when there is nothing to compact.
        log.cleaner.dedupe.buffer.size Memory for deduplicating keys during compaction, in bytes, across all cleaner threads.
        log.cleaner.enable Whether topics with cleanup.policy=compact are compacted.
        log.cleaner.io.buffer.load.factor Maximum load factor of the deduplication buffer. Higher values fit more keys per pass but cause more hash
            collisions.
        log.cleaner.io.buffer.size Memory for compaction I/O buffers, in bytes, across all cleaner threads.
        log.cleaner.io.max.bytes.per.second Maximum bytes per second that compaction reads and writes.
        log.cleaner.threads Number of partitions that are compacted in parallel.
        message.timestamp.type,log.message.timestamp.type Whether record timestamps are set by the producer (CreateTime) or by the broker
            (LogAppendTime).
        message.timestamp.before.max.ms,log.message.timestamp.before.max.ms How far a record's timestamp may be behind the broker's clock.
        message.timestamp.after.max.ms,log.message.timestamp.after.max.ms How far a record's timestamp may be ahead of the broker's clock.
        preallocate,log.preallocate Whether a new segment file is preallocated at its full size.
        local.retention.bytes,log.local.retention.bytes Size limit for local segments that were copied to remote storage; -2 uses retention.bytes.
        local.retention.ms,log.local.retention.ms Retention time for local segments that were copied to remote storage; -2 uses retention.ms.
        remote.storage.enable Whether the topic's closed segments are copied to remote (tiered) storage.
        remote.copy.lag.bytes,log.remote.copy.lag.bytes A closed segment is copied once this many bytes follow it; -1 uses local.retention.bytes.
        remote.copy.lag.ms,log.remote.copy.lag.ms A closed segment is copied once it is this old; -1 uses local.retention.ms.
        remote.log.copy.disable Whether copying to remote storage is stopped. Segments already there remain readable.
        remote.log.delete.on.disable Whether remote data is deleted when remote storage is disabled for the topic.
        producer.id.expiration.ms How long a partition keeps the state of an inactive idempotent producer.
        producer.id.expiration.check.interval.ms How often expired producer IDs are removed.
        follower.fetch.last.tiered.offset.enable Whether a new follower starts after the last offset in remote storage instead of copying the whole
            log.
        remote.fetch.max.wait.ms Maximum time that a fetch waits for remote storage.
        remote.list.offsets.request.timeout.ms Timeout for offset lookups in remote storage.
        remote.log.index.file.cache.total.size.bytes Size of the local cache for indexes of remote segments, in bytes.
        remote.log.index.file.cache.ttl.ms How long the index of a remote segment stays cached after its last use.
        remote.log.manager.copier.thread.pool.size Number of threads that copy segments to remote storage.
        remote.log.manager.expiration.thread.pool.size Number of threads that delete expired segments from remote storage.
        remote.log.manager.follower.thread.pool.size Number of threads with which followers track what leaders have copied to remote storage.
        remote.log.manager.thread.pool.size Number of threads for remote storage tasks that have no thread pool setting of their own.
        remote.log.manager.copy.max.bytes.per.second Maximum bytes per second that the broker copies to remote storage.
        remote.log.manager.copy.quota.window.num Number of samples used to measure the remote copy rate.
        remote.log.manager.copy.quota.window.size.seconds Length of one sample of the remote copy rate, in seconds.
        remote.log.manager.fetch.max.bytes.per.second Maximum bytes per second that the broker fetches from remote storage.
        remote.log.manager.fetch.quota.window.num Number of samples used to measure the remote fetch rate.
        remote.log.manager.fetch.quota.window.size.seconds Length of one sample of the remote fetch rate, in seconds.
        remote.log.manager.task.interval.ms How often each partition is checked for segments to copy to or delete from remote storage.
        remote.log.manager.task.retry.backoff.ms Initial backoff before a failed remote storage task is retried.
        remote.log.manager.task.retry.backoff.max.ms Maximum backoff before a failed remote storage task is retried.
        remote.log.manager.task.retry.jitter Random jitter applied to the retry backoff of remote storage tasks, as a fraction.
        remote.log.metadata.custom.metadata.max.bytes Maximum size of the custom metadata that a storage plugin may attach to a segment.
        remote.log.metadata.manager.class.name Java class that manages the metadata of remote segments.
        remote.log.metadata.manager.class.path Class path of the remote log metadata manager.
        remote.log.metadata.manager.impl.prefix Prefix of the configs that are passed to the remote log metadata manager.
        remote.log.metadata.manager.listener.name Listener that the remote log metadata manager connects to.
        remote.log.reader.max.pending.tasks Maximum number of queued remote reads. Further reads are rejected.
        remote.log.reader.threads Number of threads that read from remote storage.
        remote.log.storage.manager.class.name Java class that transfers segments to and from remote storage.
        remote.log.storage.manager.class.path Class path of the remote storage manager.
        remote.log.storage.manager.impl.prefix Prefix of the configs that are passed to the remote storage manager.
        remote.log.storage.system.enable Whether remote (tiered) storage is enabled on the broker.
        """;
}
