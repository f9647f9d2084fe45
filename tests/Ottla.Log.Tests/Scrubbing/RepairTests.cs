using Ottla.Log.Appending;
using Ottla.Log.Scrubbing;
using Ottla.Log.Tests.Directories;
using Ottla.Protocol.Primitives;

namespace Ottla.Log.Tests.Scrubbing;

public sealed class RepairTests
{
    private readonly DamageFixture _replica = new();

    [Fact]
    public void A_power_loss_at_any_step_of_a_repair_keeps_the_later_records_and_serves_no_damage()
    {
        for (var (calls, isComplete) = (0, false); !isComplete; calls++)
        {
            var replica = new DamageFixture();
            replica.DamageOneBatch();
            replica.Scrub();
            replica.Node.CallsUntilCrash = calls;
            var failure = Xunit.Record.Exception(() => replica.Repair());
            Assert.True(failure is null or SimulatedCrashException, failure?.ToString());
            isComplete = failure is null;
            replica.Node.CallsUntilCrash = null;
            replica.Disk.Crash(new Random(calls));
            replica.Start();
            replica.AssertHeals();
        }
    }

    [Theory]
    [InlineData(7)]
    [InlineData(15)]
    [InlineData(70)]
    public void A_donor_with_another_offset_epoch_or_value_is_refused(int position)
    {
        using var repair = BeginRepairOfOneBatch();
        _replica.Donor[11][position] ^= 4;
        Assert.False(repair.AppendFromDonor(_replica.RecordsFrom(11)));
    }

    [Fact]
    public void Records_above_the_high_watermark_of_the_donor_need_the_local_epoch()
    {
        using var repair = BeginRepairOfOneBatch();
        _replica.Donor[11][15] ^= 4;
        Assert.False(repair.AppendFromDonor(_replica.RecordsFrom(11, highWatermark: 11, sharesHistory: true)));
        _replica.Donor[11][15] ^= 4;
        Assert.True(repair.AppendFromDonor(_replica.RecordsFrom(11, highWatermark: 11, sharesHistory: true)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_deletion_or_truncation_during_a_repair_cancels_the_swap(bool isDeleted)
    {
        using var repair = BeginRepairOfOneBatch();
        Assert.True(repair.AppendFromDonor(_replica.RecordsFrom(11)));
        if (isDeleted)
            _replica.Directories.Delete(DirectoriesFixture.P(0));
        else
            _replica.Log.TruncateTo(new(13));
        Assert.Equal(RepairOutcome.Changed, repair.Finish("broker 2", _replica.Directories.Cleaner));
    }

    [Fact]
    public void A_donor_that_has_compacted_a_lost_record_away_is_refused()
    {
        _replica.Node.Settings = _replica.Node.Settings with { Compact = true };
        _replica.Restart(isClean: true, () => _replica.DeleteSegment(10));
        var tombstone = _replica.Donor[12];
        _replica.Donor[12] = [];
        Assert.Equal(RepairOutcome.Unproven, _replica.Repair());
        Assert.Equal(ErrorCode.KafkaStorageError, _replica.ErrorAt(10));
        _replica.Donor[12] = tombstone;
        _replica.AssertHeals();
    }

    [Theory]
    [InlineData(0, 1, false)]
    [InlineData(0, 1, true)]
    [InlineData(200, 1, false)]
    [InlineData(200, -1, false)]
    public void A_segment_whose_length_has_changed_is_repaired_after_a_crash(
        int bytesBeforeEnd,
        int added,
        bool isCompacted
    )
    {
        if (isCompacted)
            _replica.Log.Integrity.PersistHasOffsetGaps();
        _replica.Restart(isClean: false, () => Resize(bytesBeforeEnd, added));
        _replica.Scrub();
        _replica.AssertHeals();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(-1)]
    public void A_segment_whose_batches_are_shifted_while_the_broker_runs_is_repaired(int added)
    {
        Resize(bytesBeforeEnd: 300, added);
        _replica.Scrub();
        _replica.AssertHeals();
    }

    [Fact]
    public void A_range_of_unknown_size_needs_space_for_what_is_copied()
    {
        _replica.Restart(isClean: false, () =>
        {
            _replica.DeleteSegment(0);
            _replica.Disk.DeleteFile($"{DamageFixture.Folder}/ottla-segments");
        });
        using var repair = _replica.BeginRepair();
        Assert.Equal(0, repair.PendingCopy!.Range.Bytes);
        _replica.Disk.CapacityBytes = _replica.Disk.UsedBytes + 100_000;
        Assert.True(repair.HasSpace(additionalBytes: 1_000));
        Assert.False(repair.HasSpace(additionalBytes: 40_000));
    }

    [Fact]
    public void A_follower_takes_neither_a_hole_nor_a_changed_base_offset()
    {
        Assert.Equal(0, OffsetGaps.CountAppendableBytes(_replica.DonorFrom(15), new(10), sourceMayHaveGaps: false));
        Assert.Equal(
            _replica.DonorFrom(15).Length,
            OffsetGaps.CountAppendableBytes(_replica.DonorFrom(15), new(10), sourceMayHaveGaps: true)
        );
        _replica.Donor[16][6] = 1;
        Assert.Equal(
            _replica.Donor[15].Length,
            OffsetGaps.CountAppendableBytes(_replica.DonorFrom(15), new(15), sourceMayHaveGaps: true)
        );
    }

    [Fact]
    public void A_repair_does_not_make_a_segment_younger_for_retention()
    {
        _replica.DamageOneBatch();
        _replica.Scrub();
        var writtenMs = _replica.Log.State.Segments[2].LastWriteMs;
        _replica.Node.Advance(86_400_000);
        _replica.AssertHeals();
        Assert.InRange(_replica.Log.State.Segments[2].LastWriteMs, Batches.Time, writtenMs);
    }

    /// <summary>Inserts or removes bytes in the third segment, as an editor or a transfer in text mode does.</summary>
    private void Resize(int bytesBeforeEnd, int added) => _replica.Change(DamageFixture.PathOf(10), file =>
        {
            var bytes = _replica.Disk.ReadAll(DamageFixture.PathOf(10), int.MaxValue);
            file.SetLength(bytes.Length + added);
            file.Write(bytes.Length + added - bytesBeforeEnd, bytes.AsSpan(^bytesBeforeEnd));
        });

    private SegmentRepair BeginRepairOfOneBatch()
    {
        _replica.DamageOneBatch();
        _replica.Scrub();
        return _replica.BeginRepair();
    }
}
