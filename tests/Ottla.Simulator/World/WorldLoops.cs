using Ottla.Runtime.Loops;

namespace Ottla.Simulator.World;

/// <summary>Gives the loops of one process their turns, a step at a time, at moments that the seed decides.</summary>
/// <remarks>What waits for a disk takes longer: a call of the file system takes no time here, so its loop comes later instead.</remarks>
/// <param name="universe">Whose time passes.</param>
/// <param name="process">Whose loops they are.</param>
/// <param name="isDiskSlow">Whether flushes take a hundred times as long now.</param>
internal sealed class WorldLoops(Universe universe, Process process, Func<bool> isDiskSlow) : ILoopScheduler
{
    /// <summary>From nothing to what a busy machine takes to run a thread.</summary>
    private const long TurnTicksMax = 500;

    private const long FlushTicksMin = Universe.TicksPerMs / 10;
    private const long FlushTicksMax = 5 * Universe.TicksPerMs;
    private const long BlockedPollTicks = 20 * Universe.TicksPerMs;
    private const int Slowness = 100;

    /// <summary>Else each short step finds its loop at work.</summary>
    public bool LendsThreads { get; } = universe.Random.Next(2) == 0;

    /// <summary>Whether the loop with this name is blocked in a write now.</summary>
    public Func<string, bool> IsBlocked { get; init; } = static _ => false;

    public void Schedule(EventLoop loop)
    {
        var isFlush = loop.Name.EndsWith("flush", StringComparison.Ordinal) || loop.Name.EndsWith("flushes", StringComparison.Ordinal);
        var wait = isFlush ? universe.Between(FlushTicksMin, FlushTicksMax) * (isDiskSlow() ? Slowness : 1) : universe.Between(0, TurnTicksMax);
        universe.After(wait, process, () =>
        {
            if (IsBlocked(loop.Name))
            {
                universe.After(BlockedPollTicks, process, () => Schedule(loop));
                return;
            }

            universe.Trace.Add(universe.Now, "turn", process.Name, loop.Name);
            if (loop.RunOne()) Schedule(loop);
        });
    }

    public void Share(int count, int atOnce, Action<int> work)
    {
        int[] order = [.. Enumerable.Range(0, count)];
        universe.Random.Shuffle(order);
        foreach (var one in order) work(one);
    }
}
