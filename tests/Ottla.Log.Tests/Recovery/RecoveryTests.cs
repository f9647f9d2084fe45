using Ottla.Log.Recovery;
using Ottla.Log.Segments;
using Ottla.Protocol.Batches;

namespace Ottla.Log.Tests.Recovery;

public sealed class RecoveryTests
{
    private const string FirstLog = "00000000000000000000.log";
    private const string FirstIndex = "00000000000000000000.index";
    private const string FirstTimeIndex = "00000000000000000000.timeindex";

    private readonly LogFixture _fixture = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_segment_that_ends_at_the_checkpointed_recovery_point_is_flushed_before_the_next_one_starts(
        bool isTruncated
    )
    {
        string[] files = ["00000000000000000000.log", "00000000000000000000.txnindex"];
        for (var seed = 0; seed < 20; seed++)
        {
            var fixture = new LogFixture(canCrash: true);
            fixture.Settings = fixture.Settings with { SegmentBytes = 200 };
            var log = fixture.Create();
            log.AppendOne(Batches.InTransaction(7, 0, 0, "aborted"));
            log.AppendMarker(Batches.Marker(commits: false, 7, 0));
            log.Close();
            log = fixture.Open(clean: isTruncated, recoveryPoint: 2);
            if (isTruncated)
            {
                log.TruncateTo(new(1));
                log.AppendMarker(Batches.Marker(commits: false, 7, 0));
            }

            log.AppendOne(Batches.Of("in the next segment"));
            var expected = files.Select(fixture.Bytes).ToList();
            fixture.Disk.Crash(new Random(seed));
            Assert.Equal(expected, files.Select(fixture.Bytes));
        }
    }

    [Fact]
    public void Indexes_rebuilt_below_the_recovery_point_survive_a_power_loss()
    {
        const string Aborted = "00000000000000000000.txnindex";
        for (var seed = 0; seed < 20; seed++)
        {
            var fixture = new LogFixture(canCrash: true);
            fixture.Settings = fixture.Settings with { SegmentBytes = 200 };
            var log = fixture.Create();
            log.AppendOne(Batches.InTransaction(7, 0, 0, "aborted"));
            log.AppendMarker(Batches.Marker(commits: false, 7, 0));
            log.AppendOne(Batches.Of("in the next segment"));
            log.Close();
            var expected = fixture.Bytes(Aborted);
            fixture.Open(clean: false, recoveryPoint: 10);
            fixture.Disk.Crash(new Random(seed));
            Assert.Equal(expected, fixture.Bytes(Aborted));
        }
    }

    [Fact]
    public void An_abort_that_recovery_has_removed_does_not_return_after_a_power_loss()
    {
        var fixture = new LogFixture(canCrash: true);
        fixture.Settings = fixture.Settings with { SegmentBytes = 200 };
        var log = fixture.Create();
        log.AppendOne(Batches.InTransaction(7, 0, 0, "committed"));
        var withoutMarker = fixture.Bytes(FirstLog);
        log.AppendMarker(Batches.Marker(commits: false, 7, 0));
        log.Close();
        fixture.Overwrite(FirstLog, withoutMarker);

        log = fixture.Open(clean: false);
        log.AppendMarker(Batches.Marker(commits: true, 7, 0));
        log.AppendOne(Batches.Of("in the next segment"));
        log.Flush();
        fixture.Disk.Crash();

        Assert.Empty(fixture.Bytes("00000000000000000000.txnindex"));
    }

    [Fact]
    public void A_torn_tail_is_truncated_and_all_earlier_records_are_kept()
    {
        var whole = Batches.Of("torn");
        for (var kept = 1; kept < whole.Length; kept++)
        {
            var fixture = new LogFixture();
            fixture.Create().Append(0, Batches.Of("a"), Batches.Of("b"));
            fixture.AppendGarbage(FirstLog, whole[..kept]);
            var log = fixture.Open(clean: false);
            Assert.Equal(new LogRecovery(1, fixture.Bytes(FirstLog).Length + kept, kept), log.Recovery);
            Assert.Equal(["a", "b"], log.Values());
            log.AppendOne(Batches.Of("c"));
            Assert.Equal(["a", "b", "c"], log.Values());
        }
    }

    [Fact]
    public void A_batch_with_a_wrong_checksum_ends_the_log()
    {
        _fixture.Create().Append(0, Batches.Of("a"), Batches.Of("b"), Batches.Of("c"));
        var bytes = _fixture.Bytes(FirstLog);
        bytes[bytes.Length - Batches.Of("c").Length - 1] ^= 1;
        _fixture.Overwrite(FirstLog, bytes);
        var log = _fixture.Open(clean: false);
        Assert.Equal(["a"], log.Values());
        Assert.Equal(1, log.LogEndOffset.Value);
        Assert.Equal(Batches.Of("b").Length + Batches.Of("c").Length, log.Recovery.BytesCut);
    }

