using System.Text.Json;
using Ottla.Cli.Options;
using Ottla.Protocol.Wire;

namespace Ottla.Cli.Tools.Bench;

/// <summary>One kind of latency in a run, in milliseconds.</summary>
/// <param name="Records">How many were measured.</param>
/// <param name="Mean">Their mean.</param>
/// <param name="Percentiles">The value at each of <see cref="Percents"/>.</param>
/// <param name="P99BySecond">The 99th percentile of the records that arrived in each second; 0 if none did.</param>
internal sealed record LatencyResult(
    long Records,
    double Mean,
    IReadOnlyList<double> Percentiles,
    IReadOnlyList<double> P99BySecond
)
{
    public static IReadOnlyList<double> Percents { get; } =
    [0, 25, 50, 75, 90, 95, 98, 99, 99.5, 99.8, 99.9, 99.95, 99.98, 99.99, 99.999, 100];

    /// <summary>The percentiles shown in tables.</summary>
    public static IReadOnlyList<double> MainPercents { get; } = [50, 95, 99, 99.9, 99.99, 100];

    public static string NameOf(double percent) =>
        percent switch
        {
            0 => "min",
            100 => "max",
            _ => FormattableString.Invariant($"p{percent}"),
        };

    /// <summary>The latency at a percentile, which must be one of <see cref="Percents"/>.</summary>
    public double At(double percent)
    {
        var index = Percents.TakeWhile(other => other != percent).Count();
        return Percentiles[index];
    }
}

/// <summary>
/// What a run of `ottla bench` measured after its warm-up, and its JSON form. Latencies count from the time at which a
/// record was due, which is its scheduled send time, even if it was sent later.
/// </summary>
/// <param name="Label">Its name in reports.</param>
/// <param name="Workload">A description of the load.</param>
/// <param name="RecordsPerSecond">Acknowledgements per second.</param>
/// <param name="Failed">Records that were refused, not acknowledged or not consumed.</param>
/// <param name="Publish">From when a record was due until its acknowledgement.</param>
/// <param name="EndToEnd">From when a record was due until a consumer had it.</param>
internal sealed record BenchResult(
    string Label,
    string Workload,
    double RecordsPerSecond,
    long Failed,
    LatencyResult Publish,
    LatencyResult EndToEnd
)
{
    /// <exception cref="InputFileException">The file is not a result.</exception>
    public static BenchResult Read(string path, CliContext context)
    {
        var root = JsonInput.Read(path, context);
        JsonInput.CheckVersion(root);
        return new(
            JsonInput.Text(root, "label"),
            JsonInput.Text(root, "workload"),
            Amount(root, "recordsPerSecond"),
            (long)Amount(root, "failed"),
            ReadLatency(JsonInput.Field(root, "publishMs")),
            ReadLatency(JsonInput.Field(root, "endToEndMs"))
        );
    }

    public string ToJson() =>
        JsonOutput.Text(json =>
        {
            json.WriteStartObject();
            json.WriteNumber("version", 1);
            json.WriteString("label", Label);
            json.WriteString("workload", Workload);
            json.WriteNumber("recordsPerSecond", Math.Round(RecordsPerSecond, 1));
            json.WriteNumber("failed", Failed);
            Write(json, "publishMs", Publish);
            Write(json, "endToEndMs", EndToEnd);
            json.WriteEndObject();
        });

    private static void Write(Utf8JsonWriter json, string name, LatencyResult latency)
    {
        json.WriteStartObject(name);
        json.WriteNumber("records", latency.Records);
        json.WriteNumber("mean", Math.Round(latency.Mean, 3));
        foreach (var percent in LatencyResult.Percents)
            json.WriteNumber(LatencyResult.NameOf(percent), latency.At(percent));
        json.WriteStartArray("p99BySecond");
        foreach (var value in latency.P99BySecond)
            json.WriteNumberValue(value);
        json.WriteEndArray();
        json.WriteEndObject();
    }

    private static LatencyResult ReadLatency(JsonItem item) =>
        new(
            (long)Amount(item, "records"),
            Amount(item, "mean"),
            [.. LatencyResult.Percents.Select(percent => Amount(item, LatencyResult.NameOf(percent)))],
            [.. JsonInput.List(item, "p99BySecond").Select(JsonInput.NonNegativeNumber)]
        );

    private static double Amount(JsonItem owner, string name) =>
        JsonInput.NonNegativeNumber(JsonInput.Field(owner, name));
}
