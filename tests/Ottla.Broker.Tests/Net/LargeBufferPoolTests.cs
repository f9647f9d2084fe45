using Ottla.Broker.Net;

namespace Ottla.Broker.Tests.Net;

public sealed class LargeBufferPoolTests
{
    private const int MiB = 1 << 20;

    private readonly LargeBufferPool _buffers = new(keptBytesMax: 12 * MiB);

    [Fact]
    public void A_returned_buffer_is_reused_once_for_the_same_size()
    {
        var buffer = new byte[4 * MiB];
        Assert.True(_buffers.TryKeep(buffer));
        Assert.Null(_buffers.TryRent(2 * MiB));
        Assert.Same(buffer, _buffers.TryRent(4 * MiB));
        Assert.Null(_buffers.TryRent(4 * MiB));
    }

    [Fact]
    public void The_pool_limits_its_total_size_and_the_size_of_each_buffer()
    {
        Assert.True(_buffers.TryKeep(new byte[8 * MiB]));
        Assert.False(_buffers.TryKeep(new byte[8 * MiB]));
        Assert.True(_buffers.TryKeep(new byte[4 * MiB]));
        Assert.False(new LargeBufferPool(1L << 40).TryKeep(new byte[LargeBufferPool.KeptBufferBytesMax + 1]));
    }

    [Fact]
    public void A_buffer_that_is_unused_between_two_checks_is_dropped()
    {
        Assert.True(_buffers.TryKeep(new byte[8 * MiB]));
        Assert.True(_buffers.TryKeep(new byte[4 * MiB]));
        Assert.Equal(0, _buffers.DropUnused());
        Assert.True(_buffers.TryKeep(_buffers.TryRent(4 * MiB)!));
        Assert.Equal(8 * MiB, _buffers.DropUnused());
        Assert.False(_buffers.IsEmpty);
        Assert.True(_buffers.TryKeep(new byte[8 * MiB]));
        Assert.Equal(4 * MiB, _buffers.DropUnused());
        Assert.Equal(8 * MiB, _buffers.DropUnused());
        Assert.True(_buffers.IsEmpty);
    }
}
