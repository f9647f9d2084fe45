using Ottla.Tiering.Segments;
using static Ottla.Tiering.Tests.Samples;

namespace Ottla.Tiering.Tests;

public sealed class SegmentListTests
{
    [Fact]
    public void The_shortcuts_of_the_list_agree_with_a_check_of_every_offset()
    {
        for (var seed = Seeds.First; seed < Seeds.First + 100; seed++)
        {
            var (random, catalog, next) = (new Random(seed), new SegmentCatalog(), 0L);
            var lineage = new EpochHistory(Epochs((0, 0), (1, random.Next(20, 24)), (2, 60)), random.Next(61, 120));
            var added = new List<RemoteSegment>();
            for (var step = 0; step < 50; step++)
            {
                var choice = added.Count == 0 ? 99 : random.Next(40);
                if (choice == 0)
                    catalog.Replay(SegmentRecords.EncodeFence(added[0], new(1), 0));
                else if (choice == 1)
                    catalog.MarkMetadataRecordsLost(_ => true);
                else if (choice < 6)
                    Update(catalog, added[random.Next(added.Count) / 4], (SegmentState)random.Next(2, 4));
                else
                    added.Add(
                        Copy(catalog, choice < 9 ? Math.Max(0, next - random.Next(9)) : next, next += random.Next(1, 5))
                    );
                var from = random.NextInt64(next);
                foreach (var kind in Enum.GetValues<CopyRequirement>())
                {
                    var expected = from;
                    while (added.Exists(segment => Covers(catalog.FindCurrent(segment), expected, lineage, kind)))
                        expected++;
                    Assert.True(
                        expected == catalog.Of(Key).CopiedEnd(from, lineage, kind),
                        $"seed {seed}, step {step}, {kind}"
                    );
                }
            }
        }
    }

    [Fact]
    public void Copies_and_deletions_allocate_nothing_in_proportion_to_the_number_of_segments()
    {
        var catalog = new SegmentCatalog();
        for (var offset = 0; offset < 20_000; offset++)
            catalog.Add(Segment(offset, offset + 1, (1, offset)));
        var lineage = new EpochHistory(Epochs((1, 0)), long.MaxValue);
        Turn(0);
        var before = GC.GetAllocatedBytesForCurrentThread();
        for (var turn = 1; turn <= 10; turn++)
            Turn(turn);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 200_000);

        void Turn(int turn)
        {
            Update(catalog, catalog.Of(Key).Finished[0], SegmentState.DeleteStarted);
            Copy(catalog, 20_000 + turn, 20_001 + turn);
            Assert.Equal(20_000 * 100, catalog.Of(Key).CopiedBytes(turn + 1, lineage));
        }
    }

    /// <summary>Copies a segment of a log whose epoch 1 begins at offset 21.</summary>
    private static RemoteSegment Copy(SegmentCatalog catalog, long first, long next)
    {
        var segment = Segment(
            first,
            next,
            first >= 21 ? [(1, first)]
                : next > 21 ? [(0, first), (1, 21)]
                : [(0, first)]
        );
        catalog.Add(segment with { State = SegmentState.CopyStarted });
        Update(catalog, segment, SegmentState.CopyFinished);
        return segment;
    }

    private static void Update(SegmentCatalog catalog, RemoteSegment segment, SegmentState state) =>
        catalog.Replay(SegmentRecords.EncodeStateChange(segment, state, new(1), 0));

    private static bool Covers(RemoteSegment? segment, long offset, EpochHistory lineage, CopyRequirement kind)
    {
        if (segment?.State != SegmentState.CopyFinished || segment.FirstOffset > offset)
            return false;
        var end = lineage.MatchingEndOffset(segment, offset);
        var isReliable = !segment.IsFenced && end == segment.NextOffset;
        return end > offset
            && (kind == CopyRequirement.Readable || !segment.IsMetadataRecordLost)
            && (kind != CopyRequirement.CanReplaceLocal || isReliable);
    }
}
