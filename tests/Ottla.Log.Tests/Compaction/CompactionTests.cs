using Ottla.Log.Checkpoints;
using Ottla.Log.Compaction;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using static Ottla.Log.Tests.Directories.DirectoriesFixture;

namespace Ottla.Log.Tests.Compaction;

public sealed class CompactionTests
{
    private readonly CompactionFixture _fixture = new();

    [Fact]
    public void The_last_compacted_batch_keeps_its_header_so_that_readers_reach_the_log_end()
    {
        _fixture.Append(("k", "kept"));
        _fixture.AppendBatch(Batches.Of("without a key"));
        _fixture.Roll();
        _fixture.Clean();
        var left = Assert.Single(Batches.Headers(_fixture.Log.ReadToEnd(new(1), 1000, atLeastOneBatch: true).Bytes()));
        Assert.Equal((0, 2), (left.RecordCount, left.NextOffset.Value));
    }

    [Fact]
    public void Records_are_flushed_before_the_older_records_that_they_replace_are_removed()
    {
        _fixture.Append(("k", "old"));
        _fixture.Roll();
        _fixture.Append(("k", "new"));
        _fixture.Roll();
        _fixture.Clean();
        Assert.Equal(0, _fixture.Log.UnflushedMessages);
    }

    [Fact]
    public void The_last_record_of_each_key_stays_at_its_offset()
    {
        for (var round = 0; round < 6; round++)
        {
            for (var key = 0; key < 10; key++)
                _fixture.Append(($"k{key}", $"{round}"));
        }

        _fixture.Roll();
        var end = _fixture.Log.LogEndOffset;
        Assert.True(_fixture.Log.SegmentCount > 5);
        Assert.Equal(1, _fixture.Clean());
        Assert.Equal(Enumerable.Range(0, 10).Select(key => (50L + key, $"k{key}", (string?)"5")), _fixture.Records());
        Assert.Equal((Offset.Zero, end), (_fixture.Log.LogStartOffset, _fixture.Log.LogEndOffset));
        Assert.Equal($"0\n1\nweather 0 {end}\n", _fixture.Node.Text("/a/cleaner-offset-checkpoint"));

        // The next pass merges the compacted segments into one.
        CleanAgain();
        Assert.Equal([0L, 61], _fixture.Log.DescribeSegments().Select(segment => segment.BaseOffset.Value));
    }

    [Fact]
    public void Compacted_batches_keep_their_codec_and_last_offset_for_every_codec()
    {
        foreach (var codec in Enum.GetValues<CompressionType>())
        {
            var fixture = new CompactionFixture();
            fixture.AppendBatch(
                CompactionFixture.Keyed(
                    new BatchOptions { Compression = codec },
                    5,
                    ("a", "old"),
                    ("b", "kept"),
                    ("c", "old")
                )
            );
            fixture.AppendBatch(
                CompactionFixture.Keyed(new BatchOptions { Compression = codec }, 9, ("a", "new"), ("c", "new"))
            );
            fixture.Roll();
            Assert.Equal(1, fixture.Clean());
            Assert.Equal([(1L, "b", "kept"), (3, "a", "new"), (4, "c", "new")], fixture.Records());
            var headers = fixture.Headers();
            Assert.Equal(
                [(0L, 2L, 1, 5L), (3, 4, 2, 9)],
                headers.Select(h => (h.BaseOffset.Value, h.LastOffset.Value, h.RecordCount, h.MaxTimestamp))
            );
            Assert.All(headers, h => Assert.Equal(codec, h.Compression));
        }
    }

    [Fact]
    public void A_compaction_report_is_formatted_in_megabytes_and_seconds()
    {
        var report = new CompactionReport(98_113, 20_000, 100 << 20, 25 << 20, 150 << 20, 30 << 20, 2_500, 0.1, 0);
        Assert.Equal(
            "compacted up to offset 98113 in 2.5 s (60.0 MB/s): 100.0 MB became 25.0 MB (75.0% less), with 20000 keys that were new",
            report.ToString()
        );
        Assert.Equal(0.2, report.RecopiedShare);
        Assert.DoesNotContain("NaN", default(CompactionReport).ToString());
    }

