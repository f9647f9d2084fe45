using Ottla.Log.Reading;
using Ottla.Log.Scrubbing;
using Ottla.Log.Tests.Compaction;
using Ottla.Log.Tests.Directories;
using Ottla.Protocol.Batches;

namespace Ottla.Log.Tests.Segments;

/// <summary>
/// The first segment has records more than 2^31 offsets above its base offset, as old versions of Kafka could write it.
/// Each record's timestamp is higher than the one before.
/// </summary>
public sealed class OverflowedSegmentTests
{
    private const long Span = 1L << 31;
    private const string Folder = "/a/weather-0";

    private static readonly long[] _offsets = [0, 5, Span + 5, Span + 9, Span + 10];

    private readonly CompactionFixture _fixture = new();

    public OverflowedSegmentTests()
    {
        _fixture.Directories.Close(DirectoriesFixture.Epoch);
        foreach (var file in _fixture.Node.Names(Folder).Where(name => name != "partition.metadata"))
            _fixture.Node.Disk.DeleteFile($"{Folder}/{file}");
        foreach (
            var file in _fixture.Node.Names("/a").Where(name => name.StartsWith("ottla-", StringComparison.Ordinal))
        )
            _fixture.Node.Disk.DeleteFile($"/a/{file}");
        _fixture.Node.Disk.Replace(PathOf(0), [.. _offsets.SelectMany(BatchAt)]);
        _fixture.Node.Disk.Replace(PathOf(2 * Span), []);
        _fixture.Node.Disk.TryFlushVolume("/");
        _fixture.Start();
    }

    private PartitionLog Log => _fixture.Log;

    [Fact]
    public void Its_indexes_are_built_and_loaded_again_without_a_sign_of_damage()
    {
        AssertIntact(_offsets);
        _fixture.Directories.Close(DirectoriesFixture.Epoch);
        _fixture.Start();
        AssertIntact(_offsets);
    }

    [Fact]
    public void It_is_compacted_like_any_other_segment()
    {
        _fixture.AppendBatch(CompactionFixture.Keyed(new(), Batches.Time, ($"{Span + 5}", "newer")));
        _fixture.Roll();
        Assert.Equal(1, _fixture.Clean());
        AssertIntact([0, 5, Span + 9, Span + 10, 2 * Span]);
    }

    [Theory]
    [InlineData(Span + 10)]
    [InlineData(Span + 11)]
    public void Crash_recovery_keeps_its_records_after_a_truncation_has_made_it_active(long end)
    {
        Log.TruncateTo(new(end));
        _fixture.Node.Disk.Crash();
        _fixture.Start();
        AssertIntact([.. _offsets.Where(offset => offset < end)]);
        _fixture.Append(("next", "value"));
        Assert.Equal([0, end], Log.DescribeSegments().Select(segment => segment.BaseOffset.Value));
    }

    [Fact]
    public void A_corrupt_base_offset_of_the_last_batch_does_not_move_the_log_end()
    {
        _fixture.Directories.Close(DirectoriesFixture.Epoch);
        _fixture.Node.Disk.Replace(PathOf(2 * Span), [.. BatchAt(2 * Span), .. BatchAt(8 * Span)]);
        _fixture.Node.Disk.DeleteFile("/a/.kafka_cleanshutdown");
        _fixture.Start();
        Assert.Equal((2 * Span) + 1, Log.LogEndOffset.Value);
    }

    [Fact]
    public void A_follower_that_copies_it_splits_it_even_if_a_batch_exceeds_the_segment_size()
    {
        var follower = new LogFixture { Settings = _fixture.Node.Settings with { SegmentBytes = 100 } }.Create();
        PendingBatch[] batches = [.. _offsets[2..].Select(BatchAt).Select(Batches.Pending)];
        follower.AppendAsFollower(batches, new(0));
        Assert.Equal([0, .. _offsets[2..]], follower.DescribeSegments().Select(segment => segment.BaseOffset.Value));
    }

    [Fact]
    public void A_batch_that_is_lost_on_every_replica_is_given_up_and_the_others_are_kept()
    {
        var bytes = _fixture.Node.Disk.ReadAll(PathOf(0), int.MaxValue);
        var endOfFourthBatch = _offsets[..4].Sum(offset => BatchAt(offset).Length);
        bytes[endOfFourthBatch - 2] ^= 1;
        _fixture.Directories.Close(DirectoriesFixture.Epoch);
        _fixture.Node.Disk.Replace(PathOf(0), bytes);
        _fixture.Start();
        Scrub();

        using (var repair = new SegmentRepair(_fixture.Hosted, Log.State, Log.State.Segments[0]))
        {
            repair.FillLostOffsets(repair.PendingCopy!.Range.To);
            Assert.Equal(RepairOutcome.Repaired, repair.Finish("", _fixture.Directories.Cleaner));
        }

        Assert.Equal([0, 5, Span + 5, Span + 10], _fixture.Records().Select(record => record.Offset));
    }

    private static string PathOf(long baseOffset) => $"{Folder}/{baseOffset:D20}.log";

    private static long TimestampOf(long offset) => Batches.Time + 1 + Array.IndexOf(_offsets, offset);

    private static byte[] BatchAt(long offset) =>
        CompactionFixture.Keyed(
            new BatchOptions { BaseOffset = new(offset), PartitionLeaderEpoch = new(0) },
            TimestampOf(offset),
            ($"{offset}", new string('x', 5_000))
        );

    private void Scrub()
    {
        var hosted = _fixture.Hosted;
        using var pass = new ScrubPass([ScrubTarget.Whole(hosted)], hosted.Directory, fromDisk: true);
        pass.VerifyWithinBudget(long.MaxValue);
    }

    private void AssertIntact(long[] offsets)
    {
        Assert.Equal(offsets, CompactionFixture.Records(Log, maxBytes: 1).Select(record => record.Offset));
        foreach (var offset in offsets.Intersect(_offsets))
            Assert.Equal(offset, TimeLookup.FirstAtOrAfter(Log.State, TimestampOf(offset))?.Offset.Value);
        Assert.Equal(offsets.MaxBy(TimestampOf), TimeLookup.FindMaxTimestamp(Log.State)?.Offset.Value);

        Scrub();
        Assert.Empty(_fixture.Directories.DamageMonitor.RecentEvents);
    }
}
