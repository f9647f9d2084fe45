using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;

namespace Ottla.Log.Directories;

/// <summary>
/// A consistent snapshot of a log and its log directory, so that the log's I/O errors are attributed to the right
/// directory.
/// </summary>
public sealed record LogPlace(PartitionLog Log, LogDirectory Directory);

/// <summary>
/// A partition's log on this node. The instance stays the same when the log moves between log directories.
/// </summary>
/// <remarks>
/// Every change to the log (append, truncation, retention, the swap to another directory) holds <see cref="Writer"/>,
/// so the partition uses this lock instead of its own. Readers take no lock: they read <see cref="Place"/> once and use
/// its log, which stays readable after a swap until its files are removed.
/// </remarks>
public sealed class HostedLog
{
    private LogPlace _place;
    private long _highWatermark;
    private volatile LostEnd? _lostEnd;

    internal HostedLog(PartitionLog log, LogDirectory directory, Offset highWatermark)
    {
        _place = new LogPlace(log, directory);
        _highWatermark = highWatermark.Value;
    }

    /// <summary>
    /// The writer lock, held for every change to the log. Its holder must not wait for anything but the disk.
    /// </summary>
    public Lock Writer { get; } = new();

    public LogPlace Place => Volatile.Read(ref _place);

    public PartitionLog Log => Place.Log;

    public LogDirectory Directory => Place.Directory;

    public TopicPartition Partition => Log.Partition;

    public Uuid TopicId => Log.TopicId;

    /// <summary>
    /// The high watermark, which the partition sets after each change. It is checkpointed and limits retention. At
    /// startup it is the checkpointed value, clamped to the log.
    /// </summary>
    public Offset HighWatermark
    {
        get => new(Volatile.Read(ref _highWatermark));
        set
        {
            if (Volatile.Read(ref _highWatermark) == value.Value)
                return;
            Volatile.Write(ref _highWatermark, value.Value);
            Log.OnHighWatermarkChanged(value);
            Directory.NeedsHighWatermarkCheckpoint = true;
        }
    }

    /// <summary>
    /// The future replica in another directory that will replace the log (AlterReplicaLogDirs); null if there is none.
    /// </summary>
    public LogPlace? Future { get; internal set; }

    /// <summary>
    /// Set while records are missing at the end of the log: it ends below an offset that it is known to have reached,
    /// as after a power loss or a restore from an old disk copy. Null otherwise. It changes under the writer lock.
    /// </summary>
    /// <remarks>
    /// <see cref="DetectLostEnd"/> sets it after a restart. <see cref="ResolveLostEnd"/> clears it once the records
    /// have been fetched again from another replica, or their loss has been accepted.
    /// </remarks>
    internal LostEnd? LostEnd => _lostEnd;

    /// <summary>
    /// The value to checkpoint. While the end is lost, the former high watermark is kept, so that a restart detects the
    /// loss again.
    /// </summary>
    internal Offset HighWatermarkToCheckpoint => Offset.Max(HighWatermark, _lostEnd?.HighWatermark ?? Offset.Zero);

    /// <summary>
    /// Sets <see cref="LostEnd"/> if the log ends below its high watermark or its flushed offset from before the
    /// restart. Without another replica to fetch from, the loss is accepted immediately.
    /// </summary>
    /// <remarks>
    /// Suppose that the log was flushed up to 80 and its high watermark was 100. If it now ends at 90, a crash has lost
    /// unflushed records. If it ends at 70, flushed records are missing too, which is damage.
    /// </remarks>
    internal void DetectLostEnd(Offset highWatermark, Offset flushedEnd)
    {
        var end = Log.LogEndOffset;
        var expectedEnd = Offset.Max(highWatermark, flushedEnd);
        if (end >= expectedEnd)
            return;

        _lostEnd = new LostEnd(end, expectedEnd, highWatermark, IsReported: false);
        Directory.NeedsHighWatermarkCheckpoint = true;
        if (!Log.Integrity.HasOtherReplicas)
        {
            // If the directory was restored from an older copy, the caller passes a placeholder for the unknown former
            // end. No loss is reported then.
            var loss = _lostEnd.IsKnown ? $"{_lostEnd.Description}, and there is no other replica" : null;
            ResolveLostEnd(loss);
        }
        else if (end < flushedEnd)
        {
            // A crash does not explain missing records that were flushed, so they are reported as damage.
            _lostEnd = _lostEnd with { IsReported = true };
            Log.Integrity.Report(DamageEventKind.Found, _lostEnd.Description);
        }
    }

    /// <summary>Clears <see cref="LostEnd"/> and reports the outcome. The caller must hold the writer lock.</summary>
    /// <param name="loss">Which records are gone for good; null if the log has everything again.</param>
    internal void ResolveLostEnd(string? loss)
    {
        if (loss is not null)
            Log.Integrity.Report(DamageEventKind.Lost, loss);
        else if (_lostEnd is { IsReported: true })
            Log.Integrity.Report(
                DamageEventKind.Repaired,
                $"its log matches the other replicas again, up to offset {Log.LogEndOffset}"
            );
        _lostEnd = null;

        // HighWatermarkToCheckpoint may have changed, so the directory must write its checkpoint again.
        Directory.NeedsHighWatermarkCheckpoint = true;
        Directory.HasResolvedLostEnds = true;
    }

    /// <summary>
    /// Lowers the high watermark and checkpoints it at once. Call it before a truncation, because after a crash, a
    /// checkpoint above the log's end would look like lost records.
    /// </summary>
    internal void LowerHighWatermark(Offset offset)
    {
        if (HighWatermark <= offset)
            return;

        HighWatermark = offset;
        Directory.WriteHighWatermarkCheckpoint();
    }

    /// <summary>
    /// Takes the writer lock with a timeout, because its holder may be blocked on a hung disk. The timeout is shorter
    /// if the disk is already stalled. On success, the caller must release the lock.
    /// </summary>
    internal bool TryEnterWriterLock()
    {
        if (Writer.TryEnter())
            return true;

        // Stall (the shorter) and Hang are the durations after which a disk call counts as stalled or as hung.
        var timeout = Directory.IsStalled ? DiskActivity.Stall : DiskActivity.Hang;
        return Writer.TryEnter(timeout);
    }

    /// <summary>Runs work under the writer lock, or returns false as <see cref="TryEnterWriterLock"/> does.</summary>
    internal bool TryRunUnderWriterLock(Action work)
    {
        if (!TryEnterWriterLock())
            return false;
        try
        {
            work();
            return true;
        }
        finally
        {
            Writer.Exit();
        }
    }

    /// <summary>The caller must hold <see cref="Writer"/>.</summary>
    internal void MoveTo(LogPlace place) => Volatile.Write(ref _place, place);
}
