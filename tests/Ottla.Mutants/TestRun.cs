namespace Ottla.Mutants;

internal enum Outcome
{
    Passed,
    Failed,
    TimedOut,
    Crashed,
}

internal sealed record TestRequest(string Test, int[] EnabledMutants, double SecondsMax);

internal sealed record TestRun(Outcome Outcome, double Seconds, int[] TakenBranches, int[] ReachedMutants);
