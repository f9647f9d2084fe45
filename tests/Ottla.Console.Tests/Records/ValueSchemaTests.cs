using System.Text;
using Ottla.RecordSets;
using Ottla.RecordSets.Decoding;

namespace Ottla.Console.Tests.Records;

public sealed class ValueSchemaTests
{
    private const string Weather = """
        {"type":"record","name":"Weather","namespace":"demo","fields":[
          {"name":"city","type":"string"},{"name":"rain","type":["null","double"]},{"name":"sky","type":{"type":"enum","name":"Sky","symbols":["BLUE","GREY"]}},
          {"name":"hours","type":{"type":"array","items":"int"}},{"name":"tags","type":{"type":"map","values":"boolean"}},{"name":"next","type":["null","Weather"]}]}
        """;

    private const string Order = """
        syntax = "proto3"; package shop;
        import "google/protobuf/timestamp.proto"; // known
        message Order {
          reserved 9; int64 id = 1; string who = 2 [deprecated = true]; repeated int32 counts = 3; map<string, double> prices = 4;
          enum State { NEW = 0; PAID = 1; } State state = 5;
          oneof how { Card card = 6; sint32 points = 7; }
          google.protobuf.Timestamp at = 8;
          message Card { bytes digits = 1; }
        }
        message Other { string name = 1; }
        """;

    private const string Paris = "0a50617269730200000000000004400204021800020a7461677331010000";
    private const string ParisJson =
        """{"city":"Paris","rain":2.5,"sky":"GREY","hours":[1,12],"tags":{"tags1":true},"next":null}""";

    [Theory]
    [InlineData(Paris, ParisJson)]
    [InlineData("0000000007" + Paris, ParisJson)]
    [InlineData("0a50617269730200000000", null)]
    [InlineData("ffffffffffffffffffffffff", null)]
    [InlineData("", null)]
    public void Avro_is_read_by_its_schema(string value, string? json) => Assert.Equal(json, Decode(Weather, value));

    [Theory]
    [InlineData(
        "0807"
            + "1203616e61"
            + "1a020102"
            + "1803"
            + "220c0a0161110000000000000440"
            + "2801"
            + "32040a020102"
            + "42020805",
        """{"id":7,"who":"ana","counts":[1,2,3],"prices":{"a":2.5},"state":"PAID","card":{"digits":"AQI="},"at":{"seconds":5,"nanos":0}}"""
    )]
    [InlineData("3803" + "7a0161", """{"id":0,"who":"","counts":[],"prices":{},"state":"NEW","points":-2}""")]
    [InlineData("0000000001" + "0202" + "0a0161", """{"name":"a"}""")]
    [InlineData("0a0161", """{"name":"a"}""")]
    [InlineData("0d00000000", null)]
    [InlineData("12ff", null)]
    public void Protobuf_is_read_by_its_file(string value, string? json) => Assert.Equal(json, Decode(Order, value));

    [Theory]
    [InlineData("{\"type\":\"record\"}", "Avro")]
    [InlineData("{\"type\":\"array\",\"items\":\"Nobody\"}", "Nobody")]
    [InlineData("hello", "line 1, column 1")]
    [InlineData("enum A { B = 0; }", "neither")]
    [InlineData("message A { B b = 1; }", "unknown type B")]
    [InlineData("message A { int32 b 1; }", "expected '='")]
    public void An_invalid_schema_is_rejected_with_a_reason(string schema, string why) =>
        Assert.Contains(
            why,
            Assert.Throws<RecordSetException>(() => ValueSchema.Parse(schema)).Message,
            StringComparison.Ordinal
        );

    [Fact]
    public void A_few_bytes_cannot_expand_to_billions_of_nulls() =>
        Assert.Null(Decode("""{"type":"array","items":"null"}""", "feffffff0f00"));

    /// <summary>A stack overflow would end the process, including the broker that hosts the console.</summary>
    [Theory]
    [InlineData("oneof a {", "expected '='")]
    [InlineData("message A {", "too deep")]
    public void A_deeply_nested_schema_is_rejected(string opening, string why) =>
        Assert.Contains(
            why,
            Assert
                .Throws<RecordSetException>(() =>
                    ValueSchema.Parse("message A { " + string.Concat(Enumerable.Repeat(opening, 40_000)))
                )
                .Message,
            StringComparison.Ordinal
        );

    [Fact]
    public void A_long_list_is_decoded_unless_its_default_values_far_exceed_its_bytes()
    {
        var entries = string.Concat(Enumerable.Repeat("0a00", 60_000));
        var wide = string.Concat(Enumerable.Range(2, 100).Select(number => $"optional bool f{number} = {number};"));
        Assert.NotNull(Decode("message A { repeated A all = 1; }", entries));
        Assert.Null(Decode($"message A {{ repeated A all = 1; {wide} }}", entries));
    }

    [Fact]
    public void Recursive_values_have_a_depth_limit()
    {
        const string list = """{"type":"record","name":"L","fields":[{"name":"next","type":["null","L"]}]}""";
        Assert.Null(Decode(list, string.Concat(Enumerable.Repeat("02", 100_000)) + "00"));
    }

    private static string? Decode(string schema, string value) =>
        ValueSchema.Parse(schema)!.ToJson(Convert.FromHexString(value)) is { } json
            ? Encoding.UTF8.GetString(json.Span)
            : null;
}