    [Fact]
    public void The_cleaner_reports_its_last_compaction()
    {
        _fixture.Configure(settings => settings with { MaxCompactionLagMs = 1_000 });
        for (var i = 0; i < 10; i++)
            _fixture.Append(("a", $"{i}"), ("b", $"{i}"));
        _fixture.Roll();
        var before = _fixture.Log.SizeInBytes;
        _fixture.Node.Advance(5_000);
        Assert.Equal(default, _fixture.Directories.Cleaner.Last);
        Assert.Equal(1, _fixture.Clean());
        var last = _fixture.Directories.Cleaner.Last;
        Assert.Equal(
            (20, 2, before, _fixture.Log.SizeInBytes, 4_000),
            (last.UpTo, last.Keys, last.BytesBefore, last.BytesAfter, last.OverdueMs)
        );
        Assert.True(last.BytesWritten < last.BytesRead && last.MemoryShare > 0);
        Assert.Equal(last.BytesRead + last.BytesWritten, _fixture.Directories.Cleaner.BytesMoved);
    }

    [Fact]
    public void Records_in_the_active_segment_are_not_removed_and_do_not_replace_older_records()
    {
        _fixture.Append(("a", "1"));
        _fixture.Append(("a", "2"));
        _fixture.Roll();
        _fixture.Append(("a", "3"));
        Assert.Equal(1, _fixture.Clean());
        Assert.Equal([(1L, "a", "2"), (2, "a", "3")], _fixture.Records());
    }

    [Fact]
    public void Records_at_or_above_the_high_watermark_are_ignored()
    {
        for (var i = 0; i < 3; i++)
        {
            _fixture.Append(("a", $"{i}"));
            _fixture.Roll();
        }

        _fixture.Hosted.HighWatermark = new(1);
        _fixture.Clean();
        Assert.Equal(3, _fixture.Records().Count);
        _fixture.Hosted.HighWatermark = new(2);
        _fixture.Clean();
        Assert.Equal([(1L, "a", "1"), (2, "a", "2")], _fixture.Records());
    }

    [Fact]
    public void A_tombstone_gets_a_delete_horizon_in_the_first_pass_and_is_removed_once_it_expires()
    {
        _fixture.Append(("a", "1"), ("b", "1"));
        _fixture.Append(("a", null), ("c", "1"));
        _fixture.Roll();
        Assert.Equal(1, _fixture.Clean());
        Assert.Equal([(1L, "b", "1"), (2, "a", null), (3, "c", "1")], _fixture.Records());
        var marked = Assert.Single(_fixture.Headers(), header => header.HasDeleteHorizon);
        Assert.Equal((2L, _fixture.Node.Clock.NowMs + 1000), (marked.BaseOffset.Value, marked.BaseTimestamp));
        Assert.Equal(Batches.Time, marked.MaxTimestamp);

        _fixture.Node.Advance(999);
        CleanAgain();
        Assert.Contains((2L, "a", null), _fixture.Records());
        Assert.Equal(
            marked.BaseTimestamp,
            Assert.Single(_fixture.Headers(), header => header.HasDeleteHorizon).BaseTimestamp
        );

        _fixture.Node.Advance(1);
        CleanAgain();
        Assert.DoesNotContain((2L, "a", null), _fixture.Records());
        Assert.Contains((3L, "c", "1"), _fixture.Records());
    }

    [Fact]
    public void The_timestamps_of_records_survive_a_horizon()
    {
        using var builder = new BatchBuilder(new BatchOptions { Compression = CompressionType.Lz4 });
        builder.Append(1_000, "a"u8.ToArray(), "x"u8.ToArray(), [new RecordHeader("h", [1, 2])]);
        builder.Append(-1, "b"u8.ToArray(), default);
        builder.Append(9_999_999, "c"u8.ToArray(), default(NullableBytes));
        _fixture.AppendBatch(builder.Build().ToArray());
        _fixture.Roll();
        _fixture.Clean();
        var (header, batch) = Assert.Single(CompactionFixture.BatchesOf(_fixture.Log, 1 << 20));
        Assert.True(header.HasDeleteHorizon);
        using var records = BatchRecords.Open(batch);
        var seen = new List<(long, long, int)>();
        foreach (var record in records)
            seen.Add((record.Offset.Value, record.Timestamp, record.Headers.Count));
        Assert.Equal([(0L, 1_000L, 1), (1, -1, 0), (2, 9_999_999, 0)], seen);
        Assert.Equal(9_999_999, header.MaxTimestamp);
        Assert.Equal(2, _fixture.Log.OffsetForTimestamp(1_001)!.Value.Offset.Value);
    }

