using Ottla.Log.Importing;
using Ottla.Log.Segments;
using Ottla.Protocol.Batches;

namespace Ottla.Log.Tests.Scrubbing;

public sealed class GapBatchTests
{
    [Fact]
    public void A_part_of_a_compacted_gap_still_shows_the_compaction()
    {
        var compacted = Compacted(GapBatch.Create(10, 17, new(3)));

        var part = HeaderOf(GapBatch.Clip(compacted, from: 12, to: long.MaxValue));

        Assert.Equal((12, 17, 3), (part.BaseOffset.Value, part.NextOffset.Value, part.PartitionLeaderEpoch.Value));
        Assert.True(VerifyingScanner.HasRecordsRemovedByCompaction(part));
    }

    [Fact]
    public void A_batch_that_had_records_is_never_cut() =>
        Assert.Null(GapBatch.Clip(Compacted(Batches.Of("a", "b", "c")), from: 1, to: long.MaxValue));

    private static BatchHeader Compacted(byte[] batch) => HeaderOf(BatchBuilder.EmptyBatch(HeaderOf(batch)));

    private static BatchHeader HeaderOf(byte[]? batch)
    {
        Assert.True(BatchHeader.TryRead(batch, out var header));
        return header;
    }
}
