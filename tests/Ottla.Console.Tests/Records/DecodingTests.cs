using System.Text;
using Ottla.Client.Consuming;
using Ottla.Protocol.Primitives;
using Ottla.RecordSets;
using Ottla.RecordSets.Decoding;

namespace Ottla.Console.Tests.Records;

public sealed class DecodingTests
{
    private const string Shop =
        "package shop; message Address { optional string city = 1; } message Order { optional string id = 1; optional Address to = 2; }";

    [Theory]
    [InlineData("""{"type":"bytes","logicalType":"decimal","precision":10,"scale":2}""", "043132", "125.94")]
    [InlineData("""{"type":"bytes","logicalType":"decimal","precision":10,"scale":2}""", "02fb", "-0.05")]
    [InlineData("""{"type":"bytes","logicalType":"decimal","precision":10,"scale":2}""", "0000000001043039", "123.45")]
    [InlineData("""{"type":"fixed","logicalType":"decimal","name":"F","size":2,"precision":4}""", "ff00", "-256")]
    [InlineData(
        """{"type":"bytes","logicalType":"decimal","precision":30,"scale":1}""",
        "12010000000000000001",
        "1844674407370955161.7"
    )]
    [InlineData("""{"type":"bytes","logicalType":"decimal","precision":1,"scale":2}""", "0241", "\"A\"")]
    [InlineData("""{"type":"bytes","logicalType":"big-decimal"}""", "0804313204", "125.94")]
    [InlineData("""{"type":"int","logicalType":"date"}""", "88c002", "\"2026-01-31\"")]
    [InlineData("""{"type":"int","logicalType":"time-millis"}""", "f8bbc603", "\"01:02:03.004\"")]
    [InlineData("""{"type":"long","logicalType":"time-micros"}""", "02", "\"00:00:00.000001\"")]
    [InlineData("""{"type":"long","logicalType":"timestamp-millis"}""", "01", "\"1969-12-31T23:59:59.999Z\"")]
    [InlineData(
        """{"type":"long","logicalType":"timestamp-micros"}""",
        "82c0c9c4baeba406",
        "\"2026-01-31T12:00:00.000001Z\""
    )]
    [InlineData("""{"type":"long","logicalType":"timestamp-nanos"}""", "02", "\"1970-01-01T00:00:00.000000001Z\"")]
    [InlineData("""{"type":"long","logicalType":"local-timestamp-millis"}""", "02", "\"1970-01-01T00:00:00.001\"")]
    [InlineData("""{"type":"long","logicalType":"timestamp-millis"}""", "80808080808080808001", "4611686018427387904")]
    [InlineData("""{"type":"long","logicalType":"unknown"}""", "02", "1")]
    [InlineData(
        """{"type":"fixed","logicalType":"uuid","name":"U","size":16}""",
        "00112233445566778899aabbccddeeff",
        "\"00112233-4455-6677-8899-aabbccddeeff\""
    )]
    [InlineData(
        """{"type":"fixed","logicalType":"duration","name":"D","size":12}""",
        "010000000200000003000000",
        """{"months":1,"days":2,"milliseconds":3}"""
    )]
    [InlineData("\"float\"", "cdcccc3d", "0.1")]
    [InlineData("\"float\"", "0000c07f", "\"NaN\"")]
    [InlineData("""["null","int"]""", "000000000100", "null")]
    [InlineData("\"boolean\"", "07", null)]
    [InlineData("\"string\"", "02ff", null)]
    public void Avro_values_are_shown_as_their_logical_types(string schema, string hex, string? json) =>
        Assert.Equal(json, Text(ValueSchema.Parse(schema)!.ToJson(Convert.FromHexString(hex))));

