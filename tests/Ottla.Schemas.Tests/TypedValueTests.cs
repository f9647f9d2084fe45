using static Ottla.Schemas.Tests.Samples;

namespace Ottla.Schemas.Tests;

/// <summary>What a user types is stored as that value, or is refused.</summary>
public sealed class TypedValueTests
{
    private const string Money = "{'type':'bytes','logicalType':'decimal','precision':10,'scale':2}";
    private const string Event =
        "syntax = 'proto3'; import 'google/protobuf/timestamp.proto'; import 'google/protobuf/duration.proto'; "
        + "import 'google/protobuf/wrappers.proto'; message M { google.protobuf.Timestamp at = 1; "
        + "google.protobuf.Duration took = 2; google.protobuf.Int32Value n = 3; double d = 4; float f = 5; uint32 u = 6; }";

    [Theory]
    [InlineData(Money, "'12.50'")]
    [InlineData(Money, "'£12'")]
    [InlineData(Money, "12.505")]
    [InlineData("['null'," + Money + "]", "'12.50'")]
    [InlineData("{'type':'fixed','name':'F','size':5,'logicalType':'decimal','precision':10,'scale':2}", "'12.50'")]
    [InlineData("{'type':'bytes','logicalType':'big-decimal'}", "'12.50'")]
    [InlineData("{'type':'fixed','name':'F','size':16,'logicalType':'uuid'}", "'0123456789abcdef'")]
    [InlineData("{'type':'fixed','name':'F','size':12,'logicalType':'duration'}", "'P1Y2M3DT4H5M'")]
    [InlineData("{'type':'int','logicalType':'date'}", "'00:00:00'")]
    [InlineData("{'type':'long','logicalType':'time-micros'}", "'2026-01-31'")]
    [InlineData("{'type':'int','logicalType':'time-millis'}", "'14:30:00+01:00'")]
    [InlineData("{'type':'long','logicalType':'timestamp-millis'}", "'14:30:00'")]
    [InlineData("{'type':'long','logicalType':'local-timestamp-millis'}", "'2026-01-31T14:30:00+01:00'")]
    [InlineData("'double'", "1e999")]
    public void Avro_refuses_what_it_would_store_as_another_value(string schema, string json) =>
        Assert.Contains(
            "expected",
            Assert.Throws<InvalidDataException>(() => Parse("AVRO", schema).Encode(json)).Message
        );

    [Theory]
    [InlineData("{'at':'2026-01-31T14:30:00Z'}")]
    [InlineData("{'took':'1.5s'}")]
    [InlineData("{'n':5}")]
    [InlineData("{'d':1e999}")]
    [InlineData("{'f':1e39}")]
    [InlineData("{'u':-1}")]
    [InlineData("{'u':1.5}")]
    public void Protobuf_refuses_what_it_would_store_as_another_value(string json) =>
        Assert.Throws<InvalidDataException>(() => Parse("PROTOBUF", Event).Encode(json));

    [Theory]
    [InlineData(Money, "12.50", "12.50")]
    [InlineData(Money, @"'\u0004\u00e2'", "12.50")]
    [InlineData(
        "{'type':'record','name':'R','fields':[{'name':'m','type':" + Money + ",'default':'0'}]}",
        "{}",
        "{'m':0.48}"
    )]
    [InlineData(
        "{'type':'long','logicalType':'timestamp-millis'}",
        "'2026-01-31T14:30:00+01:00'",
        "'2026-01-31T13:30:00.000Z'"
    )]
    public void Clear_values_and_defaults_are_stored(string text, string json, string stored)
    {
        var schema = Parse("AVRO", text);
        Assert.Equal(stored, schema.Decode(schema.Encode(json)));
    }
}
