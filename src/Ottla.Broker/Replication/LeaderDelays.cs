using Ottla.Runtime.Files;

namespace Ottla.Broker.Replication;

/// <summary>
/// Measures how long this leader itself delays each follower's fetches: while it reads from disk, and while it holds a
/// fetch that has fewer than MinBytes. After such a delay the follower is excused, which means that the failure
/// detector does not count its slow progress against it.
/// </summary>
/// <remarks>
/// Any thread can begin a delay. The failure detector samples the delays in each tick (every 250 ms). Requests can
/// carry arbitrary replica IDs, so the IDs are hashed into a fixed number of slots. If two followers share a slot, a
/// delay of either excuses both.
/// </remarks>
internal sealed class LeaderDelays(TimeProvider time)
{
    private const int Slots = 61;

    /// <summary>A shorter delay cannot make a follower look slow.</summary>
    private const int DelayMsMin = 50;

    /// <summary>
    /// A delay excuses the follower for this tick and the next, because its slow fetch may be reported one tick after
    /// the delay has ended.
    /// </summary>
    private const int ExcusedTicks = 2;

    private readonly DiskActivity?[] _delays = new DiskActivity?[Slots];
    private readonly int[] _excusedTicks = new int[Slots];

    /// <summary>The result must be disposed when the delay ends.</summary>
    public DiskActivity.Operation Begin(int follower)
    {
        ref var delays = ref _delays[SlotOf(follower)];
        if (delays is null)
            Interlocked.CompareExchange(ref delays, new(time, stalledMax: 1), null);
        return delays.Begin();
    }

    /// <summary>Call it once per tick.</summary>
    /// <param name="readMs">
    /// The longest disk read in this tick, which counts as a delay for all followers. It includes `sendfile`, which
    /// reads the records only after the fetch handler has finished.
    /// </param>
    public void Sample(long readMs)
    {
        for (var slot = 0; slot < Slots; slot++)
        {
            var delayMs = Math.Max(readMs, _delays[slot]?.TakeSample().LongestMs ?? 0);
            if (delayMs >= DelayMsMin)
                _excusedTicks[slot] = ExcusedTicks;
            else
                _excusedTicks[slot] = Math.Max(0, _excusedTicks[slot] - 1);
        }
    }

    /// <summary>Whether this leader may have caused the follower's slow progress in this tick.</summary>
    public bool MayHaveDelayed(int follower) => _excusedTicks[SlotOf(follower)] > 0;

    private static uint SlotOf(int follower) => (uint)follower % Slots;
}
