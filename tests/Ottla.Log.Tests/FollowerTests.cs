using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.Log.Tests;

/// <summary>A follower appends the leader's batches unchanged and safely rejects invalid ones.</summary>
public sealed class FollowerTests
{
    private static byte[] BatchAt(long offset, int epoch, params string[] values) =>
        Batches.Of(
            new BatchOptions { BaseOffset = new(offset), PartitionLeaderEpoch = new(epoch) },
            [.. values.DefaultIfEmpty($"{offset}").Select(value => (Batches.Time, value))]
        );

    private static ErrorCode[] Append(PartitionLog log, int leaderEpoch, params byte[][] batches)
    {
        var pending = batches.Select(Batches.Pending).ToArray();
        log.AppendAsFollower(pending, new(leaderEpoch));
        return [.. pending.Select(batch => batch.Error)];
    }

    [Fact]
    public void A_segment_that_begins_with_a_compressed_message_of_format_1_covers_all_its_records()
    {
        var fixture = new LogFixture();
        fixture.Settings = fixture.Settings with { SegmentBytes = 60 };
        var log = fixture.Create();
        Append(log, 0, LegacyBatches.Plain(0, "k", "a"), LegacyBatches.Gzip(3, ("k", "b"), ("k", "c"), ("k", "d")));
        Assert.Equal([0, 1], log.State.Segments.Select(segment => segment.BaseOffset));
        Assert.Equal(["a", "b", "c", "d"], log.Values());
    }

    [Fact]
    public void Offsets_epochs_and_offset_gaps_are_preserved()
    {
        var fixture = new LogFixture();
        var log = fixture.Create();
        byte[][] batches =
        [
            BatchAt(3, 1),
            BatchAt(9, 4, "9", "10"),
            Batches.Of(
                new BatchOptions
                {
                    BaseOffset = new(20),
                    PartitionLeaderEpoch = new(4),
                    IsControl = true,
                },
                (1, "x")
            ),
        ];
        var sent = batches.SelectMany(batch => batch).ToArray();
        Assert.Equal([ErrorCode.None, ErrorCode.None, ErrorCode.None], Append(log, 4, batches));
        Assert.Equal(sent, fixture.Bytes("00000000000000000000.log"));
        Assert.Equal([(3L, "3"), (9, "9"), (10, "10")], log.Records());
        Assert.Equal((new LeaderEpoch(1), new Offset(9)), log.EndOffsetFor(new(3)));
        Assert.Equal(21, log.LogEndOffset.Value);
    }

    [Fact]
    public void An_invalid_batch_is_rejected_together_with_all_later_batches()
    {
        foreach (var (bad, leaderEpoch, error) in InvalidBatches())
        {
            var log = new LogFixture().Create();
            Append(log, 5, BatchAt(0, 2), BatchAt(1, 5));
            Assert.Equal([ErrorCode.None, error, error], Append(log, leaderEpoch, BatchAt(2, 5), bad, BatchAt(40, 5)));
            Assert.Equal([(0L, "0"), (1, "1"), (2, "2")], log.Records());
            Assert.Equal([ErrorCode.None], Append(log, leaderEpoch, BatchAt(3, 5)));
            Assert.Equal(4, log.LogEndOffset.Value);
        }
    }

    private static IEnumerable<(byte[] Batch, int LeaderEpoch, ErrorCode Error)> InvalidBatches()
    {
        yield return (BatchAt(2, 5), 5, ErrorCode.OffsetOutOfRange);
        yield return (BatchAt(0, 5), 5, ErrorCode.OffsetOutOfRange);
        yield return (BatchAt(3, 4), 5, ErrorCode.FencedLeaderEpoch);
        yield return (BatchAt(3, 6), 5, ErrorCode.UnknownLeaderEpoch);
        var flipped = BatchAt(3, 5);
        flipped[^1] ^= 1;
        yield return (flipped, 5, ErrorCode.CorruptMessage);
        foreach (
            var (offset, delta) in ((long, int)[])
                [(3, -1), (3, int.MinValue), (-7, 0), (long.MaxValue, 0), (long.MaxValue - 5, 10)]
        )
        {
            var malformed = BatchAt(3, 5);
            System.Buffers.Binary.BinaryPrimitives.WriteInt32BigEndian(
                malformed.AsSpan(BatchHeader.LastOffsetDeltaPosition),
                delta
            );
            BatchHeader.SetCrc(malformed);
            BatchHeader.SetBaseOffset(malformed, new(offset));
            yield return (malformed, 5, ErrorCode.CorruptMessage);
        }
    }

    [Fact]
    public void A_buffer_whose_length_differs_from_the_batch_length_is_rejected()
    {
        var log = new LogFixture().Create();
        var batch = BatchAt(0, 0);
        Assert.True(BatchHeader.TryRead(batch, out var header));
        PendingBatch[] pending =
        [
            new PendingBatch(new byte[batch.Length + 1], header),
            new PendingBatch(batch.AsMemory(0, batch.Length - 1), header),
        ];
        foreach (var one in pending)
        {
            var alone = new[] { one };
            log.AppendAsFollower(alone, new(0));
            Assert.Equal(ErrorCode.CorruptMessage, alone[0].Error);
        }

        Assert.Equal(0, log.LogEndOffset.Value);
    }

    /// <summary>
    /// DeleteRecords moved the leader's log start offset into a batch. The follower starts there and receives the whole
    /// batch.
    /// </summary>
    [Fact]
    public void A_log_that_starts_inside_a_batch_accepts_the_whole_batch()
    {
        var fixture = new LogFixture();
        var log = fixture.Create();
        Append(log, 0, BatchAt(0, 0));
        log.TruncateFullyAndStartAt(new(12));
        Assert.Equal([ErrorCode.OffsetOutOfRange], Append(log, 1, BatchAt(8, 1, "8", "9")));
        Assert.Equal(
            [ErrorCode.None, ErrorCode.None],
            Append(log, 1, BatchAt(10, 1, "10", "11", "12", "13"), BatchAt(14, 1))
        );
        Assert.Equal((12L, 15L), (log.LogStartOffset.Value, log.LogEndOffset.Value));
        Assert.Equal([(12L, "12"), (13, "13"), (14, "14")], log.Records());
        log.Close();
        var reopened = fixture.Open(clean: true, recoveryPoint: 15, logStartOffset: 12);
        Assert.Equal([(12L, "12"), (13, "13"), (14, "14")], reopened.Records());
    }

    /// <summary>
    /// This replica led epoch 5 without appending. The new leader has records of epoch 4 at that offset.
    /// </summary>
    [Fact]
    public void Truncating_to_the_log_end_removes_an_epoch_without_records()
    {
        var log = new LogFixture().Create();
        Append(log, 4, BatchAt(0, 4));
        log.AssignEpoch(new(5));
        Assert.Equal([ErrorCode.FencedLeaderEpoch], Append(log, 6, BatchAt(1, 4)));
        Assert.False(log.TruncateTo(log.LogEndOffset));
        Assert.Equal(new LeaderEpoch(4), log.LatestEpoch);
        Assert.Equal([ErrorCode.None], Append(log, 6, BatchAt(1, 4)));
    }
}