    [Fact]
    public void The_batch_with_a_producers_last_sequence_stays_without_its_records()
    {
        _fixture.AppendBatch(CompactionFixture.Keyed(Producer(0), Batches.Time, ("a", "1")));
        _fixture.AppendBatch(CompactionFixture.Keyed(Producer(1), Batches.Time, ("a", "2"), ("b", "2")));
        _fixture.Append(("a", "3"), ("b", "3"));
        _fixture.Roll();
        _fixture.Clean();
        Assert.Equal([(3L, "a", "3"), (4, "b", "3")], _fixture.Records());
        var kept = _fixture.Headers()[0];
        Assert.Equal(
            (1L, 2L, 0, 1, 2),
            (kept.BaseOffset.Value, kept.LastOffset.Value, kept.RecordCount, kept.BaseSequence, kept.LastSequence)
        );
        foreach (var crash in (bool[])[false, true])
        {
            if (crash)
                _fixture.Log.Flush();
            else
                _fixture.Directories.Close(Epoch);
            if (crash)
                _fixture.Node.Disk.Crash();
            _fixture.Start();
            Assert.True(
                _fixture
                    .AppendBatch(CompactionFixture.Keyed(Producer(1), Batches.Time, ("a", "2"), ("b", "2")))
                    .IsDuplicate
            );
        }

        static BatchOptions Producer(int sequence) =>
            new()
            {
                ProducerId = new(7),
                ProducerEpoch = 0,
                BaseSequence = sequence,
            };
    }

    [Fact]
    public void Records_without_a_key_are_removed()
    {
        _fixture.AppendBatch(Batches.Of("no key"));
        _fixture.Append(("a", "1"));
        _fixture.Roll();
        _fixture.Clean();
        Assert.Equal([(1L, "a", "1")], _fixture.Records());
    }

    [Fact]
    public void Compaction_takes_several_passes_when_the_dedupe_buffer_is_too_small()
    {
        _fixture.Directories.Cleaner.Options = _fixture.Directories.Cleaner.Options with { DedupeBufferBytes = 1 };
        for (var round = 0; round < 2; round++)
        {
            for (var key = 0; key < 2500; key++)
                _fixture.Append(($"k{key}", $"{round}"));
        }

        _fixture.Roll();
        Assert.InRange(_fixture.Clean(), 3, 10);
        Assert.Equal(
            Enumerable.Range(0, 2500).Select(key => (2500L + key, $"k{key}", (string?)"1")),
            _fixture.Records()
        );
    }

    [Fact]
    public void The_maximum_compaction_lag_overrides_the_minimum_dirty_ratio()
    {
        _fixture.Configure(settings => settings with { MinCleanableDirtyRatio = 0.5 });
        for (var i = 0; i < 20; i++)
            _fixture.Append(($"k{i}", "x"));
        _fixture.Roll();
        Assert.Equal(1, _fixture.Clean());
        _fixture.Append(("k0", "y"));
        _fixture.Roll();
        Assert.Equal(0, _fixture.Clean());
        _fixture.Configure(settings => settings with { MaxCompactionLagMs = 500 });
        Assert.Equal(0, _fixture.Clean());
        _fixture.Node.Advance(501);
        Assert.Equal(1, _fixture.Clean());
        Assert.Equal(20, _fixture.Records().Count);
    }

    [Fact]
    public void Records_younger_than_the_minimum_compaction_lag_are_not_compacted()
    {
        _fixture.Configure(settings => settings with { MinCompactionLagMs = 100 });
        _fixture.Append(("a", "1"));
        _fixture.Append(("a", "2"));
        _fixture.Roll();
        _fixture.Node.Advance(99);
        Assert.Equal(0, _fixture.Clean());
        _fixture.Node.Advance(1);
        Assert.Equal(1, _fixture.Clean());
        Assert.Equal([(1L, "a", "2")], _fixture.Records());
    }

    [Fact]
    public void A_segment_of_a_compacted_topic_rolls_after_the_maximum_compaction_lag()
    {
        _fixture.Configure(settings => settings with { MaxCompactionLagMs = 1000 });
        _fixture.Append(("a", "1"));
        _fixture.Node.Advance(1001);
        _fixture.Append(("a", "2"));
        Assert.Equal(2, _fixture.Log.SegmentCount);
    }

    [Fact]
    public void Compaction_and_retention_run_only_when_the_cleanup_policy_enables_them()
    {
        _fixture.Configure(settings => settings with { Compact = false, Delete = false, RetentionBytes = 0 });
        _fixture.Append(("a", "1"));
        _fixture.Append(("a", "2"));
        _fixture.Roll();
        Assert.Equal(0, _fixture.Clean());
        _fixture.Directories.ApplyRetention();
        Assert.Equal(2, _fixture.Records().Count);
        _fixture.Configure(settings => settings with { Compact = true, Delete = true });
        _fixture.Directories.ApplyRetention();
        Assert.Empty(_fixture.Records());
        Assert.Equal(2, _fixture.Log.LogStartOffset.Value);
    }

