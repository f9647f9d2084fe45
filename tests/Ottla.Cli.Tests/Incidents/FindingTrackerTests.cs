using Ottla.Diagnosis.Findings;

namespace Ottla.Cli.Tests.Incidents;

public sealed class FindingTrackerTests
{
    private readonly FindingTracker _tracker = new();

    [Fact]
    public void A_finding_begins_again_only_if_its_harm_changes()
    {
        Assert.Equal(["+a 1"], Update(Stuck("a", 1).AsAdviceUnless(false)));
        Assert.Empty(Update(Stuck("a", 2).AsAdviceUnless(false)));
        Assert.Equal(["+a 6"], Update(Stuck("a", 6)));
        Assert.Equal(["-a 6"], Update());
        Assert.Empty(Update());
    }

    [Fact]
    public void Merged_findings_begin_and_end_separately()
    {
        Assert.Equal(["+a 1", "+b 1"], Update(Stuck("a", 1), Stuck("b", 1)));
        Assert.Equal(["-a 1"], Update(Stuck("b", 2)));
    }

    [Fact]
    public void A_failed_run_ends_nothing()
    {
        Update(Stuck("a", 1));
        Assert.Empty(_tracker.Update([], wasChecked: _ => false).Ended);
        Assert.Empty(Update(Stuck("a", 3)));
    }

    private static Finding Stuck(string group, int minutes) =>
        new(Severity.Warning, "group-stuck", $"{group} {minutes}")
        {
            Subjects = [Subject.Group(group)],
            CauseKey = "same",
        };

    private List<string> Update(params Finding[] findings)
    {
        var (begun, ended) = _tracker.Update(FindingList.MergeByCause(findings), wasChecked: _ => true);
        return [.. begun.Select(finding => $"+{finding.Summary}"), .. ended.Select(finding => $"-{finding.Summary}")];
    }
}
