namespace Ottla.Cli.Formatters;

/// <summary>Computes the column widths of a table, shrinking them to fit the terminal.</summary>
internal static class ColumnWidths
{
    /// <summary>The minimum width of a truncated column, which is enough to distinguish clients.</summary>
    private const int TruncatedWidthMin = 12;

    /// <param name="longest">The longest value of each column, or its heading.</param>
    /// <param name="minWidths">The minimum widths that Apache Kafka's tools use.</param>
    /// <param name="separators">The total width of the column separators.</param>
    /// <param name="terminalWidth">The terminal width, or null if lines may have any length.</param>
    public static int[] Compute(int[] longest, int[] minWidths, int separators, int? terminalWidth)
    {
        var widths = longest.Zip(minWidths, Math.Max).ToArray();
        if (terminalWidth is not { } columns || widths.Sum() + separators <= columns)
            return widths;

        // The table is too wide. Drop the padding to the minimum widths, then shrink the widest column until it fits.
        widths = [.. longest];
        while (widths.Sum() + separators > columns)
        {
            var excess = widths.Sum() + separators - columns;
            var widest = Array.IndexOf(widths, widths.Max());
            if (widths[widest] <= TruncatedWidthMin)
                break;
            // Shrink only to the next smaller width, so that equally wide columns are truncated alike.
            var nextWidest = widths.Where(width => width < widths[widest]).DefaultIfEmpty(TruncatedWidthMin).Max();
            var narrowestAllowed = Math.Max(nextWidest, TruncatedWidthMin);
            widths[widest] = Math.Max(narrowestAllowed, widths[widest] - excess);
        }

        return widths;
    }

    public static string Truncate(string value, int width) =>
        value.Length <= width ? value : $"{value.AsSpan(0, width - 1)}…";
}