    [Fact]
    public void The_log_is_truncated_at_a_batch_whose_offset_goes_backwards()
    {
        _fixture.Create().Append(0, Batches.Of("a"), Batches.Of("b"));
        _fixture.AppendGarbage(
            FirstLog,
            Batches.Of(new BatchOptions { BaseOffset = new(1), PartitionLeaderEpoch = new(0) }, (1, "again"))
        );
        Assert.Equal(["a", "b"], _fixture.Open(clean: false).Values());
    }

    [Fact]
    public void Segments_before_the_recovery_point_are_not_recovered()
    {
        var log = _fixture.Create();
        log.AppendOne(Batches.Of("a"));
        log.Roll();
        log.AppendOne(Batches.Of("b"));
        log.Flush();
        var reopened = _fixture.Open(clean: false, recoveryPoint: 2);
        Assert.Equal(1, reopened.Recovery.SegmentsRecovered);
        Assert.Equal(Batches.Of("b").Length, reopened.Recovery.BytesRecovered);
        Assert.Equal(2, reopened.RecoveryPoint.Value);
    }

    [Fact]
    public void Segments_after_a_corrupt_batch_are_removed()
    {
        var log = _fixture.Create();
        for (var i = 0; i < 3; i++)
        {
            log.AppendOne(Batches.Of($"{i}"));
            log.Roll();
        }

        var bytes = _fixture.Bytes("00000000000000000001.log");
        bytes[^1] ^= 1;
        _fixture.Overwrite("00000000000000000001.log", bytes);
        var reopened = _fixture.Open(clean: false);
        Assert.Equal(["0"], reopened.Values());
        Assert.Equal([0L, 1], reopened.DescribeSegments().Select(segment => segment.BaseOffset.Value));
        Assert.Equal(1, reopened.AppendOne(Batches.Of("new")).BaseOffset.Value);
        Assert.Equal(["0", "new"], reopened.Values());
    }

    [Fact]
    public void Only_the_producer_snapshot_is_opened_after_a_clean_shutdown()
    {
        var opened = new List<string>();
        var fixture = new LogFixture(before: call =>
        {
            if (call.Operation == Ottla.Runtime.Files.FileOperation.Open)
                opened.Add(Path.GetExtension(call.Path));
        });
        var log = fixture.Create();
        log.Append(4, Batches.Of("a"), Batches.Of("b"));
        log.Close();
        var closed = FolderAtShutdown.Of(log.State);
        opened.Clear();
        var reopened = fixture.Open(clean: true, recoveryPoint: 2, closed: closed);
        Assert.Equal(2, reopened.LogEndOffset.Value);
        Assert.Equal([".snapshot"], opened);
        reopened.Close();
        Assert.Single(opened);
        Assert.Equal(["a", "b"], reopened.Values());
    }

    [Fact]
    public void The_end_of_a_clean_log_without_a_snapshot_is_found_by_scanning()
    {
        _fixture.Settings = _fixture.Settings with { IndexIntervalBytes = 0 };
        var log = _fixture.Create();
        for (var i = 0; i < 20; i++)
            log.AppendOne(Batches.Of($"{i}"));
        log.Close();
        _fixture.Disk.DeleteFile($"{LogFixture.Directory}/00000000000000000020.snapshot");
        Assert.Equal(20, _fixture.Open(clean: true, recoveryPoint: 20).LogEndOffset.Value);
        Assert.Equal(20, _fixture.Open(clean: true).LogEndOffset.Value);
    }

    [Fact]
    public void A_clean_shutdown_trims_the_indexes()
    {
        _fixture.Settings = _fixture.Settings with { IndexIntervalBytes = 0 };
        var log = _fixture.Create();
        for (var i = 0; i < 3; i++)
            log.AppendOne(Batches.At(1000 + i, "x"));
        log.Close();
        Assert.Equal(2 * OffsetIndex.EntryBytes, _fixture.Bytes(FirstIndex).Length);
        Assert.Equal(2 * TimeIndex.EntryBytes, _fixture.Bytes(FirstTimeIndex).Length);
    }

    [Fact]
    public void Preallocated_indexes_of_a_killed_Kafka_are_read_without_their_zeros()
    {
        _fixture.Settings = _fixture.Settings with { IndexIntervalBytes = 0, SegmentBytes = 400 };
        var log = _fixture.Create();
        for (var i = 0; i < 12; i++)
            log.AppendOne(Batches.At(1000 + i, "x"));
        log.Close();
        foreach (var name in (string[])[FirstIndex, FirstTimeIndex])
            _fixture.AppendGarbage(name, new byte[4095]);
        var reopened = _fixture.Open(clean: true, recoveryPoint: 12);
        for (var i = 0; i < 12; i++)
            Assert.Equal(i, reopened.OffsetForTimestamp(1000 + i)!.Value.Offset.Value);
        Assert.Equal(12, reopened.Records(maxBytes: 1).Count);
    }

