namespace Ottla.Races.Scheduling;

/// <summary>A thread of a scenario. It runs only while the <see cref="Scheduler"/> lets it.</summary>
internal sealed class ScheduledThread(int id, string name, Action work)
{
    public int Id => id;

    public Action Work => work;

    /// <summary>Null until the thread runs for the first time.</summary>
    public Carrier? Carrier { get; set; }

    /// <summary>The thread can continue once this condition holds, or at <see cref="Deadline"/>.</summary>
    public Func<bool>? Condition { get; set; }

    public TimeSpan Deadline { get; set; }

    /// <summary>The last switch point that the thread has reached.</summary>
    public string Site { get; set; } = "its start";

    /// <summary>The field or lock that the thread uses at <see cref="Site"/>.</summary>
    public string? Subject { get; set; }

    /// <summary>Whether the thread's pause may end when another thread has used the same subject.</summary>
    public bool AwaitsConflict { get; set; }

    /// <summary>The locks that the thread holds, and some that it has released since it last took one.</summary>
    public List<TakenLock> TakenLocks { get; } = [];

    public bool HasEnded { get; set; }

    public override string ToString() => $"{name} #{id}";
}
