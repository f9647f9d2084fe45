using Ottla.Log.Segments;
using Ottla.Protocol.Batches;
using Ottla.Runtime.Files;

namespace Ottla.Log.Tests.Segments;

public sealed class BatchScannerTests
{
    private const int LargeValueBytes = 9 << 20;

    private static readonly byte[] Small = BatchOf("small");
    private static readonly byte[] Large = BatchOf(new string('x', LargeValueBytes));

    private readonly MemoryFileSystem _files = new();

    /// <summary>Several recovery threads that each buffered such a batch ended a node with a small heap.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_large_batch_takes_memory_only_when_its_bytes_are_needed(bool checkCrc)
    {
        using var file = Open([.. Large, .. Small]);
        using var scanner = new BatchScanner(file, 0, (int)file.Length);

        Assert.InRange(Allocations.Of(() => Assert.True(scanner.Next(checkCrc))), 0, LargeValueBytes / 8);

        Assert.True(scanner.Bytes.SequenceEqual(Large));
        Assert.True(scanner.Next(checkCrc));
        Assert.True(scanner.Bytes.SequenceEqual(Small));
    }

    [Fact]
    public void A_large_batch_that_the_file_does_not_hold_is_incomplete()
    {
        using var file = Open(Large[..^1]);
        using var scanner = new BatchScanner(file, 0, Large.Length);

        Assert.False(scanner.Next());
        Assert.Equal(BatchesEnd.Incomplete, scanner.StopReason);
    }

    private static byte[] BatchOf(string value) =>
        TestRecord.BuildBatch(new BatchOptions(), [new TestRecord(0, "key", value)]);

    private IStorageFile Open(byte[] content)
    {
        _files.Replace("/segment", content);
        return _files.Open("/segment", OpenFor.Reading);
    }
}
