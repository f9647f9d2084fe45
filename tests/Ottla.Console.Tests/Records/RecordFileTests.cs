using System.IO.Pipelines;
using System.Text;
using System.Text.Json;
using Ottla.Client.Consuming;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using Ottla.RecordSets.Files;

namespace Ottla.Console.Tests.Records;

public sealed class RecordFileTests
{
    private const string Columns = "\uFEFFpartition,offset,timestamp,key,value,timestamp_iso,headers\r\n";

    /// <summary>
    /// Longer than one write, with two-byte characters and quotes throughout, so that some fall on the chunk
    /// boundaries.
    /// </summary>
    private static readonly string _long = string.Concat(Enumerable.Repeat("ä\"x", 50_000));

    [Theory]
    [InlineData("")]
    [InlineData("<b>\u0007\u2028\"\\")]
    [InlineData(null)]
    public async Task A_value_round_trips_through_json(string? value)
    {
        value ??= _long;
        var line = await Write(
            isCsv: false,
            new ConsumedRecord("topic", 1, new Offset(2))
            {
                Key = new byte[] { 0xff, 0 },
                Value = Encoding.UTF8.GetBytes(value),
                Headers = [new RecordHeader("h", null)],
            }
        );
        Assert.Equal('\n', line[^1]);
        Assert.Equal(1, line.Count(letter => letter == '\n'));
        using var parsed = JsonDocument.Parse(line);
        Assert.Equal(value, parsed.RootElement.GetProperty("value").GetString());
        Assert.Equal("ff00", parsed.RootElement.GetProperty("key").GetProperty("hex").GetString());
        Assert.Equal(JsonValueKind.Null, parsed.RootElement.GetProperty("headers")[0].GetProperty("value").ValueKind);
    }

    [Fact]
    public async Task Csv_doubles_quotes_and_distinguishes_null_from_empty()
    {
        var rows = await Write(
            isCsv: true,
            new ConsumedRecord("topic", 1, new Offset(2)) { Value = Encoding.UTF8.GetBytes(_long) },
            new ConsumedRecord("topic", 1, new Offset(3)) { Key = ""u8.ToArray() }
        );
        var quoted = _long.Replace("\"", "\"\"", StringComparison.Ordinal);
        Assert.Equal(
            $"{Columns}1,2,0,,\"{quoted}\",1970-01-01T00:00:00.000Z,\r\n1,3,0,\"\",,1970-01-01T00:00:00.000Z,\r\n",
            rows
        );
    }

    [Theory]
    [InlineData("=1+1")]
    [InlineData("+1")]
    [InlineData("-1")]
    [InlineData("@SUM(A1)")]
    [InlineData("\t=1")]
    [InlineData("\r=1")]
    [InlineData(" =1")]
    public async Task A_formula_stays_text_in_csv_and_exact_in_json(string text)
    {
        var record = new ConsumedRecord("topic", 1, new Offset(2))
        {
            Key = Encoding.UTF8.GetBytes(text),
            Value = Encoding.UTF8.GetBytes(text),
        };
        Assert.Contains($",\"'{text}\",\"'{text}\",", await Write(isCsv: true, record), StringComparison.Ordinal);
        using var json = JsonDocument.Parse(await Write(isCsv: false, record));
        Assert.Equal(text, json.RootElement.GetProperty("value").GetString());
    }

    [Theory]
    [InlineData(1_769_860_800_025, "1769860800025,,,2026-01-31T12:00:00.025Z")]
    [InlineData(-1, ",,,")]
    [InlineData(long.MaxValue, "9223372036854775807,,,")]
    public async Task Csv_has_iso_timestamps_and_headers(long timestamp, string cells)
    {
        var record = new ConsumedRecord("topic", 1, new Offset(2))
        {
            TimestampMs = timestamp,
            Headers = [new RecordHeader("=a", "b"u8.ToArray())],
        };
        const string headers = "\"[{\"\"key\"\":\"\"=a\"\",\"\"value\"\":\"\"b\"\"}]\"";
        Assert.Equal($"{Columns}1,2,{cells},{headers}\r\n", await Write(isCsv: true, record));
    }

    private static async Task<string> Write(bool isCsv, params ConsumedRecord[] records)
    {
        var file = new MemoryStream();
        var pipe = PipeWriter.Create(file);
        var writer = new RecordExportWriter(pipe, isCsv, TestContext.Current.CancellationToken);
        foreach (var record in records)
            await writer.Write(record);
        await pipe.CompleteAsync();
        return Encoding.UTF8.GetString(file.ToArray());
    }
}
