using System.Globalization;
using System.Net;
using System.Text;

namespace Ottla.Cli.Tools.Bench;

/// <summary>
/// One HTML file with a table and plots of up to <see cref="RunsMax"/> runs. It has no scripts and loads nothing.
/// </summary>
internal static class HtmlReport
{
    public const int RunsMax = 6;

    private const int Width = 720,
        Height = 320,
        MarginLeft = 64,
        MarginRight = 28,
        MarginTop = 12,
        MarginBottom = 44;

    /// <summary>Okabe and Ito's palette, which people with colour blindness can tell apart.</summary>
    private static readonly string[] _colours = ["#0072b2", "#d55e00", "#009e73", "#cc79a7", "#e69f00", "#56b4e9"];

    private static readonly string[] _dashes = ["none", "7 3", "2 3", "9 3 2 3", "12 4", "4 4"];

    public static string Render(IReadOnlyList<BenchResult> runs)
    {
        var html = new StringBuilder(
            """
            <!doctype html>
            <html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width"><title>Benchmark report</title>
            <style>
            :root { color-scheme: light dark } body { font: 15px system-ui, sans-serif; max-width: 760px; margin: 2em auto; padding: 0 1em }
            table { border-collapse: collapse; width: 100% } th, td { padding: .3em .6em; text-align: right; border-bottom: 1px solid #8884 }
            th:first-child { text-align: left } ul { list-style: none; padding: 0 } text { fill: currentColor; font-size: 12px } .grid { stroke: #8884 }
            </style>
            <h1>Benchmark report</h1>
            <ul>

            """
        );
        foreach (var (index, run) in runs.Index())
        {
            html.Append(
                    CultureInfo.InvariantCulture,
                    $"<li><svg width=\"36\" height=\"10\" aria-hidden=\"true\"><path d=\"M0 5H36\" {StrokeAttributes(index)}/></svg> "
                )
                .Append(
                    CultureInfo.InvariantCulture,
                    $"<b>{WebUtility.HtmlEncode(run.Label)}</b>: {run.RecordsPerSecond:N0} records/s, {run.Failed:N0} failed"
                )
                .Append(CultureInfo.InvariantCulture, $"<br><small>{WebUtility.HtmlEncode(run.Workload)}</small>\n");
        }

        html.Append("</ul>\n");
        AddSection(html, "Publish latency", runs, static run => run.Publish);
        AddSection(html, "End-to-end latency", runs, static run => run.EndToEnd);
        return html.Append("</html>\n").ToString();
    }

    private static string StrokeAttributes(int run) =>
        $"fill=\"none\" stroke=\"{_colours[run]}\" stroke-width=\"2\" stroke-dasharray=\"{_dashes[run]}\"";

    private static void AddSection(
        StringBuilder html,
        string title,
        IReadOnlyList<BenchResult> runs,
        Func<BenchResult, LatencyResult> latencyOf
    )
    {
        List<LatencyResult> latencies = [.. runs.Select(latencyOf)];
        if (latencies.TrueForAll(static latency => latency.Records == 0))
            return;
        AddTable(html, title, runs, latencies);
        AddPercentilePlot(html, title, latencies);
        AddTimePlot(html, title, latencies);
    }

    private static void AddTable(
        StringBuilder html,
        string title,
        IReadOnlyList<BenchResult> runs,
        List<LatencyResult> latencies
    )
    {
        html.Append(CultureInfo.InvariantCulture, $"<h2>{title}</h2>\n<table><tr><th>ms<th>mean");
        foreach (var percent in LatencyResult.MainPercents)
            html.Append("<th>").Append(LatencyResult.NameOf(percent));
        foreach (var (run, latency) in runs.Zip(latencies).Where(static pair => pair.Second.Records > 0))
        {
            html.Append(
                CultureInfo.InvariantCulture,
                $"\n<tr><th>{WebUtility.HtmlEncode(run.Label)}<td>{latency.Mean:N2}"
            );
            foreach (var percent in LatencyResult.MainPercents)
                html.Append(CultureInfo.InvariantCulture, $"<td>{latency.At(percent):N2}");
        }

        html.Append("\n</table>\n");
    }

    private static void AddPercentilePlot(StringBuilder html, string title, List<LatencyResult> latencies)
    {
        // The horizontal axis counts nines: 90 is at 1, 99 at 2. The 100th percentile would be at infinity and is left
        // out.
        double[] tickPercents = [0, 90, 99, 99.9, 99.99, 99.999];
        var percentileTicks = tickPercents.Select(percent => (Nines(percent), FormatNumber(percent))).ToList();
        var percentileLines = latencies.ConvertAll(PercentilePoints);
        AddPlot(html, $"{title} by percentile", "percentile", percentileTicks, percentileLines);
    }

    private static void AddTimePlot(StringBuilder html, string title, List<LatencyResult> latencies)
    {
        const int Intervals = 5;
        var longestRunSeconds = latencies.Max(static latency => latency.P99BySecond.Count);
        var secondsPerTick = Math.Max(1, (int)Math.Ceiling((double)longestRunSeconds / Intervals));
        var timeTicks = Enumerable
            .Range(0, Intervals + 1)
            .Select(tick => ((double)tick * secondsPerTick, FormatNumber(tick * secondsPerTick)))
            .ToList();
        var timeLines = latencies.ConvertAll(P99Points);
        AddPlot(html, $"{title}: p99 of each second", "seconds", timeTicks, timeLines);
    }

