using Ottla.Log.Reading;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.Log.Tests;

public sealed class ReadTests
{
    [Fact]
    public void Fetch_inside_a_batch_returns_the_whole_batch()
    {
        var log = new LogFixture().Create();
        log.Append(0, Batches.Of("a"), Batches.Of("b", "c", "d"), Batches.Of("e"));
        var slice = log.Read(new(2), int.MaxValue, new HighWatermark(log.LogEndOffset), true);
        Assert.Equal((new Offset(1), new Offset(5)), (slice.FirstOffset, slice.NextOffset));
        Assert.Equal([1L, 4], Batches.Headers(slice.Bytes()).Select(header => header.BaseOffset.Value));
    }

    [Fact]
    public void A_read_at_the_log_end_is_empty_and_a_read_outside_the_log_is_out_of_range()
    {
        var log = new LogFixture().Create();
        Assert.Equal(
            (ErrorCode.None, 0),
            log.Read(new(0), 100, new HighWatermark(new(0)), true) is var none ? (none.Error, none.Length) : default
        );
        log.AppendOne(Batches.Of("a"));
        Assert.Equal(
            (ErrorCode.None, 0),
            log.Read(new(1), 100, new HighWatermark(new(1)), true) is var end ? (end.Error, end.Length) : default
        );
        Assert.Equal(ErrorCode.OffsetOutOfRange, log.Read(new(2), 100, new HighWatermark(new(1)), true).Error);
        log.DeleteRecords(new(1));
        Assert.Equal(ErrorCode.OffsetOutOfRange, log.Read(new(0), 100, new HighWatermark(new(1)), true).Error);
    }

    [Fact]
    public void Reads_return_whole_batches_and_can_exceed_the_limit_for_the_first_batch()
    {
        var log = new LogFixture().Create();
        var one = Batches.Of(new string('y', 10_000));
        log.Append(0, [.. Enumerable.Repeat(one, 10)]);
        Assert.Equal(one.Length, log.Read(new(0), 100, new HighWatermark(log.LogEndOffset), true).Bytes().Length);
        Assert.Null(log.Read(new(0), 100, new HighWatermark(log.LogEndOffset), false).Records);
        Assert.Equal(
            3 * one.Length,
            log.Read(new(0), 35_000, new HighWatermark(log.LogEndOffset), true).Bytes().Length
        );
        Assert.Equal(
            3 * one.Length,
            log.Read(new(4), 3 * one.Length, new HighWatermark(log.LogEndOffset), false).Bytes().Length
        );
    }

    [Fact]
    public void Reads_stop_at_the_high_watermark()
    {
        var log = new LogFixture().Create();
        log.Append(0, Batches.Of("a"), Batches.Of("b", "c"), Batches.Of("d"));
        var slice = log.Read(new(0), int.MaxValue, new HighWatermark(new(3)), true);
        Assert.Equal(new Offset(3), slice.NextOffset);
        Assert.Equal([0L, 1], Batches.Headers(slice.Bytes()).Select(header => header.BaseOffset.Value));
        Assert.Null(log.Read(new(3), int.MaxValue, new HighWatermark(new(3)), true).Records);
        Assert.Null(log.Read(new(4), int.MaxValue, new HighWatermark(new(3)), true).Records);
    }

    [Fact]
    public void A_corrupt_offset_index_hides_no_record()
    {
        const string Index = "00000000000000000000.index";
        var fixture = new LogFixture();
        fixture.Settings = fixture.Settings with { IndexIntervalBytes = 0 };
        var log = fixture.Create();
        for (var i = 0; i < 12; i++)
            log.AppendOne(Batches.Of($"{i}"));
        log.Close();
        var original = fixture.Bytes(Index);
        for (var at = 0; at < original.Length; at++)
        {
            foreach (var flipped in (byte[])[1, 16, 128, 255])
            {
                var corrupted = (byte[])original.Clone();
                corrupted[at] ^= flipped;
                fixture.Overwrite(Index, corrupted);
                log = fixture.Open(clean: true, recoveryPoint: 12);
                for (var offset = 0; offset < 12; offset++)
                {
                    var slice = log.Read(new(offset), 1, new HighWatermark(log.LogEndOffset), true);
                    Assert.Equal(
                        (at, offset, ErrorCode.None, offset),
                        (at, offset, slice.Error, (int)slice.FirstOffset.Value)
                    );
                    Assert.Equal(
                        [offset],
                        Batches.Headers(slice.Bytes()).Select(header => (int)header.BaseOffset.Value)
                    );
                }

                // A timestamp lookup uses the offset index to find the position of the log start.
                log.DeleteRecords(new(5));
                Assert.Equal((at, 5), (at, log.OffsetForTimestamp(0)?.Offset.Value));
            }
        }
    }

