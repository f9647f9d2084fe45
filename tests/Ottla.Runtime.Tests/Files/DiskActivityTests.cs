using Ottla.Runtime.Files;

namespace Ottla.Runtime.Tests.Files;

public sealed class DiskActivityTests
{
    [Theory]
    [InlineData(9, 100, false)]
    [InlineData(10, 100, true)]
    [InlineData(50, 1 << 20, false)]
    [InlineData(100, 100 << 20, true)]
    public void A_large_write_may_take_longer_before_it_counts_as_a_stall(int ms, long bytes, bool isStall) =>
        Assert.Equal(isStall, DiskActivity.IsStall(TimeSpan.FromMilliseconds(ms), bytes));
}
