namespace Ottla.Cli.Tools.Migration.Reading;

/// <summary>Orders items so that a reader which runs out of time has still seen a fair sample.</summary>
internal static class Sampling
{
    /// <summary>The seed is fixed, so that a repeated check reads the same items.</summary>
    public static T[] Shuffled<T>(IEnumerable<T> items)
    {
        var shuffled = items.ToArray();
        new Random(Seed: 1).Shuffle(shuffled);
        return shuffled;
    }

    /// <summary>Extrapolates a count from the sampled items to all of them.</summary>
    public static long Extrapolate(long count, int sampled, int all) =>
        sampled == 0 ? 0 : (long)Math.Round((double)count * all / sampled);
}