    [Fact]
    public void Every_offset_is_found_with_any_index_and_any_number_of_open_files()
    {
        foreach (var interval in (int[])[0, 100, 4096])
        {
            var fixture = new LogFixture(handlesMax: 1);
            fixture.Settings = fixture.Settings with { IndexIntervalBytes = interval, SegmentBytes = 5000 };
            var log = fixture.Create();
            for (var i = 0; i < 300; i++)
                log.AppendOne(Batches.Of([.. Enumerable.Range(0, 1 + i % 3).Select(k => $"{i}/{k}")]));
            for (var o = 0; o < log.LogEndOffset.Value; o++)
            {
                var header = Batches
                    .Headers(log.Read(new(o), 1, new HighWatermark(log.LogEndOffset), true).Bytes())
                    .Single();
                Assert.True(header.BaseOffset.Value <= o && header.LastOffset.Value >= o);
            }

            Assert.True(fixture.Disk.OpenFiles <= 1);
        }
    }

    [Fact]
    public void Offsets_that_compaction_removed_are_skipped()
    {
        var log = new LogFixture().Create();
        AppendAt(log, 2, 10);
        log.Roll();
        AppendAt(log, 50);
        Assert.Equal(
            new Offset(10),
            log.Read(new(3), 1, new HighWatermark(log.LogEndOffset), true) is var slice ? slice.FirstOffset : default
        );
        slice.Records!.Dispose();
        Assert.Equal([(2L, "2"), (10, "10"), (50, "50")], log.Records());
        Assert.Null(log.Read(new(11), 1, new HighWatermark(new(40)), true).Records);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_read_without_records_tells_why_whatever_was_read_before(bool wasReadBefore)
    {
        var log = new LogFixture().Create();
        AppendAt(log, 0, 10);
        if (wasReadBefore)
            log.ReadToEnd(new(0), 1, atLeastOneBatch: true).Bytes();

        (ReadOutcome, long) Read(long from, long upTo)
        {
            var slice = log.Read(new(from), maxBytes: 1, new HighWatermark(new(upTo)), atLeastOneBatch: false);
            return (slice.Outcome, slice.NextOffset.Value);
        }

        Assert.Equal((ReadOutcome.Gap, 10), Read(from: 1, upTo: 10));
        Assert.Equal((ReadOutcome.Gap, 5), Read(from: 1, upTo: 5));
        Assert.Equal((ReadOutcome.NothingYet, 1), Read(from: 1, upTo: 11));
        Assert.Equal((ReadOutcome.End, 10), Read(from: 10, upTo: 10));
        Assert.Equal((ReadOutcome.End, 11), Read(from: 11, upTo: 11));
        Assert.Equal((ReadOutcome.Failed, -1), Read(from: 12, upTo: 11));
    }

    [Fact]
    public void A_negative_size_limit_returns_no_batch_beyond_the_high_watermark()
    {
        var log = new LogFixture().Create();
        AppendAt(log, 0, 10);
        log.ReadToEnd(new(0), 1, atLeastOneBatch: true).Bytes();

        var slice = log.Read(new(1), maxBytes: -1, new HighWatermark(new(10)), atLeastOneBatch: true);

        Assert.Equal(ReadOutcome.Gap, slice.Outcome);
    }

    [Fact]
    public void A_consumer_that_reads_in_order_needs_neither_index_nor_scan()
    {
        var reads = 0;
        var fixture = new LogFixture(before: call =>
            reads += call.Operation == Ottla.Runtime.Files.FileOperation.Read ? 1 : 0
        )
        {
            ChecksCaches = false,
        };
        var log = fixture.Create();
        log.AppendOne(Batches.Of("a"));
        log.Read(new(0), 1 << 20, new HighWatermark(log.LogEndOffset), true).Records!.Dispose();
        reads = 0;
        for (var i = 1; i < 20; i++)
        {
            log.AppendOne(Batches.Of("x"));
            var slice = log.Read(new(i), 1 << 20, new HighWatermark(log.LogEndOffset), true);
            Assert.Equal(i + 1, slice.NextOffset.Value);
            slice.Records!.Dispose();
        }

        Assert.Equal(0, reads);
    }

    [Fact]
    public void A_slice_stays_readable_while_its_segment_is_deleted_and_its_directory_moves()
    {
        var fixture = new LogFixture(handlesMax: 1);
        fixture.Settings = fixture.Settings with { RetentionBytes = 0 };
        var log = fixture.Create();
        log.AppendOne(Batches.Of("a"));
        var slice = log.Read(new(0), 1 << 20, new HighWatermark(log.LogEndOffset), true);
        log.ApplyRetention(log.LogEndOffset);
        log.RenameTo("/data/weather-0.gone");
        Assert.Single(Batches.Headers(slice.Bytes()));
        Assert.True(fixture.Disk.DirectoryExists("/data/weather-0.gone"));
        Assert.False(fixture.Disk.DirectoryExists(LogFixture.Directory));
        log.AppendOne(Batches.Of("b"));
        Assert.Equal([(1L, "b")], log.Records());
    }

    [Fact]
    public void The_first_record_at_or_after_a_time_is_found()
    {
        var fixture = new LogFixture();
        fixture.Settings = fixture.Settings with { IndexIntervalBytes = 0, SegmentBytes = 250 };
        var log = fixture.Create();
        foreach (var time in (long[])[5000, 9000, 7000, 12_000, 11_000])
            log.AppendOne(Batches.At(time, "x"));
        log.AppendOne(
            Batches.Of(
                new BatchOptions { Compression = CompressionType.Gzip },
                (13_000, "a"),
                (15_000, "b"),
                (14_000, "c")
            )
        );
        long? At(long time) => log.OffsetForTimestamp(time)?.Offset.Value;
        Assert.Equal(
            [0L, 0, 1, 1, 3, 3, 5, 6, 6, null],
            new long?[]
            {
                At(1),
                At(5000),
                At(5001),
                At(9000),
                At(9001),
                At(12_000),
                At(12_001),
                At(13_001),
                At(15_000),
                At(15_001),
            }
        );
        Assert.Equal(new TimestampedOffset(15_000, new(6), new(0)), log.MaxTimestampOffset());
        log.DeleteRecords(new(4));
        Assert.Equal(4, At(1));
    }

    [Fact]
    public void The_maximum_timestamp_is_restored_after_a_restart()
    {
        foreach (var clean in (bool[])[true, false])
        {
            var fixture = new LogFixture();
            var log = fixture.Create();
            Assert.Null(log.MaxTimestampOffset());
            foreach (var time in (long[])[5000, 9000, 7000])
                log.AppendOne(Batches.At(time, "x"));
            log.Close(clean);
            var reopened = fixture.Open(clean, recoveryPoint: clean ? 3 : 0);
            Assert.Equal(new TimestampedOffset(9000, new(1), new(0)), reopened.MaxTimestampOffset());
            Assert.Equal(1, reopened.OffsetForTimestamp(8000)!.Value.Offset.Value);
        }
    }

    [Fact]
    public void The_last_batch_of_a_log_is_found_in_its_last_segment_with_records()
    {
        var log = new LogFixture().Create();
        log.Append(0, Batches.Of("a", "b"), Batches.Of("c"));
        log.Roll();
        Assert.Equal(2, LastBatch.Of(log.State)?.BaseOffset.Value);
    }

    private static void AppendAt(PartitionLog log, params long[] offsets)
    {
        var batches = offsets.Select(offset => Batches.Pending(Batches.WithOffset(offset, $"{offset}")));
        log.AppendAsFollower([.. batches], new(0));
    }
}
