namespace Ottla.Diagnosis.Rules.Clients;

/// <summary>Recognizes a failure that keeps returning, from the times of its occurrences.</summary>
internal static class Recurrence
{
    /// <summary>Two failures can be a mistake and its repetition.</summary>
    public const int AttemptsMin = 3;

    /// <summary>Occurrences within this time are one attempt, such as the retries or the threads of one run.</summary>
    private const int AttemptMs = 5_000;

    /// <summary>Failures at irregular times are not taken to continue for longer than this.</summary>
    private const int IrregularQuietMsMax = 15 * 60_000;

    public static bool Continues(IEnumerable<long> agesMs)
    {
        List<long> attempts = [];
        foreach (var agoMs in agesMs.Order())
        {
            if (attempts.Count == 0 || agoMs - attempts[^1] >= AttemptMs)
                attempts.Add(agoMs);
        }

        if (attempts.Count < AttemptsMin)
            return false;

        var lastGapMs = attempts[1] - attempts[0];
        var previousGapMs = attempts[2] - attempts[1];
        var quietMsMax = lastGapMs + previousGapMs + AttemptMs;
        var isRegular = Math.Abs(lastGapMs - previousGapMs) <= previousGapMs / 4;
        return attempts[0] <= (isRegular ? quietMsMax : Math.Min(quietMsMax, IrregularQuietMsMax));
    }
}
