using System.Globalization;
using FsCheck;

namespace Ottla.TestSupport;

/// <summary>
/// Seeds for property and fuzz tests. They are fixed, so a commit gives the same result on every run.
/// </summary>
/// <remarks>
/// OTTLA_FUZZ_SECONDS starts a search instead: the seeds are new, and each fuzz target runs for that long.
/// OTTLA_SEED repeats a seed that a search has found.
/// </remarks>
internal static class Seeds
{
    public static readonly TimeSpan SearchTime = TimeSpan.FromSeconds(
        double.Parse(Environment.GetEnvironmentVariable("OTTLA_FUZZ_SECONDS") ?? "0", CultureInfo.InvariantCulture)
    );

    public static readonly int First = ChooseFirst();

    /// <summary>Checks a property on generated inputs. A failure shows the smallest input and the seed.</summary>
    public static void CheckSeeded(this Property property, int inputs = 100, int sizeMax = 100) =>
        Check.One(
            Config
                .QuickThrowOnFailure.WithQuietOnSuccess(true)
                .WithMaxTest(inputs)
                .WithEndSize(sizeMax)
                .WithReplay(new Replay(new Rnd((ulong)First), null)),
            property
        );

    private static int ChooseFirst()
    {
        if (Environment.GetEnvironmentVariable("OTTLA_SEED") is { } seed)
            return int.Parse(seed, CultureInfo.InvariantCulture);
        return SearchTime > TimeSpan.Zero ? Random.Shared.Next() : 1;
    }
}