    [Theory]
    [InlineData("""syntax="proto3"; message M { float f = 1; }""", "0dcdcccc3d", """{"f":0.1}""")]
    [InlineData(
        """syntax="proto3"; message M { string s = 1; int32 n = 2; bool ok = 3; }""",
        "0a0161",
        """{"s":"a","n":0,"ok":false}"""
    )]
    [InlineData(
        """syntax="proto3"; enum E { A = 0; } message M { E e = 1; optional int32 o = 2; M m = 3; oneof x { int32 y = 4; } }""",
        "",
        """{"e":"A"}"""
    )]
    [InlineData(
        """syntax="proto3"; message M { repeated int32 r = 1; map<int32, int32> m = 2; }""",
        "1200",
        """{"r":[],"m":{"0":0}}"""
    )]
    [InlineData("""syntax="proto2"; message M { optional int32 n = 1; }""", "", "{}")]
    [InlineData(
        """edition="2023"; message M { int32 a = 1; int32 b = 2 [features.field_presence = IMPLICIT]; }""",
        "",
        """{"b":0}"""
    )]
    [InlineData("""syntax="proto3"; message M { oneof x { int32 a = 1; int32 b = 2; } }""", "08011002", """{"b":2}""")]
    [InlineData(
        """syntax="proto3"; message M { M m = 1; int32 a = 2; int32 b = 3; }""",
        "0a0210010a021802",
        """{"m":{"a":1,"b":2},"a":0,"b":0}"""
    )]
    [InlineData("""syntax="proto3"; message M { int32 n = 1; }""", "08ffffffff0f", """{"n":-1}""")]
    [InlineData(
        """syntax="proto3"; message Address { string city = 1; } message Order { string id = 1; Address to = 2; }""",
        "0a026f3112060a04526f6d65",
        """{"id":"o1","to":{"city":"Rome"}}"""
    )]
    [InlineData(
        """syntax="proto3"; message A { int32 a = 1; } message B { int32 a = 1; int32 b = 2; }""",
        "08011002",
        """{"a":1,"b":2}"""
    )]
    [InlineData(
        """syntax="proto3"; message M { google.protobuf.Struct s = 1; }""",
        "0a120a070a0161120220010a070a016212020800",
        """{"s":{"a":true,"b":null}}"""
    )]
    public void Protobuf_follows_the_rules_for_presence_and_merging(string schema, string hex, string json) =>
        Assert.Equal(json, Text(ValueSchema.Parse(schema)!.ToJson(Convert.FromHexString(hex))));

    [Theory]
    [InlineData("", "0a0161", """{"id":"a"}""")]
    [InlineData("", "0000000001000a0161", """{"city":"a"}""")]
    [InlineData("Address", "0a0161", """{"city":"a"}""")]
    [InlineData("shop.Order", "0000000001000a0161", """{"id":"a"}""")]
    public void The_message_type_is_chosen_or_detected(string message, string hex, string json) =>
        Assert.Equal(json, Text(ValueSchema.Parse(Shop, message)!.ToJson(Convert.FromHexString(hex))));

    [Fact]
    public void An_unknown_message_type_lists_the_known_ones() =>
        Assert.Contains(
            "shop.Address, shop.Order",
            Assert.Throws<RecordSetException>(() => ValueSchema.Parse(Shop, "Bill")).Message,
            StringComparison.Ordinal
        );

    [Fact]
    public async Task A_key_is_decoded_by_its_own_schema()
    {
        var record = new ConsumedRecord("topic", 0, new Offset(0)) { Key = Convert.FromHexString("00000000010e") };
        var decoded = await new RecordDecoder(ValueSchema.Parse("\"long\""), null).Decode(record);
        Assert.Equal("7", Text(decoded.ForDisplay.Key));
        Assert.Null(decoded.ForDisplay.Value);
        Assert.True(
            (await new RecordDecoder(ValueSchema.Parse("\"double\""), null).Decode(record)).HasKeySchemaMismatch
        );
    }

    [Fact]
    public async Task Json_with_a_registry_prefix_is_shown_without_it_and_exported_with_it()
    {
        byte[] value = [0, 0, 0, 0, 200, .. """{"a":1}"""u8];
        var decoded = await new RecordDecoder(null, null).Decode(
            new ConsumedRecord("topic", 0, new Offset(0)) { Value = value }
        );
        Assert.Equal("""{"a":1}""", Text(decoded.ForDisplay.Value));
        Assert.Null(decoded.ForDisplay.Key);
        Assert.Equal(200, decoded.SchemaId);
        Assert.Equal(value, decoded.ForExport.Value!.Value.ToArray());
    }

    private static string? Text(ReadOnlyMemory<byte>? bytes) =>
        bytes is { } some ? Encoding.UTF8.GetString(some.Span) : null;
}
