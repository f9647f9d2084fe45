using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Rules;

namespace Ottla.Console.Clusters;

/// <summary>A resource that a finding concerns, such as a topic or a group. The page links to it.</summary>
internal sealed record SubjectLink(string Kind, string Name, int? Partition, long? Offset);

/// <summary>The short form of a finding in the overview's `problems`.</summary>
/// <param name="Topic">The affected topic, if there is only one.</param>
internal sealed record Problem(string Text, string Advice, string? Topic);

/// <summary>
/// A finding as the web console shows it. A finding is a warning or a failure that one of the cluster checks of `ottla
/// doctor` reports, and its rule is the name of that check.
/// </summary>
internal sealed record FindingRow(
    string Rule,
    bool IsFailure,
    string Summary,
    string? Effect,
    string? Cause,
    string? Remedy,
    string? Command,
    string[] Details,
    SubjectLink[] Subjects
)
{
    /// <summary>
    /// Limits the links of one finding, because an offline broker can affect every topic. The topic list still shows
    /// the state of the omitted topics.
    /// </summary>
    private const int SubjectsMax = 2_000;

    private const int MergedMax = 10;

    /// <summary>One of "loss", "stall", "risk" and "advice".</summary>
    public string? Harm { get; init; }

    public static FindingRow Of(Finding finding)
    {
        var subjects = finding
            .Subjects.Take(SubjectsMax)
            .Select(subject => new SubjectLink(
                subject.Kind.ToString().ToLowerInvariant(),
                subject.Name,
                subject.Partition,
                subject.Offset
            ));
        return new FindingRow(
            finding.Rule,
            finding.Severity == Severity.Failure,
            Headline(finding),
            finding.Effect,
            finding.Cause,
            finding.Remedy,
            finding.Command,
            [.. finding.BriefDetails(MergedMax)],
            [.. subjects]
        )
        {
            Harm = finding.Harm.ToString().ToLowerInvariant(),
        };
    }

    /// <summary>
    /// Past repairs, and checks for which the user lacks the rights, are shown apart from the problems.
    /// </summary>
    public static bool IsProblem(Finding finding)
    {
        if (finding.Severity == Severity.Failure)
            return true;

        var isShownSeparately = finding.Rule is BrokerRules.DamageHistoryRule or AllRules.SkippedChecksRule;
        return finding.Severity == Severity.Warning && !isShownSeparately;
    }

    /// <summary>Makes a sentence of the summary. A topic or a config at its start keeps its case.</summary>
    public static string Headline(Finding finding)
    {
        var firstWord = finding.Summary.Split(' ')[0].TrimEnd(',');
        var isName = !firstWord.All(char.IsLetter) || finding.Concerns(Subject.Topic(firstWord));
        return isName ? $"{finding.Summary.TrimEnd('.')}." : Phrases.Sentence(finding.Summary);
    }

    public Problem ToProblem()
    {
        var topics = Subjects
            .Where(subject => subject.Kind == "topic")
            .Select(subject => subject.Name)
            .Distinct()
            .ToList();
        return new Problem(
            Summary,
            Phrases.Join([Effect, Cause, .. Details, Remedy, Command]) ?? "",
            topics is [var only] ? only : null
        );
    }
}
