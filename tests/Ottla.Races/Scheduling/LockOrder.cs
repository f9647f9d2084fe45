using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;

namespace Ottla.Races.Scheduling;

/// <summary>Checks that threads take their locks in the order of the table in docs/internals/locks.md.</summary>
/// <remarks>
/// One acquisition in the wrong order fails the run, although a deadlock would need a second thread at the right moment.
/// A lock is named after its field, and a monitor after its object's type. Only the running thread uses this class.
/// </remarks>
internal static partial class LockOrder
{
    private static readonly Dictionary<string, int> _ranks = ReadRanks();
    private static readonly ConditionalWeakTable<Lock, string> _fieldNames = [];

    /// <summary>The names in the table.</summary>
    public static IEnumerable<string> Names => _ranks.Keys;

    /// <summary>Called by rewritten code before it stores a new lock in a field.</summary>
    public static Lock Register(Lock gate, string field)
    {
        _fieldNames.Add(gate, field);
        return gate;
    }

    public static void BeforeWait(Lock gate) => BeforeWait(Describe(gate));

    public static void BeforeMonitorWait(object gate) =>
        BeforeWait(new TakenLock(gate.GetType().Name, () => Monitor.IsEntered(gate)));

    /// <summary>An attempt that does not wait cannot deadlock, but restricts the locks that may follow it.</summary>
    public static void BeforeAttempt(Lock gate) => Scheduler.Current.TakenLocks.Add(Describe(gate));

    private static void BeforeWait(TakenLock inner)
    {
        // In an atomic section, a thread may be evaluating another thread's condition.
        if (Scheduler.IsAtomic || inner.IsHeld())
            return;

        var taken = Scheduler.Current.TakenLocks;
        taken.RemoveAll(each => !each.IsHeld());
        if (taken.Find(each => RankOf(each) >= RankOf(inner)) is { } outer)
            Scheduler.Fail($"The lock order forbids {inner.Name} inside {outer.Name}, at {Scheduler.Current.Site}.");
        taken.Add(inner);
    }

    private static TakenLock Describe(Lock gate) =>
        new(_fieldNames.TryGetValue(gate, out var name) ? name : "an unnamed lock", () => gate.IsHeldByCurrentThread);

    /// <summary>A lock that the table does not list comes last, so no other may be taken inside it.</summary>
    private static int RankOf(TakenLock gate) => _ranks.GetValueOrDefault(gate.Name, int.MaxValue);

    private static Dictionary<string, int> ReadRanks()
    {
        using var page = new StreamReader(typeof(LockOrder).Assembly.GetManifestResourceStream("locks.md")!);
        var names = FirstCell().Matches(page.ReadToEnd()).Select(row => row.Groups[1].Value);
        return names.Index().ToDictionary(row => row.Item, row => row.Index);
    }

    [GeneratedRegex(@"^\| `([\w.]+)` \|", RegexOptions.Multiline)]
    private static partial Regex FirstCell();
}

/// <param name="IsHeld">Whether the calling thread holds the lock.</param>
internal sealed record TakenLock(string Name, Func<bool> IsHeld);
