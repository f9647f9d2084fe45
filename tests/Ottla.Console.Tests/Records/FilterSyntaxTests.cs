using System.Text;
using Ottla.Client.Consuming;
using Ottla.Console.Http;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using Ottla.RecordSets;
using Ottla.RecordSets.Filters;

namespace Ottla.Console.Tests.Records;

public sealed class FilterSyntaxTests
{
    private static readonly ConsumedRecord _record = new("weather", 3, new Offset(100))
    {
        TimestampMs = 1_769_860_800_000,
        Key = "lyon"u8.ToArray(),
        Value = Encoding.UTF8.GetBytes(
            """
            {"city":"New York","state":"OR","note":"it's this or that","first name":"Ann","a.b":1,"days":[-2,15],"call":"f(x)","empty":"",
             "ratio":"Infinity","uuid":"b00976ea-0000-4000-8000-00000000abcd",
             "id":9007199254740993,"nothing":null,"at":"2026-01-31T12:00:00.250Z","log":"level=error :)"}
            """
        ),
        Headers =
        [
            new RecordHeader("source", "x"u8.ToArray()),
            new RecordHeader("source", "y"u8.ToArray()),
            new RecordHeader("trace.id", "7"u8.ToArray()),
        ],
    };

    [Theory]
    [InlineData("value.ratio > 1", true)]
    [InlineData("value.uuid = B00976EA-0000-4000-8000-00000000ABCD", true)]
    [InlineData("key = paris or key = lyon", true)]
    [InlineData("key = paris OR key = rome", false)]
    [InlineData("key==paris||key==lyon", true)]
    [InlineData("key = lyon && offset = 100", true)]
    [InlineData("key = lyon AND offset = 1", false)]
    [InlineData("key = lyon or key = a and key = b", true)]
    [InlineData("(key = lyon or key = a) and key = b", false)]
    [InlineData("NOT key = lyon", false)]
    [InlineData("not(key = a)and(key = lyon)", true)]
    [InlineData("!(key = lyon)", false)]
    [InlineData("!key = a", true)]
    [InlineData("not not key = lyon", true)]
    [InlineData("KEY = lyon", true)]
    [InlineData("key <> lyon", false)]
    [InlineData("key = lyon\nand\toffset = 100", true)]
    [InlineData("value.city = 'New York'", true)]
    [InlineData("value.city = New York and key = lyon", true)]
    [InlineData("value.note = 'it\\'s this or that'", true)]
    [InlineData("value.note ~ it's", true)]
    [InlineData("value.note contains THIS", true)]
    [InlineData("value.note !~ this", false)]
    [InlineData("value.state = OR", true)]
    [InlineData("value.state = OR and key = lyon", true)]
    [InlineData("value.first name = Ann", true)]
    [InlineData("value['a.b'] = 1", true)]
    [InlineData("value.days[1] = 15", true)]
    [InlineData("value.days[0] < -1.5e0", true)]
    [InlineData("value.call = f(x)", true)]
    [InlineData("(value.call = f(x))", true)]
    [InlineData("value.empty = ''", true)]
    [InlineData("value.id = 9007199254740993", true)]
    [InlineData("value.id = 9007199254740992", false)]
    [InlineData("value.id > 9007199254740992", true)]
    [InlineData("value.days.1 = 15.00", true)]
    [InlineData("value.days.1 = '015'", false)]
    [InlineData("value.city > 5", false)]
    [InlineData("value.nothing > 5", false)]
    [InlineData("value.nothing = null", true)]
    [InlineData("value.missing = null", true)]
    [InlineData("key != null", true)]
    [InlineData("headers.source = x", true)]
    [InlineData("headers.source = y", true)]
    [InlineData("headers.source != y", false)]
    [InlineData("header.source = z", false)]
    [InlineData("headers.trace.id = 7", true)]
    [InlineData("headers['trace.id'] > 6", true)]
    [InlineData("headers.missing = null", true)]
    [InlineData("headers.source != null", true)]
    [InlineData("timestamp > 2026-01-31T11:59:59Z", true)]
    [InlineData("timestamp = 2026-01-31T13:00:00+01:00", true)]
    [InlineData("time = 1769860800000", true)]
    [InlineData("timestamp < '2026-01-31'", false)]
    [InlineData("value.at = 2026-01-31T12:00:00.25Z", true)]
    [InlineData("value.at = 1769860800250", true)]
    [InlineData("offset ~ 10", true)]
    [InlineData("New York", true)]
    [InlineData("York and lyon", true)]
    [InlineData("Rome or York", true)]
    [InlineData("not York", false)]
    [InlineData("'this or that'", true)]
    [InlineData("\"city\":\"New York\"", true)]
    [InlineData("{\"city\"", true)]
    [InlineData("level=error", true)]
    [InlineData("f(x)", true)]
    [InlineData(":)", true)]
    [InlineData("!important", false)]
    [InlineData("value.serializer", false)]
    [InlineData("key is missing", false)]
    [InlineData("order", false)]
    [InlineData("value.city and headers.source", true)]
    [InlineData("not value.nothing", true)]
    [InlineData("timestamp = 2026-01-31 12:00:00.000 UTC", true)]
    [InlineData("timestamp = 2026-01-31 13:00:00.000 +01:00", true)]
    [InlineData("list contains x", false)]
    public void A_valid_filter_selects_the_record_or_not(string filter, bool matches) =>
        Assert.Equal(matches, RecordFilter.Parse(filter).Matches(_record));

