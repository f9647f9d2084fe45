using Microsoft.Extensions.Logging;
using Ottla.Configuration.Definitions;
using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Rules;

namespace Ottla.PeriodicChecks;

/// <summary>Logs the findings of the periodic diagnosis when they begin and when they end. Not thread-safe.</summary>
internal sealed partial class FindingLog(ILogger log)
{
    /// <summary>One outage can affect thousands of groups.</summary>
    private const int LinesPerRunMax = 100;

    private const int TextCharsMax = 1_500;
    private const string ConnectorRule = "connector-failed";

    private readonly FindingTracker _tracker = new();

    public void Update(IReadOnlyList<Finding> findings)
    {
        var isComplete = !findings.Any(PreventsChecks);
        var isConnectDown = findings.Any(finding => finding.Rule == "connect-unreachable");
        var (begun, ended) = _tracker.Update(findings, wasChecked: finding =>
            isComplete && !(isConnectDown && finding.Rule is ConnectorRule or "connector-idle")
        );
        foreach (var finding in begun.Take(LinesPerRunMax))
        {
            var level = finding.Harm == Harm.Advice ? LogLevel.Information : LogLevel.Warning;
            var harm = finding.Harm.ToString().ToLowerInvariant();
            var text = Printable.Of(Describe(finding), TextCharsMax);
            LogBegun(log, level, finding.Rule, harm, text);
        }

        foreach (var finding in ended.Take(LinesPerRunMax))
        {
            var text = Printable.Of(finding.Summary, TextCharsMax);
            LogEnded(log, finding.Rule, text);
        }

        if (begun.Count > LinesPerRunMax || ended.Count > LinesPerRunMax)
            LogTotals(log, begun.Count, ended.Count);
    }

    /// <summary>A connector's exception can quote a record, which does not belong in a broker's log.</summary>
    private static string Describe(Finding finding) =>
        finding.Rule == ConnectorRule
            ? finding.Summary
            : Phrases.Join([$"{finding.Summary}.", finding.Cause, .. finding.Details])!;

    private static bool PreventsChecks(Finding finding) =>
        finding
            is {
                Severity: Severity.Failure,
                Rule: AllRules.SkippedChecksRule or QuorumRules.OutageRule or "bootstrap" or "no-metadata"
            };

    [LoggerMessage(EventId = 52, Message = "Finding {Rule} ({Harm}) has begun: {Text}")]
    private static partial void LogBegun(ILogger logger, LogLevel level, string rule, string harm, string text);

    [LoggerMessage(
        EventId = 53,
        Level = LogLevel.Information,
        Message = "Finding {Rule} has ended or been silenced: {Text}"
    )]
    private static partial void LogEnded(ILogger logger, string rule, string text);

    [LoggerMessage(
        EventId = 54,
        Level = LogLevel.Information,
        Message = "In all, {Begun} findings have begun and {Ended} have ended. ottla doctor lists the current ones"
    )]
    private static partial void LogTotals(ILogger logger, int begun, int ended);
}
