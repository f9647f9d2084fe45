using Ottla.Log;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Tiering.Leading;
using Ottla.Tiering.Metadata;
using Ottla.Tiering.Segments;
using static Ottla.Tiering.Tests.Samples;

namespace Ottla.Tiering.Tests;

public sealed class MetadataTests
{
    private static readonly EpochHistory OneEpoch = new(Epochs((0, 0)), 1_000);

    /// <summary>The values are from RemoteLogMetadataTopicPartitioner of Apache Kafka 4.4.0.</summary>
    [Theory]
    [InlineData("lZ6vvmajTWKDBUTV6SQAtQ", 0, 9)]
    [InlineData("lZ6vvmajTWKDBUTV6SQAtQ", 42, 33)]
    [InlineData("adh9f8BMS4anaUnD8KWfWg", 0, 19)]
    [InlineData("adh9f8BMS4anaUnD8KWfWg", 42, 16)]
    [InlineData("_____________________w", 0, 6)]
    [InlineData("_____________________w", 42, 13)]
    public void A_partition_has_the_same_metadata_partition_as_in_Apache_Kafka(
        string topicId,
        int partition,
        int expected
    )
    {
        Assert.True(Uuid.TryParse(topicId, out var id));
        Assert.Equal(expected, SegmentRecords.MetadataPartition(new(id, partition), 50));
    }

    [Fact]
    public void A_copy_that_finishes_after_its_deletion_began_stays_deleted()
    {
        var (catalog, segment) = (new SegmentCatalog(), Segment(0, 10) with { State = SegmentState.CopyStarted });
        catalog.Replay(SegmentRecords.EncodeSegment(segment));
        Assert.Null(catalog.Of(Key).Find(0, OneEpoch));
        foreach (var state in (SegmentState[])[SegmentState.DeleteStarted, SegmentState.CopyFinished])
            catalog.Replay(SegmentRecords.EncodeStateChange(segment, state, new(1), 0));
        Assert.Equal(SegmentState.DeleteStarted, catalog.FindCurrent(segment)?.State);
        foreach (var state in (SegmentState[])[SegmentState.DeleteFinished, SegmentState.CopyFinished])
            catalog.Replay(SegmentRecords.EncodeStateChange(segment, state, new(1), 0));
        Assert.Empty(catalog.Of(Key).All);
    }

    [Fact]
    public void A_snapshot_restores_segments_and_positions_and_any_damage_discards_it()
    {
        var snapshot = CatalogSnapshot.Empty(new(3, 4));
        snapshot.Positions[5] = new(77, new(3));
        snapshot.Catalog.SetDeletedEnd(Key, 9);
        RemoteSegment[] segments =
        [
            Segment(0, 10, (0, 0), (2, 4)),
            Segment(10, 20) with
            {
                State = SegmentState.CopyStarted,
                CustomMetadata = [0],
            },
        ];
        foreach (var segment in segments)
            snapshot.Catalog.Replay(SegmentRecords.EncodeSegment(segment));
        snapshot.Catalog.Replay(SegmentRecords.EncodeFence(segments[0], new(1), 0));
        var bytes = snapshot.Format();
        var restored = CatalogSnapshot.Parse(bytes)!;
        Assert.Equal((snapshot.TopicId, snapshot.Positions[5]), (restored.TopicId, restored.Positions[5]));
        Assert.Equal(
            segments.Select(SegmentRecords.EncodeSegment),
            restored.Catalog.Of(Key).All.Select(SegmentRecords.EncodeSegment)
        );
        Assert.All(restored.Catalog.Of(Key).All, segment =>
            Assert.True(segment is { IsFenced: true, IsMetadataRecordLost: false })
        );
        Assert.Equal(9, restored.Catalog.Of(Key).DeletedEnd);
        for (var at = 0; at < bytes.Length; at++)
        {
            Assert.Null(CatalogSnapshot.Parse(bytes[..at]));
            Assert.Null(CatalogSnapshot.Parse([.. bytes[..at], (byte)(bytes[at] ^ 1), .. bytes[(at + 1)..]]));
        }
    }

    [Fact]
    public void After_an_unclean_election_only_the_shared_part_of_a_segment_counts_as_copied()
    {
        var (shared, lost) = (Segment(0, 100), Segment(100, 200));
        var lineage = new EpochHistory(Epochs((0, 0), (1, 60)), 300);
        Assert.Equal(new SegmentPart(shared, 50, 60), new RemoteSegmentList([shared, lost]).Find(50, lineage));
        Assert.Null(new RemoteSegmentList([shared, lost]).Find(100, lineage));

        var again = Segment(40, 150, (0, 40), (1, 60));
        Assert.Equal(
            [(shared, 60), (again, 150)],
            new RemoteSegmentList([shared, lost, again])
                .ConsecutiveParts(0, lineage)
                .Select(part => (part.Segment, part.End))
        );
    }

