namespace Ottla.Races.Scheduling;

/// <summary>The random choices of the current run, which its seed determines.</summary>
internal static class Chance
{
    private static Random _random = new(0);

    public static void Seed(int seed) => _random = new Random(seed);

    public static bool OneIn(int count) => _random.Next(count) == 0;

    public static int Between(int min, int max) => _random.Next(min, max + 1);

    public static T Of<T>(params IReadOnlyList<T> choices) => choices[_random.Next(choices.Count)];

    /// <summary>From 1 µs to 30 ms, with each order of magnitude equally likely.</summary>
    public static TimeSpan Delay() => TimeSpan.FromMicroseconds(Between(1, 1 << Between(0, 15)));
}