    [Theory]
    [InlineData("value.celsius >", 16)]
    [InlineData("key =", 6)]
    [InlineData("key = a &", 9)]
    [InlineData("key = and offset = 1", 7)]
    [InlineData("key = a or", 11)]
    [InlineData("or key = a", 1)]
    [InlineData("key = a and and key = b", 13)]
    [InlineData("not", 4)]
    [InlineData("(key = a", 1)]
    [InlineData("key = a)", 8)]
    [InlineData("()", 2)]
    [InlineData("key = 'a", 7)]
    [InlineData("key = 'a' b", 11)]
    [InlineData("key = a key = b", 9)]
    [InlineData("key = a & key = b", 11)]
    [InlineData("key = a | key = b", 11)]
    [InlineData("key === a", 5)]
    [InlineData("offset => 1", 8)]
    [InlineData("= a", 1)]
    [InlineData("city = Paris", 1)]
    [InlineData("vaule.city = Paris", 1)]
    [InlineData("headers = x", 9)]
    [InlineData("value..a = 1", 10)]
    [InlineData("value.city Paris", 12)]
    [InlineData("value.city like P", 12)]
    [InlineData("key in (a, b)", 5)]
    [InlineData("timestamp between 2026-01-01 and 2026-02-01", 11)]
    [InlineData("timestamp not between 2026-01-01 and 2026-02-01", 11)]
    [InlineData("value.a[0 = 1", 8)]
    [InlineData("offset > abc", 10)]
    [InlineData("timestamp > yesterday", 13)]
    [InlineData("offset.a = 1", 1)]
    [InlineData("value.celsius > 20,5", 17)]
    [InlineData("value.city = “Paris”", 14)]
    public void An_invalid_filter_is_rejected_with_its_position(string filter, int position)
    {
        var error = Assert.Throws<RecordSetException>(() => RecordFilter.Parse(filter));
        Assert.Equal(400, Api.ToHttpError(error)?.Status);
        Assert.StartsWith($"Invalid filter at position {position}:", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("(")]
    [InlineData("not ")]
    public void Nesting_is_bounded(string prefix)
    {
        var error = Assert.Throws<RecordSetException>(() =>
            RecordFilter.Parse(string.Concat(Enumerable.Repeat(prefix, 400)) + "a")
        );
        Assert.Contains("32 levels", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Any_input_is_either_a_filter_or_rejected()
    {
        string[] parts =
        [
            "key",
            "value",
            "headers",
            "time",
            ".",
            "a",
            "1",
            " ",
            " ",
            "(",
            ")",
            "[",
            "]",
            "'",
            "\"",
            "\\",
            "=",
            "!",
            "<",
            "~",
            "or",
            "and",
            "not",
            "&&",
            "in",
            "contains",
        ];
        var random = new Random(1);
        for (var round = 0; round < 20_000; round++)
        {
            var filter = string.Concat(random.GetItems(parts, random.Next(1, 9)));
            var error = Xunit.Record.Exception(() => RecordFilter.Parse(filter).Matches(_record));
            Assert.True(error is null or RecordSetException, $"{filter}: {error}");
        }
    }
}
