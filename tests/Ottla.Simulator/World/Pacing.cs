namespace Ottla.Simulator.World;

/// <summary>How busy the clients of a run are.</summary>
internal enum Pace
{
    /// <summary>They write every few seconds, and just before something goes wrong: logs lie still over elections, and a run costs a fraction.</summary>
    Calm,

    /// <summary>They write all the time.</summary>
    Brisk,
}

/// <summary>Decides when clients that rest go on.</summary>
internal sealed class Pacing(Universe universe, Pace pace)
{
    /// <summary>Well below the time for which judges wait for a partition to take a record.</summary>
    private const int CalmMsMax = 7_000;

    private const int CalmMsMin = 3_000;

    /// <summary>From a record to the markers of the transaction that copies it: a fault meets any step of that.</summary>
    private const int LeadMsMax = 30;

    private readonly List<TaskCompletionSource> _resting = [];

    /// <summary>A client would go on after so many ms.</summary>
    public Task Rest(long ms)
    {
        if (pace == Pace.Brisk) return universe.Pass(ms);
        var rest = new TaskCompletionSource();
        _resting.Add(rest);
        universe.After(universe.Between(CalmMsMin, CalmMsMax) * Universe.TicksPerMs, null, () => Wake(rest));
        return rest.Task;
    }

    /// <summary>One who rests goes on now; ends when he is in the middle of it.</summary>
    public Task Stir()
    {
        if (_resting.Count == 0) return Task.CompletedTask;
        Wake(_resting[universe.Random.Next(_resting.Count)]);
        return universe.Pass(universe.Random.Next(LeadMsMax));
    }

    /// <summary>All clients that rest continue now.</summary>
    public void StirAll() => _resting.ToList().ForEach(Wake);

    private void Wake(TaskCompletionSource rest)
    {
        if (_resting.Remove(rest)) rest.SetResult();
    }
}
