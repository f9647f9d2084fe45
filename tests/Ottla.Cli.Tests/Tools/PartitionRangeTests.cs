using Ottla.Cli.Tools.Filters;
using Ottla.Protocol.Primitives;

namespace Ottla.Cli.Tests.Tools;

public sealed class PartitionRangeTests
{
    [Theory]
    [InlineData("orders", "orders-0 orders-1 orders-2 orders-3")]
    [InlineData("orders:2", "orders-2")]
    [InlineData("or.*:1-3", "orders-1 orders-2")]
    [InlineData("orders:2-", "orders-2 orders-3")]
    [InlineData(":-1", "orders-0 other-0")]
    [InlineData("nothing:0", "")]
    public void The_end_of_a_range_is_exclusive(string text, string expected)
    {
        TopicPartition[] all =
        [
            .. Enumerable.Range(0, 4).Select(p => new TopicPartition("orders", p)),
            new TopicPartition("other", 0),
        ];
        var range = PartitionFilter.Parse(text);
        Assert.Equal(expected, string.Join(' ', all.Where(p => range.Matches(p))));
    }
}