    [Theory]
    [InlineData(FirstIndex)]
    [InlineData(FirstTimeIndex)]
    public void A_missing_or_invalid_index_is_rebuilt(string name)
    {
        foreach (
            var damage in (byte[]?[])
                [null, [1, 2, 3], [0x7f, 0, 0, 0, 0, 0, 0, 1, 0x7f, 0, 0, 0, 0, 0, 0, 1, 0x80, 0, 0, 0, 0, 0, 0, 1]]
        )
        {
            var fixture = new LogFixture();
            fixture.Settings = fixture.Settings with { SegmentBytes = 30_000 };
            var log = fixture.Create();
            for (var i = 0; i < 40; i++)
                log.AppendOne(Batches.At(1000 + i, new string('x', 1000)));
            log.Close();
            var before = fixture.Bytes(name);
            if (damage is null)
                fixture.Disk.DeleteFile($"{LogFixture.Directory}/{name}");
            else
                fixture.Overwrite(name, damage);
            var reopened = fixture.Open(clean: true, recoveryPoint: 40);
            Assert.Equal(5, reopened.OffsetForTimestamp(1005)!.Value.Offset.Value);
            Assert.Equal(
                17,
                reopened.Read(new(17), 1, new HighWatermark(new(40)), true) is var slice ? slice.FirstOffset.Value : 0
            );
            slice.Records!.Dispose();
            Assert.Equal(before, fixture.Bytes(name));
        }
    }

    [Fact]
    public void Leftovers_of_a_crash_are_cleared_away()
    {
        var log = _fixture.Create();
        log.AppendOne(Batches.Of("a"));
        log.Close();
        foreach (
            var name in (string[])
                [
                    "00000000000000000000.log.deleted",
                    "00000000000000000000.log.cleaned",
                    "00000000000000000007.index",
                    "leader-epoch-checkpoint.tmp",
                ]
        )
            _fixture.Overwrite(name, [1]);
        Assert.Equal(["a"], _fixture.Open(clean: true, recoveryPoint: 1).Values());
        Assert.Equal(
            [
                "00000000000000000000.index",
                "00000000000000000000.log",
                "00000000000000000000.timeindex",
                "00000000000000000001.snapshot",
                "leader-epoch-checkpoint",
                "partition.metadata",
            ],
            _fixture.Files()
        );
    }

    [Fact]
    public void An_interrupted_compaction_swap_is_completed()
    {
        var log = _fixture.Create();
        for (var i = 0; i < 3; i++)
        {
            log.AppendOne(Batches.Of($"{i}"));
            log.Roll();
        }

        log.Close();
        _fixture.Overwrite(
            "00000000000000000000.log.swap",
            Batches.Of(new BatchOptions { BaseOffset = new(1), PartitionLeaderEpoch = new(0) }, (1, "compacted"))
        );
        var reopened = _fixture.Open(clean: true, recoveryPoint: 3);
        Assert.Equal([(1L, "compacted"), (2, "2")], reopened.Records());
        Assert.Equal([0L, 2, 3], reopened.DescribeSegments().Select(segment => segment.BaseOffset.Value));
    }

    [Fact]
    public void A_log_start_offset_beyond_the_end_yields_an_empty_log_at_that_offset()
    {
        _fixture.Create().AppendOne(Batches.Of("a"));
        var log = _fixture.Open(clean: false, logStartOffset: 10);
        Assert.Equal((10L, 10L), (log.LogStartOffset.Value, log.LogEndOffset.Value));
        Assert.Equal(10, log.AppendOne(Batches.Of("b")).BaseOffset.Value);
    }

    [Fact]
    public void Snapshots_are_kept_for_each_segment_and_the_end()
    {
        var log = _fixture.Create();
        for (var i = 0; i < 3; i++)
        {
            if (i > 0)
                log.Roll();
            log.AppendOne(Batches.From(1, 0, i, "x"));
        }

        log.Close();
        log = _fixture.Open(clean: true, recoveryPoint: 3);
        log.AppendOne(Batches.From(1, 0, 3, "x"));
        log.Close();
        _fixture.Open(clean: true, recoveryPoint: 4);
        Assert.Equal(
            [1L, 2, 4],
            _fixture
                .Files()
                .Where(name => name.EndsWith(".snapshot", StringComparison.Ordinal))
                .Select(name => long.Parse(name[..20]))
        );
    }