    [Fact]
    public void A_fenced_copy_replaces_only_an_unfinished_one_from_before_the_fence()
    {
        var finished = Segment(0, 20) with { IsFenced = true };
        var before = Segment(0, 10) with { State = SegmentState.CopyStarted, IsFenced = true };
        var after = Segment(10, 20) with { State = SegmentState.CopyStarted };
        Assert.Equal(
            [before],
            RemoteRetention.FindObsoleteSegments(
                new([finished, before, after]),
                OneEpoch,
                0,
                new(0),
                LogSettings.Default,
                0
            )
        );
    }

    [Fact]
    public void An_unfinished_copy_is_deleted_only_when_other_copies_cover_it()
    {
        var orphan = Segment(10, 30) with { State = SegmentState.CopyStarted };
        Assert.Empty(
            RemoteRetention.FindObsoleteSegments(
                new([Segment(0, 20), orphan]),
                OneEpoch,
                0,
                new(0),
                LogSettings.Default,
                0
            )
        );
        Assert.Equal(
            [orphan],
            RemoteRetention.FindObsoleteSegments(
                new([Segment(0, 20), orphan, Segment(20, 40)]),
                OneEpoch,
                0,
                new(0),
                LogSettings.Default,
                0
            )
        );
    }

    [Fact]
    public void A_replaced_leader_deletes_nothing_of_its_successor() =>
        Assert.Empty(
            RemoteRetention.FindObsoleteSegments(
                new([Segment(0, 20, (3, 0))]),
                OneEpoch,
                logStartOffset: 50,
                leaderEpoch: new(2),
                LogSettings.Default,
                0
            )
        );

    [Fact]
    public void A_snapshot_of_version_1_is_read()
    {
        var segment = Segment(0, 10);
        using var writer = new MessageWriter();
        writer.WriteUInt32(0);
        writer.WriteInt16(1);
        writer.WriteUuid(new(3, 4));
        writer.WriteInt32(1);
        writer.WriteInt32(5);
        writer.WriteInt64(77);
        writer.WriteBytes(SegmentRecords.EncodeSegment(segment), flexible: true);
        writer.PatchInt32(0, (int)Crc32C.Compute(writer.WrittenSpan[4..]));
        var snapshot = CatalogSnapshot.Parse(writer.WrittenSpan.ToArray())!;
        Assert.Equal(ReplayPosition.At(77), snapshot.Positions[5]);
        Assert.Equal(10, snapshot.Catalog.Of(Key).CopiedEnd(0, OneEpoch, CopyRequirement.CanReplaceLocal));
    }

    [Theory]
    [InlineData(0, 0, 0)]
    [InlineData(20, 0, 20)]
    [InlineData(0, 30, 30)]
    [InlineData(90, 0, 50)]
    public void The_log_start_skips_only_records_that_are_known_to_be_deleted(
        long deletedEnd,
        long firstEpochStart,
        long expected
    )
    {
        var remote = new RemoteSegmentList([Segment(50, 60)]) { DeletedEnd = deletedEnd };
        Assert.Equal(
            expected,
            RemoteRetention.FirstAvailableOffset(
                remote,
                new(Epochs((0, firstEpochStart)), 99) { LocalLogStartOffset = 60 },
                logStartOffset: 0
            )
        );
    }

    [Theory]
    [InlineData(-1, 0, false)]
    [InlineData(10, 0, true)]
    [InlineData(-1, 100, true)]
    public void A_discarded_segment_is_deleted_when_it_expires_or_its_epoch_leaves_the_log(
        long retentionMs,
        long logStart,
        bool isDeleted
    )
    {
        var discarded = Segment(100, 200);
        var lineage = new EpochHistory(Epochs((0, 0), (1, 100)), 120) { LocalLogStartOffset = 100 };
        var settings = new LogSettings { RetentionMs = retentionMs };
        var obsolete = RemoteRetention.FindObsoleteSegments(
            new([Segment(0, 100), discarded]),
            lineage,
            logStart,
            new(1),
            settings,
            nowMs: 1_000
        );
        Assert.Equal(isDeleted, obsolete.Contains(discarded));
    }

    [Theory]
    [InlineData(-1, -1, 0)]
    [InlineData(79, -1, 20)]
    [InlineData(80, -1, 10)]
    [InlineData(-1, 250, 10)]
    [InlineData(-1, 251, 0)]
    [InlineData(-1, 0, 30)]
    public void Total_retention_counts_both_tiers(long retentionMs, long retentionBytes, long expected)
    {
        var settings = new LogSettings { RetentionMs = retentionMs, RetentionBytes = retentionBytes };
        var remote = new RemoteSegmentList([Segment(0, 10), Segment(10, 20), Segment(10, 20), Segment(20, 30)]);
        Assert.Equal(
            expected,
            RemoteRetention.LogStartAfterRetention(remote, OneEpoch, settings, 0, uncopiedBytes: 50, nowMs: 100)
        );
        Assert.Equal(
            0,
            RemoteRetention.LogStartAfterRetention(
                remote,
                OneEpoch,
                settings with
                {
                    Delete = false,
                },
                0,
                uncopiedBytes: 50,
                nowMs: 100
            )
        );
    }
}
