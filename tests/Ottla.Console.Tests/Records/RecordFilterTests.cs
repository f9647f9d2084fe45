using System.Text;
using Ottla.Client.Consuming;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using Ottla.RecordSets;
using Ottla.RecordSets.Filters;

namespace Ottla.Console.Tests.Records;

public sealed class RecordFilterTests
{
    private static readonly ConsumedRecord Weather = new("weather", 3, new Offset(100))
    {
        Key = Encoding.UTF8.GetBytes("city-4"),
        Value = Encoding.UTF8.GetBytes("""{"city":"Paris","wind":{"speed":9},"days":[12,15]}"""),
        Headers = [new RecordHeader("from", Encoding.UTF8.GetBytes("mars"))],
    };

    [Theory]
    [InlineData("", true)]
    [InlineData("Paris", true)]
    [InlineData("city-4", true)]
    [InlineData("Rome", false)]
    [InlineData("value.city = Paris", true)]
    [InlineData("value.city = \"Paris\"", true)]
    [InlineData("value.city = Par", false)]
    [InlineData("value.city ~ par", true)]
    [InlineData("value.wind.speed > 10", false)]
    [InlineData("value.wind.speed < 10", true)]
    [InlineData("value.days.1 = 15", true)]
    [InlineData("value.days.2 = 15", false)]
    [InlineData("value.none = 1", false)]
    [InlineData("value.none != 1", true)]
    [InlineData("key.city = 1", false)]
    [InlineData("offset >= 100 and partition = 3", true)]
    [InlineData("offset >= 100 and partition = 2", false)]
    [InlineData("header.from = mars", true)]
    [InlineData("header.to = mars", false)]
    public void A_record_matches_if_all_terms_match(string filter, bool matches) =>
        Assert.Equal(matches, RecordFilter.Parse(filter).Matches(Weather));

    [Theory]
    [InlineData("José", """{"n":"Jos\u00e9"}""", true)]
    [InlineData("value ~ 'a+b@x'", """{"n":"a\u002Bb@x.com"}""", true)]
    [InlineData("a/b", """{"n":"a\/c"}""", false)]
    [InlineData("value.id = 4711", "\uFEFF{\"id\":4711}", true)]
    [InlineData("value.items.sku = 2", """{"items":[{"sku":1,"x":{"sku":3}},7,{"sku":2}]}""", true)]
    [InlineData("value.items.sku = 3", """{"items":[{"sku":1,"x":{"sku":3}},{"sku":2}],"sku":3}""", false)]
    [InlineData("value.items.sku != 2", """{"items":[{"sku":1},{"sku":2}]}""", false)]
    [InlineData("value.items.sku = null", """{"items":[]}""", true)]
    [InlineData("value.a.b[1] = 4", """{"a":[{"b":[1,2,3]},{"b":[3,4]}]}""", true)]
    public void A_value_is_found_however_its_JSON_is_written(string filter, string value, bool matches) =>
        Assert.Equal(
            matches,
            RecordFilter.Parse(filter).Matches(Weather with { Value = Encoding.UTF8.GetBytes(value) })
        );

    [Fact]
    public void A_tombstone_has_no_value_to_match()
    {
        var tombstone = Weather with { Value = null };
        Assert.False(RecordFilter.Parse("value.city = Paris").Matches(tombstone));
        Assert.False(RecordFilter.Parse("Paris").Matches(tombstone));
    }

    [Theory]
    [InlineData("""{"city":"\ud800"}""")]
    [InlineData("""{"city":""")]
    [InlineData("")]
    public void An_unparsable_value_does_not_fail_the_search(string value)
    {
        var malformed = Weather with { Value = Encoding.UTF8.GetBytes(value) };
        Assert.False(RecordFilter.Parse("value.city = Paris").Matches(malformed));
    }

    [Fact]
    public void A_filter_that_is_too_long_is_refused() =>
        Assert.Throws<RecordSetException>(() => RecordFilter.Parse(new string('a', 10_000)));
}