    private static double Nines(double percent) => -Math.Log10(1 - percent / 100);

    private static List<(double X, double Ms)> PercentilePoints(LatencyResult latency) =>
        LatencyResult.Percents.SkipLast(1).Select(percent => (Nines(percent), latency.At(percent))).ToList();

    private static List<(double X, double Ms)> P99Points(LatencyResult latency) =>
        latency.P99BySecond.Select(static (ms, second) => (second + 1.0, ms)).ToList();

    /// <summary>The vertical axis is logarithmic. Points without a value are left out.</summary>
    private static void AddPlot(
        StringBuilder html,
        string title,
        string unit,
        List<(double X, string Text)> ticks,
        List<List<(double X, double Ms)>> lines
    )
    {
        var scale = PlotScale.Fit(lines, xMax: ticks[^1].X);
        html.Append(
            CultureInfo.InvariantCulture,
            $"<h3>{title}</h3>\n<svg viewBox=\"0 0 {Width} {Height}\" role=\"img\" aria-label=\"{title}\">\n"
        );
        AddLatencyAxis(html, scale);
        AddHorizontalAxis(html, ticks, scale);
        AddLines(html, lines, scale);
        html.Append(
            CultureInfo.InvariantCulture,
            $"<text x=\"{(MarginLeft + Width - MarginRight) / 2}\" y=\"{Height - 6}\" text-anchor=\"middle\">{unit}</text>\n</svg>\n"
        );
    }

    /// <summary>Draws a horizontal grid line and its label for each power of ten.</summary>
    private static void AddLatencyAxis(StringBuilder html, PlotScale scale)
    {
        for (var power = scale.LowestPower; power <= scale.HighestPower; power++)
        {
            var ms = Math.Pow(10, power);
            var pixelY = scale.ToPixelY(ms);
            html.Append(
                CultureInfo.InvariantCulture,
                $"<path class=\"grid\" d=\"M{MarginLeft} {pixelY:F1}H{Width - MarginRight}\"/>"
            );
            html.Append(
                CultureInfo.InvariantCulture,
                $"<text x=\"{MarginLeft - 6}\" y=\"{pixelY + 4:F1}\" text-anchor=\"end\">{FormatNumber(ms)} ms</text>\n"
            );
        }
    }

    /// <summary>Draws a vertical grid line and its label for each tick.</summary>
    private static void AddHorizontalAxis(StringBuilder html, List<(double X, string Text)> ticks, PlotScale scale)
    {
        foreach (var (x, text) in ticks)
        {
            var pixelX = scale.ToPixelX(x);
            html.Append(
                CultureInfo.InvariantCulture,
                $"<path class=\"grid\" d=\"M{pixelX:F1} {MarginTop}V{Height - MarginBottom}\"/>"
            );
            html.Append(
                CultureInfo.InvariantCulture,
                $"<text x=\"{pixelX:F1}\" y=\"{Height - MarginBottom + 18}\" text-anchor=\"middle\">{text}</text>\n"
            );
        }
    }

    /// <summary>Draws one line for each run.</summary>
    private static void AddLines(StringBuilder html, List<List<(double X, double Ms)>> lines, PlotScale scale)
    {
        foreach (var (index, line) in lines.Index())
        {
            var points = line.Where(static point => point.Ms > 0)
                .Select(point =>
                    FormattableString.Invariant($"{scale.ToPixelX(point.X):F1},{scale.ToPixelY(point.Ms):F1}")
                );
            html.Append(
                CultureInfo.InvariantCulture,
                $"<polyline points=\"{string.Join(' ', points)}\" {StrokeAttributes(index)}/>\n"
            );
        }
    }

    private static string FormatNumber(double number) => number.ToString("0.###", CultureInfo.InvariantCulture);

    /// <summary>
    /// Converts the points of a plot to pixels. The horizontal axis runs from 0 to XMax, and the vertical axis from
    /// 10^LowestPower to 10^HighestPower milliseconds.
    /// </summary>
    private sealed record PlotScale(double XMax, int LowestPower, int HighestPower)
    {
        /// <summary>Chooses the powers of ten that enclose all latencies.</summary>
        public static PlotScale Fit(List<List<(double X, double Ms)>> lines, double xMax)
        {
            var values = lines
                .SelectMany(static line => line)
                .Select(static point => point.Ms)
                .Where(static ms => ms > 0)
                .DefaultIfEmpty(1)
                .ToList();
            var lowestPower = (int)Math.Floor(Math.Log10(values.Min()));
            var highestPower = Math.Max(lowestPower + 1, (int)Math.Ceiling(Math.Log10(values.Max())));
            return new PlotScale(xMax, lowestPower, highestPower);
        }

        public double ToPixelX(double x) => MarginLeft + x / XMax * (Width - MarginLeft - MarginRight);

        public double ToPixelY(double ms)
        {
            var fractionOfHeight = (Math.Log10(ms) - LowestPower) / (HighestPower - LowestPower);
            return Height - MarginBottom - fractionOfHeight * (Height - MarginTop - MarginBottom);
        }
    }
}
