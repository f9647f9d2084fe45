namespace Ottla.TestSupport;

/// <summary>Counts the bytes that an action allocates on the calling thread.</summary>
internal static class Allocations
{
    /// <summary>
    /// How much too high a count can be. A background collection, which any concurrent test can cause, discards the
    /// unused part of the thread's allocation context, and the runtime counts that part as allocated.
    /// </summary>
    public const int ErrorBytesMax = 8 << 10;

    /// <summary>Runs the action once. The result can be up to <see cref="ErrorBytesMax"/> too high.</summary>
    public static long Of(Action action)
    {
        var before = GC.GetAllocatedBytesForCurrentThread();
        action();
        return GC.GetAllocatedBytesForCurrentThread() - before;
    }

    /// <summary>Returns the lowest count of several runs, which leaves out warm-up and collections.</summary>
    public static long OfRepeated(Action action, int runs = 5) => Enumerable.Range(0, runs).Min(_ => Of(action));
}
