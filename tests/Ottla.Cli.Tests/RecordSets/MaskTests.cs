using System.Text;
using Ottla.Client.Consuming;
using Ottla.Protocol.Primitives;
using Ottla.RecordSets;
using Ottla.RecordSets.Decoding;
using Ottla.RecordSets.Masking;
using Ottla.Schemas.Remote;

namespace Ottla.Cli.Tests.RecordSets;

public sealed class MaskTests
{
    private static readonly Pseudonyms _pseudonyms = new("a secret"u8.ToArray());

    /// <summary>`#` stands for the pseudonym of `x`.</summary>
    [Theory]
    [InlineData("value.a", """{"a":"x","b":"x","a":"\u0078"}""", """{"a":"#","b":"x","a":"#"}""")]
    [InlineData("value.a.b", """{"a":[{"b":"x"},null,{"b":null}]}""", """{"a":[{"b":"#"},null,{"b":null}]}""")]
    [InlineData("value.a[1]", """{"a":["x","x"]}""", """{"a":["x","#"]}""")]
    [InlineData("value['a.b']", """{"a.b":"x"}""", """{"a.b":"#"}""")]
    [InlineData(
        "value.a value.a.b",
        """{ "a": {"b":"x","c":[true,"x"]}, "d":1e0 }""",
        """{ "a": {"b":"#","c":[false,"#"]}, "d":1e0 }"""
    )]
    [InlineData("value", """{"a":"x"}""", """{"a":"#"}""")]
    [InlineData("value", "x", "#")]
    [InlineData("value.a", null, "null")]
    public async Task Only_the_named_fields_change(string fields, string? value, string expected) =>
        Assert.Equal(expected.Replace("#", _pseudonyms.OfText("x")), await Mask(fields, value));

    [Theory]
    [InlineData("value.a", "a=x", "not valid JSON")]
    [InlineData("value.a", "", "not valid JSON")]
    [InlineData("value.a", """{"a":"x"} {"a":"x"}""", "not valid JSON")]
    [InlineData("value.a", """{"A":"x"}""", "has no value.a")]
    [InlineData("value.a.b", """{"a":"{\"b\":\"x\"}"}""", "has no value.a.b")]
    [InlineData("value.a", "\0\0\0\0\u0007x", "no registry")]
    [InlineData("value", "\0x", "neither text")]
    [InlineData("value.a[1]", """{"a":["x"]}""", "has no value.a[1]")]
    [InlineData("headers.by", "x", "has no headers.by")]
    [InlineData("email", "x", "Name one field")]
    [InlineData("offset", "x", "Name one field")]
    public async Task What_cannot_be_masked_is_refused(string fields, string value, string error) =>
        Assert.Contains(error, (await Assert.ThrowsAsync<RecordSetException>(() => Mask(fields, value))).Message);

    [Fact]
    public void Integers_keep_their_sign_and_size_and_do_not_collide()
    {
        long[] edges =
        [
            0,
            int.MaxValue,
            int.MaxValue + 1L,
            long.MaxValue,
            -1,
            int.MinValue,
            int.MinValue - 1L,
            long.MinValue,
        ];
        Assert.All(edges, number =>
            Assert.Equal(KindOf(number), KindOf(long.Parse(_pseudonyms.OfNumber($"{number}"))))
        );
        var masked = Enumerable.Range(0, 20_000).Select(number => int.Parse(_pseudonyms.OfText($"{number}")));
        Assert.Equal(20_000, masked.Distinct().Count());
        Assert.NotEqual(_pseudonyms.OfText("7"), _pseudonyms.OfText("007"));
        Assert.NotEqual(_pseudonyms.OfText("7"), new Pseudonyms("another"u8.ToArray()).OfText("7"));
        Assert.True(
            Guid.TryParseExact(_pseudonyms.OfText(Guid.Empty.ToString()), "D", out var uuid) && uuid != Guid.Empty
        );

        static (bool, bool) KindOf(long number) => (number < 0, number == (int)number);
    }

    private static async Task<string> Mask(string fields, string? value)
    {
        var registry = new RegistryLookup(_ => throw new RegistryException("There is no registry."));
        var mask = new RecordMask(
            [.. fields.Split(' ').Select(name => MaskedField.Parse(name, isOptional: false))],
            _pseudonyms,
            registry,
            default
        );
        var record = new ConsumedRecord("t", 0, new Offset(0));
        if (value is not null)
            record = record with { Value = Encoding.UTF8.GetBytes(value) };
        return RecordsCluster.Text((await mask.Apply(record, CancellationToken.None)).Value);
    }
}