    /// <summary>The disk loses bytes after a clean shutdown.</summary>
    [Theory]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [InlineData(false, false)]
    [InlineData(false, true)]
    public void A_clean_log_with_a_lost_tail_is_recovered_and_stays_usable(bool usesCachedListing, bool atBoundary)
    {
        _fixture.Settings = _fixture.Settings with { IndexIntervalBytes = 0 };
        var log = _fixture.Create();
        for (var i = 0; i < 20; i++)
            log.AppendOne(Batches.From(1, 0, i, $"{i}"));
        log.Close();
        var closed = usesCachedListing ? FolderAtShutdown.Of(log.State) : null;
        var bytes = _fixture.Bytes(FirstLog);
        var truncatedLength = bytes.Length - 10;
        if (atBoundary)
        {
            var reader = new Protocol.Batches.BatchReader(bytes, checkCrc: false);
            for (var i = 0; i < 15; i++)
                Assert.True(reader.Next());
            truncatedLength = bytes.AsSpan().IndexOf(reader.Current);
        }

        _fixture.Overwrite(FirstLog, bytes[..truncatedLength]);
        var reopened = _fixture.Open(clean: true, recoveryPoint: 20, closed: closed);
        var remaining = atBoundary ? 14 : 19;
        Assert.Equal(remaining, reopened.LogEndOffset.Value);
        reopened.AppendOne(Batches.From(1, 0, remaining, "new"));
        Assert.Equal([.. Enumerable.Range(0, remaining).Select(i => $"{i}"), "new"], reopened.Values());
        reopened.Close();
        Assert.Equal(remaining + 1, _fixture.Open(clean: true, recoveryPoint: remaining + 1).Values().Length);
    }

    /// <summary>The topic is no longer compacted, and the recovery point is unknown.</summary>
    [Fact]
    public void Offset_gaps_from_compaction_before_a_policy_change_are_not_treated_as_data_loss()
    {
        byte[] At(long offset, string value) =>
            Batches.Of(
                new Protocol.Batches.BatchOptions { BaseOffset = new(offset), PartitionLeaderEpoch = new(0) },
                (1, value)
            );
        foreach (
            var (hasGapInSegment, cleanedUpTo, kept) in ((bool, long, int)[])
                [(true, 0, 5), (false, 30, 5), (false, 0, 2)]
        )
        {
            var fixture = new LogFixture();
            fixture.Create().Close(clean: false);
            fixture.Overwrite(FirstLog, [.. At(0, "0"), .. At(1, "1")]);
            fixture.Overwrite("00000000000000000020.log", [.. At(20, "20"), .. At(hasGapInSegment ? 25 : 21, "21")]);
            fixture.Overwrite("00000000000000000030.log", At(30, "30"));
            Assert.Equal(kept, fixture.Open(clean: false, recoveryPoint: 0, cleanedUpTo: cleanedUpTo).Values().Length);
        }
    }

    [Theory]
    [InlineData(true, "0")]
    [InlineData(false, "0 1 2")]
    public void A_compacted_log_is_truncated_where_a_segment_lost_whole_batches_in_a_power_loss(
        bool isLost,
        string kept
    )
    {
        _fixture.Settings = _fixture.Settings with { Compact = true };
        var log = _fixture.Create();
        log.AppendOne(Batches.Of("0"));
        var first = _fixture.Bytes(FirstLog);
        log.AppendOne(Batches.Of("1"));
        log.Roll();
        log.AppendOne(Batches.Of("2"));
        log.Close(clean: false);
        if (isLost)
            _fixture.Overwrite(FirstLog, first);
        Assert.Equal(kept.Split(' '), _fixture.Open(clean: false).Values());
        Assert.DoesNotContain(_fixture.Files(), file => file.Contains("ends-at", StringComparison.Ordinal));
    }

    /// <summary>A recovery point checkpointed before a truncation does not cover records appended after it.</summary>
    [Fact]
    public void A_recovery_point_beyond_the_log_end_causes_a_full_recovery()
    {
        _fixture.Settings = _fixture.Settings with { SegmentBytes = 200 };
        var log = _fixture.Create();
        for (var i = 0; i < 6; i++)
            log.AppendOne(Batches.Of($"{i}"));
        log.Close(clean: false);
        var name = _fixture.Files().First(file => file.EndsWith(".log", StringComparison.Ordinal));
        var bytes = _fixture.Bytes(name);
        bytes[^1] ^= 1;
        _fixture.Overwrite(name, bytes);
        var reopened = _fixture.Open(clean: false, recoveryPoint: 100);
        Assert.InRange(reopened.LogEndOffset.Value, 0, 2);
        Assert.Equal(reopened.LogEndOffset.Value, reopened.RecoveryPoint.Value);
    }
}
