using Microsoft.Extensions.Logging;
using Ottla.Configuration.Limits;
using Ottla.Log.Handles;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Capacity;
using Ottla.Runtime.Files;
using Ottla.Runtime.Metering;

namespace Ottla.Log;

/// <summary>What all logs of a process (or of a log directory) share. Any thread.</summary>
/// <param name="Files">The disk.</param>
/// <param name="Time">The clock.</param>
/// <param name="Handles">Open files; one for the process.</param>
/// <param name="Logger">Receives the messages about recovery, rolls and retention.</param>
/// <param name="Deletions">Files that wait for file.delete.delay.ms; the owner runs it from time to time.</param>
public sealed record LogContext(
    IFileSystem Files,
    TimeProvider Time,
    FileCache Handles,
    ILogger Logger,
    FileDeletions Deletions
)
{
    /// <summary>
    /// Called by a log's writer after a roll, so that the earlier segments are flushed in the background. It must not
    /// block.
    /// </summary>
    public Action<PartitionLog>? Rolled { get; init; }

    /// <summary>Called by a log's writer after the first records of a leader epoch. It must not block.</summary>
    public Action<PartitionLog>? EpochBegan { get; init; }

    /// <summary>
    /// Called by a log's writer after it has lowered the recovery point, so that the checkpoint is rewritten. It must
    /// not block.
    /// </summary>
    public Action<PartitionLog>? Truncated { get; init; }

    /// <summary>Called when a log gets settings with flush.ms. It must not block.</summary>
    internal Action? FlushMsWasSet { get; init; }

    /// <summary>
    /// The space that the log directory sets aside for essential writes on a full disk; null if it has none.
    /// </summary>
    public DiskReserve? Reserve { get; init; }

    /// <summary>
    /// Receives reports of corrupt or missing data, and triggers their repair from other replicas. Null for a log that
    /// does not take part in that, such as the metadata log.
    /// </summary>
    public DamageMonitor? DamageMonitor { get; init; }

    /// <summary>
    /// The broker's limit on producer state entries. A producer counts once for each log that it has written to. Null
    /// if there is no limit.
    /// </summary>
    public StateLimit? ProducerLimit { get; init; }

    /// <summary>The node's memory, on which lookups and the cleaner draw.</summary>
    public MemoryLedger Memory
    {
        get => LazyInitializer.EnsureInitialized(ref field, () => MemoryLedger.CreateUnlimited(Time));
        init;
    }

    /// <summary>The capacity of each directory's <see cref="Directories.LogDirectory.TimeLookupSlots"/>.</summary>
    public int TimeLookupsMax { get; init; } = int.MaxValue;

    /// <summary>
    /// Whether the logs take part in <see cref="CacheCheck"/>, if that is enabled. A test turns that off if it counts
    /// reads, or corrupts a time index.
    /// </summary>
    internal bool ChecksCaches { get; init; } = true;

    /// <summary>How long a producer must be idle before it may be evicted to make room.</summary>
    public int ProducerIdleMs { get; init; } = int.MaxValue;

    /// <summary>The monotonic clock, for schedules and timeouts.</summary>
    internal long ElapsedMs => (long)Time.GetElapsedTime(0).TotalMilliseconds;

    /// <summary>
    /// Returns the Unix time by which records may expire, or null while the clock cannot be trusted. Without it,
    /// retention uses <see cref="Time"/>.
    /// </summary>
    public Func<long?>? RetentionClock { get; init; }

    /// <summary>
    /// The time for retention. While the clock cannot be trusted, it is 0, at which no record has expired.
    /// </summary>
    public long RetentionTimeMs => RetentionClock is null ? NowMs : RetentionClock() ?? 0;

    /// <summary>How long flushes took, in microseconds.</summary>
    public Histogram FlushTimes { get; } = new();

    /// <summary>The wall clock, for the age of records and for stored times. It can jump in both directions.</summary>
    internal long NowMs => Time.GetUtcNow().ToUnixTimeMilliseconds();
}
