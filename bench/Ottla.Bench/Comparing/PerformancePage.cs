namespace Ottla.Bench.Comparing;

/// <summary>Rewrites the generated table of docs/performance.md, below the current directory.</summary>
internal static class PerformancePage
{
    public const string PagePath = "docs/performance.md";
    public const string ChartPath = "docs/images/performance.svg";

    public static long MemoryBytes => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    public static string Machine =>
        $"{Environment.ProcessorCount} cores, {Math.Ceiling(MemoryBytes / (double)(1 << 30))} GiB of memory "
        + $"and Linux {Environment.OSVersion.Version.ToString(2)}";

    /// <summary>Puts the lines between the page's two comments.</summary>
    public static void ReplaceComparison(IReadOnlyList<string> lines)
    {
        var page = File.ReadAllLines(PagePath);
        var first = Array.IndexOf(page, "<!-- comparison -->");
        var last = Array.IndexOf(page, "<!-- end of comparison -->");
        if (first < 0 || last < first)
            throw new InvalidOperationException($"{PagePath} has no section for the comparison.");
        File.WriteAllLines(PagePath, [.. page[..(first + 1)], "", .. lines, "", .. page[last..]]);
    }
}
