using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;

namespace Ottla.Broker.Replication;

/// <summary>
/// Predicts from the duration of a log's recent writes whether the next write would block. A fast log is written on the
/// network thread. A slow log is written on a disk thread, which protects other clients but costs two thread switches
/// per batch.
/// </summary>
/// <remarks>
/// <para>
/// A stall (an unusually long write) starts a hold-down period of 100 times its duration, at most 10 s. The log counts
/// as slow until that period ends or enough writes have been fast. At first, 16 fast writes are enough, because most
/// stalls are single events, such as a preempted thread.
/// </para>
/// <para>
/// If the log counts as fast again and then stalls within the same period, it needs four times as many fast writes: 64,
/// then 256. So a bad disk blocks other clients only a few times. If a repeated stall takes 100 ms or more, the log
/// stays slow for the whole period, because such a stall also holds up a follower's other partitions.
/// </para>
/// <para>Only the holder of the log's writer lock calls <see cref="RecordWrite"/>. Any thread may read.</para>
/// </remarks>
internal struct SlowWritePredictor
{
    private const int InitialRequiredFastWrites = 16;
    private const int RequiredWritesGrowthFactor = 4;

    /// <summary>More writes than fit into the longest hold-down period.</summary>
    private const int RequiredFastWritesMax = 1 << 24;

    /// <summary>The hold-down period lasts this many times the length of the stall.</summary>
    private const int HoldDownFactor = 100;

    private const int HoldDownSecondsMax = 10;

    private long _holdDownEndTimestamp;

    /// <summary>
    /// How many fast writes after the last stall make the log count as fast again.
    /// </summary>
    private int _requiredFastWrites;
    private int _fastWritesLeft;

    public bool IsSlow(TimeProvider time) =>
        Volatile.Read(ref _fastWritesLeft) > 0 && time.GetTimestamp() < Volatile.Read(ref _holdDownEndTimestamp);

    /// <summary>A write that began at the timestamp <paramref name="started"/> has just ended.</summary>
    /// <param name="hasAppended">
    /// False for duplicates, refused batches and empty fetch responses, which do not touch the disk.
    /// </param>
    public void RecordWrite(long started, long bytes, bool hasAppended, TimeProvider time)
    {
        var now = time.GetTimestamp();
        var duration = time.GetElapsedTime(started, now);
        if (DiskActivity.IsStall(duration, bytes))
        {
            _requiredFastWrites = RequiredFastWritesAfterStall(started, duration);
            var holdDown = Math.Min((now - started) * HoldDownFactor, HoldDownSecondsMax * time.TimestampFrequency);
            Volatile.Write(ref _holdDownEndTimestamp, Math.Max(_holdDownEndTimestamp, now + holdDown));
            Volatile.Write(ref _fastWritesLeft, _requiredFastWrites);
        }
        else if (_fastWritesLeft > 0 && hasAppended)
        {
            Volatile.Write(ref _fastWritesLeft, _fastWritesLeft - 1);
        }

        Invariant.That(_fastWritesLeft >= 0 && _fastWritesLeft <= _requiredFastWrites);
    }

    /// <summary>Returns how many fast writes must follow this stall before the log counts as fast again.</summary>
    private readonly int RequiredFastWritesAfterStall(long started, TimeSpan duration)
    {
        var isFirstStallOfPeriod = started >= _holdDownEndTimestamp;
        if (isFirstStallOfPeriod)
            return InitialRequiredFastWrites;
        if (duration >= DiskActivity.Slow)
            return RequiredFastWritesMax;
        var wasTrustedTooEarly = _fastWritesLeft == 0;
        return wasTrustedTooEarly
            ? Math.Min(_requiredFastWrites * RequiredWritesGrowthFactor, RequiredFastWritesMax)
            : _requiredFastWrites;
    }
}
