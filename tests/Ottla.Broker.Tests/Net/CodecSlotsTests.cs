using Ottla.Broker.Producing;
using Ottla.Protocol.Batches;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Net;

public sealed class CodecSlotsTests
{
    [Theory]
    [InlineData(4_096, 1, 4)]
    [InlineData(4_096, 100, 2)]
    [InlineData(192, 5, 2)]
    [InlineData(192, 100, 1)]
    public async Task Large_batches_are_bounded_by_the_processors_and_the_memory_and_small_ones_pass_them(
        int heapMiB,
        int workingMiB,
        int atOnce
    )
    {
        var slots = new CodecSlots(Ledgers.OfHeap((long)heapMiB << 20), TimeProvider.System, processors: 4);

        var taken = Enumerable.Range(0, 10).Select(_ => slots.Take(workingMiB << 20, default).AsTask()).ToList();

        Assert.Equal(atOnce, taken.Count(slot => slot.IsCompleted));
        Assert.NotNull(slots.TryTake(CostOf(CompressionType.Lz4, 16_000, stored: null).WorkingBytes));
        foreach (var slot in taken)
            (await slot.WaitAsync(TestWait.Timeout)).Release();
    }

    [Theory]
    [InlineData(CompressionType.Gzip)]
    [InlineData(CompressionType.Snappy)]
    [InlineData(CompressionType.Lz4)]
    [InlineData(CompressionType.Zstd)]
    public void The_cost_of_a_recompression_covers_its_result(CompressionType codec)
    {
        Assert.InRange(CostOf(codec, 300_000, CompressionType.None).RecompressedBytes, 300_000, 1 << 20);
        Assert.Equal(0, CostOf(codec, 300_000, stored: codec).RecompressedBytes);
        Assert.True(CostOf(CompressionType.None, 300_000, stored: codec).WorkingBytes > 300_000);
        Assert.Equal(default, CostOf(CompressionType.None, 300_000, stored: null));
    }

    private static CodecCost CostOf(CompressionType codec, int bytes, CompressionType? stored)
    {
        var batch = Batch.Of(new BatchOptions { Compression = codec }, new string('x', bytes));
        return CodecCost.Of(
            batch.Memory.Span,
            new BatchRules { StoredCompression = stored },
            level: 3,
            TimeProvider.System
        );
    }
}
