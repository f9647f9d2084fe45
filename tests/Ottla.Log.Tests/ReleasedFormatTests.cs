using System.Text;
using Ottla.Log.Importing;
using Ottla.Log.Scrubbing;
using Ottla.Log.Segments;
using Ottla.Log.State;
using Ottla.Log.Tests.Scrubbing;
using Ottla.Protocol.Batches;
using static Ottla.Log.Tests.Scrubbing.DamageFixture;

namespace Ottla.Log.Tests;

/// <summary>
/// Spells out what releases store only after damage, a scrub or a compaction, or use only in an election. The archives
/// of `StoredDataTests` cannot show that. Never change these bytes, because users have them on their disks.
/// </summary>
public sealed class ReleasedFormatTests
{
    /// <summary>A batch without records that stands for the lost offsets 10 to 14.</summary>
    private static readonly byte[] StoredGap = Convert.FromHexString(
        "000000000000000A" // base offset
            + "00000031" // length
            + "00000000" // leader epoch
            + "02" // magic
            + "FDCBB849" // CRC
            + "0000" // attributes
            + "00000004" // last offset delta
            + "0000000000000000" // base timestamp, which marks a gap
            + "FFFFFFFFFFFFFFFF" // maximum timestamp
            + "FFFFFFFFFFFFFFFF" // producer ID
            + "FFFF" // producer epoch
            + "00000000" // base sequence
            + "00000000" // record count
    );

    private readonly DamageFixture _replica = new();

    [Fact]
    public void The_kinds_of_damage_keep_the_numbers_of_release_191e6b3e() =>
        Assert.Equal([0, 1, 2], [(int)DamageKind.Corrupt, (int)DamageKind.Missing, (int)DamageKind.Gap]);

    [Fact]
    public void The_digest_of_a_segment_is_computed_as_in_release_191e6b3e()
    {
        Assert.True(BatchHeader.TryRead(StoredGap, out var header));
        Assert.Equal(0xE7AFCF6A4559DE38UL, default(SegmentDigest).With(header).With(header).Value);
    }

    [Theory]
    [InlineData("2000 1000 15 weather-0\n", 15, "weather-0")]
    [InlineData("2000 1000 0 \n", 0, "")]
    public void The_scrub_position_of_release_191e6b3e_is_read(string line, long offset, string partition)
    {
        Store("/a/ottla-scrub", line);
        Assert.Equal(
            new ScrubPosition(StartedMs: 2000, CompletedMs: 1000, offset, partition),
            ScrubPosition.Read(_replica.Hosted.Directory)
        );
    }

    [Fact]
    public void A_settled_gap_of_release_a2108977_is_recognized_and_is_not_damage()
    {
        _replica.Restart(isClean: true, () =>
        {
            _replica.DeleteSegment(10);
            _replica.Disk.DeleteFile($"{Folder}/ottla-segments");
            _replica.Disk.Replace(PathOf(10), StoredGap);
        });
        Assert.True(BatchHeader.TryRead(StoredGap, out var header) && GapHeader.Matches(header));
        Assert.Equal([8, 9, 15, 16], _replica.Log.Records().Select(r => r.Offset).Where(o => o is > 7 and < 17));
        _replica.AssertStaysHealthy();
    }

    [Fact]
    public void An_unknown_lost_end_of_release_a2108977_is_read()
    {
        _replica.Restart(isClean: true, () =>
            Store("/a/replication-offset-checkpoint", "0\n1\nweather 0 9223372036854775807\n")
        );
        Assert.False(_replica.Hosted.LostEnd!.IsKnown);
        Assert.Equal(0, _replica.Hosted.HighWatermark.Value);
    }

    [Fact]
    public void The_published_starts_of_release_eb9ea85a_are_read()
    {
        _replica.Restart(isClean: true, () =>
        {
            Store("/a/log-start-offset-checkpoint", "0\n1\nweather 0 4\n");
            Store($"{Folder}/leader-epoch-checkpoint", "0\n1\n0 4\n");
            Store("/a/ottla-published-starts", "0\n1\nweather 0 2\n");
        });
        Assert.Equal(2, _replica.Hosted.PublishedStart.Value);
    }

    [Fact]
    public void The_removal_file_of_release_eb9ea85a_is_read()
    {
        var stored = Convert.FromHexString(
            "0000000000000002" // removed below this offset
                + "0000000000000000" // up to this leader epoch
                + "00000000000003E8" // first deferred horizon
                + "00000000000007D0" // last deferred horizon
                + "000000000000000F" // cleaned up to
                + "0000000000000BB8" // next horizon
                + "0000000000000012" // the copy is complete at
                + "0000000000000007" // leader epoch of the copy
        );
        _replica.Restart(isClean: true, () => _replica.Disk.Replace($"{Folder}/ottla-removals", stored));
        var removals = _replica.Log.State.TombstoneRemovals;
        Assert.Equal(2, removals.RemovedBelowOffset);
        Assert.Equal(new DeferredRemoval(FirstMs: 1000, LastMs: 2000), removals.Deferred);
        Assert.Equal(new NextRemoval(CleanedUpTo: 15, HorizonMs: 3000), removals.NextRemoval);
        Assert.Equal(new CompactedCopy(CompleteAt: new(18), Epoch: new(7)), removals.Copy);
    }

    private void Store(string path, string text) => _replica.Disk.Replace(path, Encoding.UTF8.GetBytes(text));
}
