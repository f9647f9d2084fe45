namespace Ottla.Races.Scheduling;

/// <summary>Decides at which switch points the threads of one run pause.</summary>
/// <remarks>
/// A race needs one thread to stand still while others get far ahead. If threads paused everywhere, none would get
/// ahead. So each run picks a few sites, and pauses a limited number of times at each.
/// </remarks>
internal sealed class PausePolicy
{
    private const int PausesPerSiteMax = 12;

    private readonly int _sitesPerPausingSite = Chance.Of(8, 30, 100);
    private readonly Dictionary<string, int> _pausesLeft = new(ReferenceEqualityComparer.Instance);

    public bool PausesAt(string site)
    {
        if (!_pausesLeft.TryGetValue(site, out var left))
            _pausesLeft[site] = left = Chance.OneIn(_sitesPerPausingSite) ? PausesPerSiteMax : 0;
        if (left == 0 || !Chance.OneIn(3))
            return false;

        _pausesLeft[site] = left - 1;
        return true;
    }

    /// <summary>Some pauses outlast several others, so that a whole leader change can overtake one thread.</summary>
    public static TimeSpan NextPause() =>
        Chance.OneIn(6) ? TimeSpan.FromMilliseconds(Chance.Between(30, 300)) : Chance.Delay();
}