    [Fact]
    public void A_corrupt_log_is_marked_uncleanable_and_the_other_logs_are_compacted()
    {
        Fill(_fixture.Hosted);
        var other = _fixture.Node.Log(_fixture.Directories, 1);
        Fill(other);
        const string name = "/a/weather-0/00000000000000000000.log";
        var bytes = _fixture.Node.Disk.ReadAll(name, 1 << 20);
        bytes[^1] ^= 1;
        using (var file = _fixture.Node.Disk.Open(name, Runtime.Files.OpenFor.Writing))
            file.Write(0, bytes);
        while (_fixture.Directories.Cleaner.Begin() is { } cleaning)
        {
            while (!cleaning.IsDone)
                cleaning.Step();
            cleaning.Dispose();
        }

        Assert.Equal([P(0)], _fixture.Directories.Cleaner.Uncleanable);
        Assert.Equal(bytes, _fixture.Node.Disk.ReadAll(name, 1 << 20));
        Assert.Equal([(1L, "a", "2")], CompactionFixture.Records(other.Log));
        Assert.DoesNotContain(_fixture.Node.Names("/a/weather-0"), file =>
            file.Contains("cleaned", StringComparison.Ordinal)
        );

        void Fill(Ottla.Log.Directories.HostedLog hosted)
        {
            foreach (var value in (string[])["1", "2"])
                hosted.Log.AppendOne(CompactionFixture.Keyed(new BatchOptions(), 1, ("a", value)));
            hosted.Log.Roll();
            hosted.HighWatermark = hosted.Log.LogEndOffset;
        }
    }

    [Fact]
    public void Legacy_messages_are_compacted_and_converted_to_v2_batches_when_rewritten()
    {
        var log = _fixture.Log;
        lock (_fixture.Hosted.Writer)
        {
            AppendAsFollower(LegacyBatches.Plain(0, "a", "1"));
            AppendAsFollower(LegacyBatches.Gzip(3, ("b", "1"), ("a", "2"), ("c", "1")));
            AppendAsFollower(LegacyBatches.Plain(4, "b", null));
            AppendAsFollower(LegacyBatches.Plain(5, "d", "1"));
            log.Roll();
        }

        _fixture.Hosted.HighWatermark = log.LogEndOffset;
        Assert.Equal(1, _fixture.Clean());
        Assert.Equal(
            [(1L, 2, CompressionType.Gzip), (4, 2, CompressionType.None), (5, 1, CompressionType.None)],
            _fixture.Headers().Select(h => (h.BaseOffset.Value, (int)h.Magic, h.Compression))
        );
        var batches = CompactionFixture.BatchesOf(log, 1 << 20);
        using (var left = BatchRecords.Open(batches[0].Batch))
        {
            var seen = new List<(long, string)>();
            foreach (var record in left)
                seen.Add((record.Offset.Value, System.Text.Encoding.UTF8.GetString(record.Key.Span)));
            Assert.Equal([(2L, "a"), (3, "c")], seen);
        }

        Assert.True(batches[1].Header.HasDeleteHorizon);

        void AppendAsFollower(byte[] message)
        {
            PendingBatch[] pending = [Batches.Pending(message)];
            log.AppendAsFollower(pending, new(0));
            Assert.Equal(ErrorCode.None, pending[0].Error);
        }
    }

    [Fact]
    public void The_cleaner_rate_limit_determines_the_wait_time()
    {
        _fixture.Directories.Cleaner.Options = _fixture.Directories.Cleaner.Options with { BytesPerSecondMax = 1000 };
        _fixture.Append(("a", new string('x', 900)));
        _fixture.Roll();
        using var cleaning = _fixture.Directories.Cleaner.Begin()!;
        Assert.InRange(cleaning.Step(), 900, 999);
        _fixture.Node.Advance(500);
        Assert.InRange(_fixture.Directories.Cleaner.WaitMs, 400, 499);
        _fixture.Directories.Cleaner.Options = _fixture.Directories.Cleaner.Options with
        {
            BytesPerSecondMax = double.MaxValue,
        };
        Assert.Equal(0, _fixture.Directories.Cleaner.WaitMs);
    }

