using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using Ottla.Cli.Options;
using Ottla.Cli.Terminal;
using Ottla.Client.Consuming;
using Ottla.Runtime.Text;

namespace Ottla.Cli.Tools.RecordSets;

/// <summary>Prints the matches of `ottla records find`, for people or as one JSON object each.</summary>
internal sealed class MatchPrinter(CliContext context)
{
    /// <summary>People get the start of a large field. JSON output and exports have all of it.</summary>
    private const int PreviewBytesMax = 1_000;

    private static readonly JsonWriterOptions _jsonOptions = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    public void Print(ConsumedRecord record, TransactionOutcome outcome, IEnumerable<GroupOutcome> groups)
    {
        if (context.Format == OutputFormat.Json)
            PrintJson(record, outcome, groups);
        else
            PrintText(record, outcome, groups);
        if (context.IsTerminal)
            context.Flush();
    }

    private static string? Describe(TransactionOutcome outcome) =>
        outcome switch
        {
            TransactionOutcome.Aborted => "aborted, so read_committed consumers never get it",
            TransactionOutcome.Open => "still open, so read_committed consumers cannot get it yet",
            TransactionOutcome.HeldBack =>
                "an earlier one is open, so read_committed consumers cannot get this record yet",
            _ => null,
        };

    private static string Describe(GroupPosition position, GroupVerdict verdict, long? jumpedAtMs)
    {
        var offset = $"{(position.IsShareGroup ? "start" : "committed")} offset {position.Offset}";
        return verdict switch
        {
            GroupVerdict.OffsetUnknown => "its offset cannot be read",
            GroupVerdict.NoOffset => "it has no offset in this partition",
            GroupVerdict.Ahead when position.IsShareGroup =>
                $"the record is not behind its {offset}, so it may still be delivered",
            GroupVerdict.Ahead => $"the record is still ahead of it ({offset})",
            GroupVerdict.MayHaveSkipped =>
                $"the record may have been skipped by a first commit or a jump at {TypedTime.Format(jumpedAtMs!.Value)} ({offset})",
            GroupVerdict.NoSkipRecorded => $"it is past the record ({offset}), and no skip is recorded",
            _ => $"it is past the record ({offset}); whether it skipped the record is unknown",
        };
    }

    private static string Preview(ReadOnlyMemory<byte>? field)
    {
        if (field is not { } bytes)
            return "null";
        var start = bytes.Span[..Math.Min(bytes.Length, PreviewBytesMax)];
        var text = IsText(bytes.Span)
            ? UnsafeText.Escape(Encoding.UTF8.GetString(start))
            : $"0x{Convert.ToHexStringLower(start)}";
        return start.Length == bytes.Length ? text : $"{text}... ({Amounts.Size(bytes.Length)})";
    }

    private static bool IsText(ReadOnlySpan<byte> bytes) => Utf8.IsValid(bytes) && !bytes.Contains((byte)0);

    private static ReadOnlyMemory<byte>? ToMemory(byte[]? bytes) => bytes is null ? (ReadOnlyMemory<byte>?)null : bytes;

    private static void WriteField(Utf8JsonWriter json, string name, ReadOnlyMemory<byte>? field)
    {
        if (field is not { } bytes)
        {
            json.WriteNull(name);
        }
        else if (Utf8.IsValid(bytes.Span))
        {
            json.WriteString(name, bytes.Span);
        }
        else
        {
            json.WriteStartObject(name);
            json.WriteString("hex", Convert.ToHexStringLower(bytes.Span));
            json.WriteEndObject();
        }
    }

    private static string JsonName(string enumName) => JsonNamingPolicy.KebabCaseLower.ConvertName(enumName);

    private void PrintText(ConsumedRecord record, TransactionOutcome outcome, IEnumerable<GroupOutcome> groups)
    {
        var output = context.Out;
        output.WriteHeading(
            $"{record.Topic}-{record.Partition}, offset {record.Offset}, {TypedTime.Format(record.TimestampMs)}"
        );
        output.WriteLine($"  key: {Preview(record.Key)}");
        output.WriteLine($"  value: {Preview(record.Value)}");
        foreach (var header in record.Headers)
            output.WriteLine($"  header {UnsafeText.Escape(header.Key)}: {Preview(ToMemory(header.Value))}");
        if (Describe(outcome) is { } transaction)
            output.WriteLine($"  transaction: {transaction}");
        foreach (var (position, verdict, jumpedAtMs) in groups)
            output.WriteLine($"  group {UnsafeText.Escape(position.Group)}: {Describe(position, verdict, jumpedAtMs)}");
    }

    private void PrintJson(ConsumedRecord record, TransactionOutcome outcome, IEnumerable<GroupOutcome> groups)
    {
        var line = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(line, _jsonOptions))
        {
            json.WriteStartObject();
            json.WriteString("topic", record.Topic);
            json.WriteNumber("partition", record.Partition);
            json.WriteNumber("offset", record.Offset.Value);
            json.WriteNumber("timestamp", record.TimestampMs);
            json.WriteString("transaction", JsonName(outcome.ToString()));
            WriteField(json, "key", record.Key);
            WriteField(json, "value", record.Value);
            json.WriteStartArray("headers");
            foreach (var header in record.Headers)
            {
                json.WriteStartObject();
                json.WriteString("key", header.Key);
                WriteField(json, "value", ToMemory(header.Value));
                json.WriteEndObject();
            }

            json.WriteEndArray();
            WriteGroups(json, groups);
            json.WriteEndObject();
        }

        context.Out.WriteLine(Encoding.UTF8.GetString(line.WrittenSpan));
    }

    private static void WriteGroups(Utf8JsonWriter json, IEnumerable<GroupOutcome> groups)
    {
        json.WriteStartArray("groups");
        foreach (var (position, verdict, jumpedAtMs) in groups)
        {
            json.WriteStartObject();
            json.WriteString("group", position.Group);
            if (position.Offset is { } offset)
                json.WriteNumber("offset", offset.Value);
            json.WriteString("verdict", JsonName(verdict.ToString()));
            if (jumpedAtMs is { } timeMs)
                json.WriteNumber("jumpedAt", timeMs);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }
}
