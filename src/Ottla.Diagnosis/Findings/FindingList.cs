namespace Ottla.Diagnosis.Findings;

/// <summary>Arranges findings for their reader.</summary>
internal static class FindingList
{
    public static IEnumerable<Finding> OrderByHarm(IEnumerable<Finding> findings) =>
        findings.OrderByDescending(finding => finding.Harm).ThenByDescending(finding => finding.Severity);

    /// <summary>Makes one finding of those that have the same rule, harm and cause.</summary>
    public static IEnumerable<Finding> MergeByCause(IEnumerable<Finding> findings) =>
        from entry in findings.Index()
        let finding = entry.Item
        let ownNumber = finding.CauseKey is null ? entry.Index : -1
        group finding by (finding.Rule, finding.Harm, finding.CauseKey, ownNumber) into same
        select Merge([.. same]);

    private static Finding Merge(List<Finding> same)
    {
        if (same is [var only])
            return only;

        return same[0] with
        {
            Merged = same[1..],
            Subjects = [.. same.SelectMany(finding => finding.Subjects).Distinct()],
            Command = Commands.Join(same.Select(finding => finding.Command)),
        };
    }
}
