using Ottla.Registry.Records;

namespace Ottla.Registry.Tests;

public sealed class SchemaTextTests
{
    /// <summary>The text is written in segments of 4,096 characters, which can divide a surrogate pair.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(4_095)]
    [InlineData(4_096)]
    [InlineData(8_191)]
    public void A_long_text_is_stored_as_if_it_were_written_at_once(int prefixLength)
    {
        var text = new string('a', prefixLength) + "\U0001F600\"é\n" + new string('b', 5_000);
        var empty = new SchemaContent("AVRO", default, [], default, default);

        var content = empty.WithText(text);

        Assert.Equal(RegistryJson.Of(writer => writer.WriteStringValue(text)), content.TextJson.ToArray());
        Assert.Equal(text, content.Text);
    }
}
