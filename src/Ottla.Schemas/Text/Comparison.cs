namespace Ottla.Schemas.Text;

/// <summary>
/// One check of whether a reader's schema accepts all data of a writer's schema. It collects the reasons why not.
/// </summary>
/// <remarks>
/// Each pair of a reader's type and a writer's type is compared once. If a recursive type leads back to a pair that is
/// still being compared, that pair is assumed to be compatible, so that the check terminates. If the pair then fails,
/// every positive result found since its comparison began is discarded, because it may depend on that assumption.
/// A trial is a comparison whose failures are not reported, such as trying one branch of a union.
/// </remarks>
/// <param name="reader">How messages name the reader's schema.</param>
/// <param name="writer">How messages name the writer's schema.</param>
internal sealed class Comparison(string reader, string writer)
{
    private const int ReasonsMax = 50;
    private const int DepthMax = 500;

    /// <summary>
    /// Limits the work to about a second. Nested unions multiply the pairs to compare, so even two small schemas could
    /// otherwise take very long.
    /// </summary>
    private const int StepsMax = 1_000_000;

    private readonly Dictionary<(object, object), Outcome> _outcomes = [];

    /// <summary>
    /// The pairs that were found compatible, in order, so that those after a failed assumption can be discarded.
    /// </summary>
    private readonly Stack<(object, object)> _compatiblePairs = [];

    /// <summary>The failure count when the innermost running trial began.</summary>
    private int _failuresBeforeTrial;

    /// <summary>
    /// The number of failures so far. A comparison has failed if this number grew while it ran. A trial restores it at
    /// its end.
    /// </summary>
    private int _failureCount;
    private int _trialDepth;
    private int _depth;
    private int _steps;

    private enum Outcome
    {
        InProgress,

        /// <summary>In progress, and a nested comparison has relied on the pair being compatible.</summary>
        Assumed,
        Compatible,
        FailedInTrial,
        FailedAndReported,
    }

    public string ReaderLabel => reader;

    public string WriterLabel => writer;

    public List<string> Reasons { get; } = [];

    /// <summary>
    /// Whether a trial is running: a comparison within <see cref="RunTrial"/>, whose failures are not reported.
    /// </summary>
    public bool IsInTrial => _trialDepth > 0;

    /// <summary>Whether the innermost trial has failed, so that its remaining comparisons can be skipped.</summary>
    public bool HasTrialFailed => IsInTrial && _failureCount > _failuresBeforeTrial;

    /// <summary>Records an incompatibility. During a trial it is only counted, and adds no reason.</summary>
    public void Report(string code, string path, string problem)
    {
        _failureCount++;
        if (_trialDepth == 0 && Reasons.Count < ReasonsMax)
            Reasons.Add($"{code} at {path}: {problem}.");
    }

    /// <summary>Whether one of several alternatives is compatible. Its failures are not reported.</summary>
    public bool RunTrial(Action compare)
    {
        var failuresBefore = _failureCount;
        var enclosingTrialBaseline = _failuresBeforeTrial;
        _failuresBeforeTrial = failuresBefore;

        _trialDepth++;
        compare();
        _trialDepth--;

        _failuresBeforeTrial = enclosingTrialBaseline;
        var isCompatible = _failureCount == failuresBefore;
        _failureCount = failuresBefore;
        return isCompatible;
    }

    /// <summary>Counts work toward the step limit, and checks the depth limit.</summary>
    /// <exception cref="SchemaException">The comparison exceeds its limits.</exception>
    public void CountSteps(int steps = 1)
    {
        _steps += steps;
        if (_steps > StepsMax || _depth >= DepthMax)
            throw new SchemaException(
                $"The schemas are too complex to compare: the limits are {StepsMax} pairs of types and {DepthMax} levels."
            );
    }

    /// <summary>Runs the comparison of a pair of types, unless its outcome is already known.</summary>
    /// <exception cref="SchemaException">The comparison exceeds its limits.</exception>
    public void CompareOnce(object readerType, object writerType, Action compare)
    {
        CountSteps();
        if (HasTrialFailed)
            return;
        var pair = (readerType, writerType);
        // A pair that has failed only in a trial is compared again outside of one, so that its reasons are reported.
        var isKnown = _outcomes.TryGetValue(pair, out var known);
        var mustRepeatToReport = known == Outcome.FailedInTrial && !IsInTrial;
        if (isKnown && !mustRepeatToReport)
        {
            // A recursive type has led back to this pair.
            if (known == Outcome.InProgress)
                _outcomes[pair] = Outcome.Assumed;
            // Count a known failure again, so that the enclosing comparison fails too.
            if (known is Outcome.FailedInTrial or Outcome.FailedAndReported)
                _failureCount++;
            return;
        }

        var failuresBefore = _failureCount;
        var compatibleCountBefore = _compatiblePairs.Count;
        _outcomes[pair] = Outcome.InProgress;
        _depth++;
        compare();
        _depth--;
        if (_failureCount == failuresBefore)
        {
            _outcomes[pair] = Outcome.Compatible;
            _compatiblePairs.Push(pair);
            return;
        }

        // Pairs that were found compatible during this comparison may have relied on this pair being compatible, so
        // discard their results.
        if (_outcomes[pair] == Outcome.Assumed)
        {
            while (_compatiblePairs.Count > compatibleCountBefore)
                _outcomes.Remove(_compatiblePairs.Pop());
        }

        _outcomes[pair] = IsInTrial ? Outcome.FailedInTrial : Outcome.FailedAndReported;
    }
}
