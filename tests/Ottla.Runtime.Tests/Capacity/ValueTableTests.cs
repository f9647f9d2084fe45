using Ottla.Runtime.Capacity;

namespace Ottla.Runtime.Tests.Capacity;

public sealed class ValueTableTests
{
    [Theory]
    [InlineData(3)]
    [InlineData(40)]
    [InlineData(2000)]
    public void A_table_agrees_with_a_dictionary_while_it_grows_and_shrinks(int keyCount)
    {
        var random = new Random(keyCount);
        var table = new ValueTable<long, int>();
        Dictionary<long, int> model = [];
        foreach (var addPercent in (int[])[90, 0, 50, 100, 10])
        {
            for (var step = 0; step < 10 * keyCount; step++)
            {
                var key = (long)random.Next(keyCount) << 32;
                Assert.Equal(model.ContainsKey(key), table.TryFind(key, out var index));
                if (random.Next(100) < addPercent)
                {
                    ref var value = ref table.GetOrAdd(key, out var isNew);
                    Assert.Equal((!model.ContainsKey(key), model.GetValueOrDefault(key)), (isNew, value));
                    model[key] = value = step;
                }
                else if (model.Remove(key))
                    table.RemoveAt(index);
            }

            Assert.Equal(model, Enumerable.Range(0, table.Count).ToDictionary(table.KeyAt, i => table.ValueAt(i)));
        }
    }

    [Fact]
    public void Growing_leaves_little_garbage_and_an_update_allocates_nothing()
    {
        const int count = 10_000;
        var table = new ValueTable<long, (Guid, Guid, Guid, Guid)>();
        Assert.InRange(Allocations.Of(WriteAllKeys), 64 * count, 100 * count);
        Assert.Equal(0, Allocations.OfRepeated(WriteAllKeys));

        void WriteAllKeys()
        {
            for (long key = 0; key < count; key++)
                table.GetOrAdd(key, out _) = default;
        }
    }
}
