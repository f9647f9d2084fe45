using Ottla.RecordSets;
using Ottla.RecordSets.Decoding;

namespace Ottla.Console.Tests.Records;

public sealed class FieldFormatTests
{
    /// <summary>The serializers of Apache Kafka 4.3.1 wrote these bytes. It has none for a binary UUID.</summary>
    [Theory]
    [InlineData("long", "86421", "0000000000015195")]
    [InlineData("long", "9007199254740993", "0020000000000001")]
    [InlineData("long", "-9223372036854775808", "8000000000000000")]
    [InlineData("int", "-7", "fffffff9")]
    [InlineData("short", "-300", "fed4")]
    [InlineData("double", "0.30000000000000004", "3fd3333333333334")]
    [InlineData("double", "-0.0", "8000000000000000")]
    [InlineData("double", "3.0", "4008000000000000")]
    [InlineData("double", "NaN", "7ff8000000000000")]
    [InlineData("double", "-Infinity", "fff0000000000000")]
    [InlineData("double", "1E+300", "7e37e43c8800759c")]
    [InlineData("float", "-0.1", "bdcccccd")]
    [InlineData("float", "NaN", "7fc00000")]
    [InlineData("float", "Infinity", "7f800000")]
    [InlineData("uuid", "123e4567-e89b-12d3-a456-426614174000", "123e4567e89b12d3a456426614174000")]
    [InlineData(
        "uuid-text",
        "123e4567-e89b-12d3-a456-426614174000",
        "31323365343536372d653839622d313264332d613435362d343236363134313734303030"
    )]
    [InlineData("time-window", """{"key":"paris","start":"2026-01-31T12:00:00.000Z"}""", "70617269730000019c13ec9e00")]
    [InlineData(
        "time-window.long",
        """{"key":"9007199254740993","start":"2026-01-31T12:00:00.000Z"}""",
        "00200000000000010000019c13ec9e00"
    )]
    [InlineData(
        "session-window",
        """{"key":"paris","start":"2026-01-31T12:00:00.000Z","end":"2026-01-31T12:01:30.500Z"}""",
        "70617269730000019c13edff840000019c13ec9e00"
    )]
    [InlineData(
        "window-store",
        """{"key":"paris","start":"2026-01-31T12:00:00.000Z","sequence":3}""",
        "70617269730000019c13ec9e0000000003"
    )]
    public void A_format_reads_and_writes_the_bytes_of_Kafkas_serializer(string name, string text, string hex)
    {
        var format = FieldFormats.Parse(name)!;
        Assert.Equal(text, format.Decode(Convert.FromHexString(hex)));
        Assert.Equal(Convert.FromHexString(hex), format.Encode(text));
    }

    [Theory]
    [InlineData("long", "")]
    [InlineData("long", "00000001")]
    [InlineData("float", "0000000000000001")]
    [InlineData("uuid", "00")]
    [InlineData("time-window", "61")]
    [InlineData("time-window", "617fffffffffffffff")]
    [InlineData("time-window", "61ffffffffffffffff")]
    [InlineData("time-window.int", "70617269730000019c13ec9e00")]
    public void Other_bytes_are_not_decoded(string name, string hex) =>
        Assert.Null(FieldFormats.Parse(name)!.Decode(Convert.FromHexString(hex)));

    [Theory]
    [InlineData("long", "9223372036854775808")]
    [InlineData("long", "1.5")]
    [InlineData("long", "")]
    [InlineData("int", "2147483648")]
    [InlineData("short", "-32769")]
    [InlineData("float", "1e39")]
    [InlineData("double", "1,5")]
    [InlineData("uuid", "paris")]
    [InlineData("time-window", "paris")]
    [InlineData("time-window", "[1]")]
    [InlineData("time-window", """{"key":"a"}""")]
    [InlineData("time-window", """{"key":"a","start":-1}""")]
    [InlineData("session-window", """{"key":"a","start":2,"end":1}""")]
    public void Invalid_text_is_not_encoded(string name, string text) =>
        Assert.Null(FieldFormats.Parse(name)!.Encode(text));

    [Fact]
    public void An_unknown_format_is_refused() =>
        Assert.Throws<RecordSetException>(() => FieldFormats.Parse("time-window.time-window"));
}
