using Ottla.Configuration.Sources;
using Ottla.Diagnosis.Findings;

namespace Ottla.Cli.Tools.Migration.Rules;

/// <summary>The kinds of findings, in the order in which they are printed.</summary>
internal enum FindingKind
{
    Blocker,
    Loss,
    Change,
    Capacity,
    OldData,
    Note,
}

/// <summary>The findings of `ottla migration-check`, and the lines that it suggests for the properties file.</summary>
internal sealed class MigrationReport
{
    private readonly List<(FindingKind Kind, Finding Finding)> _findings = [];

    public IEnumerable<(FindingKind Kind, Finding Finding)> Findings => _findings.OrderBy(entry => entry.Kind);

    public OrderedDictionary<string, string> LinesToAdd { get; } = [];

    public int BlockerCount => _findings.Count(entry => entry.Kind == FindingKind.Blocker);

    public void Add(FindingKind kind, Finding finding)
    {
        // These parts quote the values of configs.
        var redacted = finding with
        {
            Summary = Secrets.Redact(finding.Summary),
            Details = [.. finding.Details.Select(Secrets.Redact)],
        };
        _findings.Add((kind, redacted));
    }

    public void AddBlocker(string rule, string summary, string? remedy = null) =>
        Add(FindingKind.Blocker, new Finding(Severity.Failure, rule, summary) { Remedy = remedy });

    public void AddWarning(FindingKind kind, string rule, string summary, string? remedy = null) =>
        Add(kind, new Finding(Severity.Warning, rule, summary) { Remedy = remedy });

    /// <summary>Reports what a suggested line would warn of, such as exporter settings without effect.</summary>
    public void AddWarningsOfLine(string name, IReadOnlyList<string> warnings)
    {
        if (warnings.Count == 0)
            return;

        var finding = new Finding(Severity.Warning, "start-warning", $"with {name}, the start will log warnings");
        Add(FindingKind.Change, finding with { Details = warnings });
    }

    /// <summary>Removes a suggested line with which the node would not start, and reports why.</summary>
    public void WithdrawLine(string name, string error)
    {
        LinesToAdd.Remove(name);
        Add(
            FindingKind.Loss,
            new Finding(Severity.Warning, "line-refused", $"{name} is not suggested, because a start would refuse it")
            {
                Cause = error,
            }
        );
    }
}
