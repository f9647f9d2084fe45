namespace Ottla.Races.Scheduling;

/// <summary>The recent events of the current run, and how often each outcome has occurred in all runs.</summary>
internal static class Trace
{
    private const int EventsMax = 300;

    private static readonly Queue<(TimeSpan At, ScheduledThread Thread, string Text)> _events = [];
    private static readonly SortedDictionary<string, int> _outcomes = new(StringComparer.Ordinal);

    public static string RecentEvents =>
        string.Join('\n', _events.Select(each => $"{each.At.TotalMilliseconds:F3} ms {each.Thread}: {each.Text}"));

    /// <summary>Shows whether the runs reach the situations that they are meant to test.</summary>
    public static string OutcomeCounts => string.Join('\n', _outcomes.Select(each => $"{each.Key}: {each.Value}"));

    public static void Clear() => _events.Clear();

    public static void Add(string text)
    {
        if (_events.Count == EventsMax)
            _events.Dequeue();
        _events.Enqueue((Scheduler.Time.Now, Scheduler.Current, text));
    }

    public static void AddOutcome(string outcome)
    {
        Add(outcome);
        _outcomes[outcome] = _outcomes.GetValueOrDefault(outcome) + 1;
    }
}