    [Fact]
    public void A_compaction_is_aborted_when_its_log_is_truncated_moved_or_deleted()
    {
        foreach (var interruption in (string[])["truncated", "moved", "deleted"])
        {
            for (var steps = 0; steps < 4; steps++)
            {
                var fixture = new CompactionFixture(directories: 2);
                for (var i = 0; i < 30; i++)
                    fixture.Append(($"k{i % 3}", $"{i}"));
                fixture.Roll();
                using (var cleaning = fixture.Directories.Cleaner.Begin()!)
                {
                    for (var i = 0; i < steps; i++)
                        cleaning.Step();
                    Assert.False(cleaning.IsDone);
                    if (interruption == "moved")
                        Assert.Equal(ErrorCode.None, fixture.Directories.BeginMove(P(0), "/b"));
                    else if (interruption == "deleted")
                        fixture.Directories.Delete(P(0));
                    else
                        lock (fixture.Hosted.Writer)
                            fixture.Log.TruncateTo(new(20));
                    cleaning.Step();
                    Assert.Equal((true, false), (cleaning.IsDone, cleaning.HasCleaned));
                }

                Assert.Null(fixture.Directories.Cleaner.Begin() is { } next && interruption == "moved" ? next : null);
                Assert.Empty(fixture.Directories.Cleaner.Uncleanable);
                Assert.All(fixture.Directories.All, directory => Assert.True(directory.IsOnline));
                if (interruption == "deleted")
                    continue;
                var kept = fixture.Records().Select(record => record.Value).ToList();
                var last = interruption == "truncated" ? (string[])["17", "18", "19"] : ["27", "28", "29"];
                Assert.Equal(last, kept.TakeLast(3));
                Assert.DoesNotContain(fixture.Node.Names("/a/weather-0"), name =>
                    name.Contains("cleaned", StringComparison.Ordinal)
                );
            }
        }
    }

    [Fact]
    public void The_cleaner_checkpoint_moves_with_the_log_and_is_lowered_by_a_truncation()
    {
        var fixture = new CompactionFixture(directories: 2);
        for (var i = 0; i < 30; i++)
            fixture.Append(($"k{i % 3}", $"{i}"));
        fixture.Roll();
        Assert.Equal(1, fixture.Clean());
        fixture.Directories.BeginMove(P(0), "/b");
        while (fixture.Hosted.Directory.Path != "/b")
            fixture.Directories.Tick();
        fixture.Directories.WriteCheckpoints();
        Assert.Equal("0\n1\nweather 0 30\n", fixture.Node.Text($"/b/{OffsetCheckpoint.CleanerFile}"));
        Assert.Equal("0\n0\n", fixture.Node.Text($"/a/{OffsetCheckpoint.CleanerFile}"));
        Assert.Equal(3, fixture.Records().Count);

        lock (fixture.Hosted.Writer)
            fixture.Log.TruncateTo(new(29));
        fixture.Directories.Tick();
        Assert.Equal("0\n1\nweather 0 29\n", fixture.Node.Text($"/b/{OffsetCheckpoint.CleanerFile}"));
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 60_000)]
    public void A_running_compaction_removes_nothing_that_new_configs_protect(bool compacts, long minLagMs)
    {
        for (var i = 0; i < 3; i++)
            _fixture.Append(("key", $"{i}"));
        _fixture.Roll();
        using var cleaning = _fixture.Directories.Cleaner.Begin()!;
        cleaning.Step();
        _fixture.Configure(settings => settings with { Compact = compacts, MinCompactionLagMs = minLagMs });
        while (!cleaning.IsDone)
            cleaning.Step();
        Assert.Equal(3, _fixture.Records().Count);
    }

    [Fact]
    public void A_full_disk_aborts_a_compaction_and_a_later_compaction_succeeds()
    {
        _fixture.Append(("stays", "x"));
        for (var i = 0; i < 30; i++)
            _fixture.Append(($"k{i % 3}", $"{i}"));
        _fixture.Roll();
        var before = _fixture.Records();
        _fixture.Node.Disk.CapacityBytes = _fixture.Node.Disk.UsedBytes + 10;
        Assert.False(_fixture.CleanOne());
        Assert.True(_fixture.Hosted.Directory.IsOnline);
        Assert.Equal(before, _fixture.Records());
        Assert.Empty(_fixture.Directories.Cleaner.Uncleanable);
        _fixture.Node.Disk.CapacityBytes = long.MaxValue;
        Assert.True(_fixture.CleanOne());
        Assert.Equal(4, _fixture.Records().Count);
    }

    private void CleanAgain()
    {
        _fixture.Append(("again", $"{_fixture.Log.LogEndOffset}"));
        _fixture.Roll();
        Assert.Equal(1, _fixture.Clean());
    }
}
