namespace Ottla.Runtime.Tests;

public sealed class SharedTableTests
{
    [Fact]
    public void Sorting_takes_one_snapshot_of_the_table()
    {
        var table = new SharedTable<int, string> { [2] = "b", [1] = "a" };

        var sorted = table.OrderBy(entry => entry.Key);
        table.TryRemove(1, out _);

        Assert.Equal(["a", "b"], sorted.Select(entry => entry.Value));
    }
}
