using System.Globalization;

namespace Ottla.Bench.Comparing;

internal enum Broker
{
    Kafka,
    Ottla,
}

/// <summary>One row of the table.</summary>
/// <param name="Label">Its short name in the chart; null if it is not shown there.</param>
internal sealed record Measurement(string Name, string Unit, string? Label = null);

/// <summary>The measurements of all rounds, as a Markdown table and as a chart.</summary>
internal sealed class Results
{
    private const int RowHeight = 44;
    private const int BarsLeft = 250;
    private const int BarWidthMax = 380;

    private readonly List<(Measurement What, Broker Broker, double Value)> _values = [];

    private IEnumerable<Measurement> Rows => _values.Select(value => value.What).Distinct();

    public static string Format(double value) =>
        value.ToString(
            value >= 20 ? "N0"
                : value >= 5 ? "F1"
                : "F2",
            CultureInfo.InvariantCulture
        );

    public static double Median(IEnumerable<double> values)
    {
        var sorted = values.Order().ToList();
        return (sorted[(sorted.Count - 1) / 2] + sorted[sorted.Count / 2]) / 2;
    }

    public void Add(Broker broker, Measurement what, double value)
    {
        _values.Add((what, broker, value));
        Console.WriteLine($"{broker}: {what.Name}: {Format(value)} {what.Unit}");
    }

    public IEnumerable<string> Table() =>
        [
            "| Measurement | Kafka | Ottla | Ratio | Range |",
            "|---|---|---|---|---|",
            .. from row in Rows
            let kafka = Of(row, Broker.Kafka)
            let ottla = Of(row, Broker.Ottla)
            select $"| {row.Name} ({row.Unit}) | {Format(kafka)} | {Format(ottla)} | {ottla / kafka:F2} | {Range(row)} |",
        ];

    public IEnumerable<string> Chart()
    {
        var rows = Rows.Where(row => row.Label is not null).ToList();
        var height = (rows.Count + 1) * RowHeight;
        return
        [
            $"""<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 780 {height}" font-family="sans-serif" font-size="14" fill="#222">""",
            """<rect width="100%" height="100%" rx="8" fill="#fff"/>""",
            """<text x="16" y="26" font-weight="bold">Default configs, so only Ottla waits for the disk. The client is librdkafka. Shorter is better.</text>""",
            .. rows.SelectMany((row, index) => Bars(row, (index + 1) * RowHeight)),
            "</svg>",
        ];
    }

    private IEnumerable<string> Bars(Measurement row, int top)
    {
        yield return $"""<text x="16" y="{top + 21}">{row.Label}</text>""";
        var largest = Math.Max(Of(row, Broker.Kafka), Of(row, Broker.Ottla));
        foreach (
            var (broker, y, color) in new[] { (Broker.Kafka, top, "#a3a9b3"), (Broker.Ottla, top + 17, "#0b7a75") }
        )
        {
            var value = Of(row, broker);
            var width = Math.Max(1, (int)(BarWidthMax * value / largest));
            yield return $"""<rect x="{BarsLeft}" y="{y}" width="{width}" height="15" fill="{color}"/>""";
            yield return $"""<text x="{BarsLeft + width + 6}" y="{y + 12}" font-size="12">{broker} {Format(value)} {row.Unit}</text>""";
        }
    }

    /// <summary>The lowest and the highest ratio of the two brokers within a round.</summary>
    private string Range(Measurement row)
    {
        var ratios = ValuesOf(row, Broker.Ottla)
            .Zip(ValuesOf(row, Broker.Kafka), (ottla, kafka) => ottla / kafka)
            .ToList();
        return $"{ratios.Min():F2} to {ratios.Max():F2}";
    }

    private double Of(Measurement row, Broker broker) => Median(ValuesOf(row, broker));

    private IEnumerable<double> ValuesOf(Measurement row, Broker broker) =>
        _values.Where(value => value.What == row && value.Broker == broker).Select(value => value.Value);
}
