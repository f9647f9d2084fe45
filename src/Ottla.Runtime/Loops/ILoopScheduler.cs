namespace Ottla.Runtime.Loops;

/// <summary>Where the turns of loops run, and what they share out: the thread pool, or the one thread of a simulator.</summary>
public interface ILoopScheduler
{
    /// <summary>The loop has work, and is given no other turn before <see cref="EventLoop.RunOne"/> has said that nothing waits. Any thread.</summary>
    void Schedule(EventLoop loop);

    /// <summary>Whether a thread that posts a short step to a loop at rest runs it itself (<see cref="EventLoop.PostShort"/>).</summary>
    bool LendsThreads => false;

    /// <summary>A scheduler with up to <paramref name="threads"/> threads of its own, for loops that may block for a long time.</summary>
    ILoopScheduler ForBlocking(string name, int threads) => this;

    /// <summary>Does what may block for 0 to <paramref name="count"/> - 1, at most <paramref name="atOnce"/> of them at a time, in no order, and waits
    /// for all. The first fault is thrown as it is, when those that are at work have ended; the others are not begun then.</summary>
    void Share(int count, int atOnce, Action<int> work);
}
