namespace Ottla.Schemas.Text;

/// <summary>One check of whether a reader's schema accepts all data of a writer's schema. It collects the reasons why not.</summary>
/// <remarks>Each pair of types is compared once. A pair that is being compared counts as compatible, which ends recursive types.</remarks>
/// <param name="reader">How messages name the reader's schema.</param>
/// <param name="writer">How messages name the writer's schema.</param>
internal sealed class Comparison(string reader, string writer)
{
    private const int ReasonsMax = 50;
    private const int DepthMax = 500;

    /// <summary>Alternatives multiply, so two small schemas can have any number of pairs. This many take about a second.</summary>
    private const int StepsMax = 1_000_000;

    private readonly Dictionary<(object, object), Outcome> _outcomes = [];
    private int _failures;
    private int _trials;
    private int _depth;
    private int _steps;

    private enum Outcome
    {
        Compatible,
        FailedInTrial,
        Reported,
    }

    public string Reader => reader;

    public string Writer => writer;

    public List<string> Reasons { get; } = [];

    public void Report(string code, string path, string problem)
    {
        _failures++;
        if (_trials == 0 && Reasons.Count < ReasonsMax) Reasons.Add($"{code} at {path}: {problem}.");
    }

    /// <summary>Whether one of several alternatives is compatible. Its failures are not reported.</summary>
    public bool Try(Action compare)
    {
        var before = _failures;
        _trials++;
        compare();
        _trials--;
        var isCompatible = _failures == before;
        _failures = before;
        return isCompatible;
    }

    /// <exception cref="SchemaException">The comparison exceeds its limits.</exception>
    public void Visit(object readerType, object writerType, Action compare)
    {
        if (++_steps > StepsMax || _depth >= DepthMax)
            throw new SchemaException($"The schemas are too complex to compare: the limits are {StepsMax} pairs of types and {DepthMax} levels.");
        var pair = (readerType, writerType);
        if (_outcomes.TryGetValue(pair, out var known) && (known != Outcome.FailedInTrial || _trials > 0))
        {
            if (known != Outcome.Compatible) _failures++;
            return;
        }

        var before = _failures;
        _outcomes[pair] = Outcome.Compatible;
        _depth++;
        compare();
        _depth--;
        if (_failures > before) _outcomes[pair] = _trials > 0 ? Outcome.FailedInTrial : Outcome.Reported;
    }
}
