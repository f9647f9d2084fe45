namespace Ottla.Mutants;

/// <summary>Called by the instrumented code, on any thread. Only <see cref="TestHost"/> resets the flags.</summary>
public static class Probes
{
    /// <summary>Several times the number of branches in all areas.</summary>
    private const int CountMax = 1 << 17;

    internal static readonly bool[] TakenBranches = new bool[CountMax];
    internal static readonly bool[] ReachedMutants = new bool[CountMax];
    internal static readonly bool[] EnabledMutants = new bool[CountMax];

    public static void TakeBranch(int branch) => TakenBranches[branch] = true;

    public static bool IsEnabled(int mutant)
    {
        ReachedMutants[mutant] = true;
        return Volatile.Read(ref EnabledMutants[mutant]);
    }
}
