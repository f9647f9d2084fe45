using Ottla.Log.Importing;
using Ottla.Log.Recovery;
using Ottla.Log.Scrubbing;
using Ottla.Log.Tests.Directories;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.Log.Tests.Scrubbing;

/// <summary>A compacted replica has lost offsets 10 to 14, and its donor has compacted offsets 1 and 12 away.</summary>
public sealed class RecopyTests
{
    [Fact]
    public void The_copy_has_the_state_of_the_donor_in_all_closed_segments()
    {
        var replica = Damaged();
        replica.Hosted.Directory.CleanerOffsets.Set(DirectoriesFixture.P(0), new(15));
        Assert.Equal(RepairOutcome.Repaired, Recopy(replica));
        AssertEqualsDonor(replica);
        Assert.Equal(Offset.Zero, replica.Hosted.Directory.CleanerOffsets.Find(DirectoriesFixture.P(0)));
        Assert.Equal(13, replica.Log.State.TombstoneRemovals.RemovedBelowOffset);
    }

    [Fact]
    public void A_power_loss_at_any_step_leaves_the_old_state_with_its_marks_or_the_new_one()
    {
        for (var (calls, isComplete) = (0, false); !isComplete; calls++)
        {
            var replica = Damaged();
            replica.Node.CallsUntilCrash = calls;
            var failure = Xunit.Record.Exception(() => Recopy(replica));
            Assert.True(failure is null or SimulatedCrashException, failure?.ToString());
            isComplete = failure is null;
            replica.Node.CallsUntilCrash = null;
            replica.Disk.Crash(new Random(calls));
            replica.Start();
            if (replica.Damage.Any())
                Assert.Equal(RepairOutcome.Repaired, Recopy(replica));
            AssertEqualsDonor(replica);
        }
    }

    [Fact]
    public void A_donor_with_more_bytes_than_a_segment_holds_fills_several()
    {
        var replica = Damaged();
        replica.Donor[10] = Batches.Of(new string('x', 1_000));
        BatchHeader.SetBaseOffset(replica.Donor[10], new(10));
        BatchHeader.SetPartitionLeaderEpoch(replica.Donor[10], new(0));
        replica.Log.Configure(replica.Log.Settings with { SegmentBytes = 200 });
        Assert.Equal(RepairOutcome.Repaired, Recopy(replica));
        Assert.True(replica.Log.SegmentCount > 4);
        AssertEqualsDonor(replica);
    }

    [Fact]
    public void A_gap_that_the_donor_has_compacted_is_cut_at_the_local_segment_boundaries()
    {
        var replica = Damaged();
        Assert.True(BatchHeader.TryRead(GapBatch.Create(10, 17, new(0)), out var gap));
        var compactedGap = new DonorRecords(BatchBuilder.EmptyBatch(gap), new(20), SharesHistory: true);
        using var copy = new SegmentRefetch(replica.Hosted, replica.Log.State, replica.Log.State.Segments[2]);
        Assert.True(copy.AppendFromDonor(replica.RecordsFrom(0) with { HighWatermark = new(10) }));

        Assert.True(copy.AppendFromDonor(compactedGap));

        Assert.Equal(15, copy.NextOffset);
    }

    [Fact]
    public void A_truncation_cancels_the_copy_and_its_files_are_removed()
    {
        var replica = Damaged();
        using (var copy = new SegmentRefetch(replica.Hosted, replica.Log.State, replica.Log.State.Segments[2]))
        {
            Assert.True(copy.AppendFromDonor(replica.RecordsFrom(0)));
            copy.BeginComparison(removedUpTo: 0, replica.Directories.Cleaner).Step(int.MaxValue);
            replica.Log.TruncateTo(new(17));
            Assert.Equal(RepairOutcome.Changed, copy.Finish("broker 2", 0, replica.Directories.Cleaner));
        }

        Assert.DoesNotContain(replica.Node.Names(DamageFixture.Folder), name => name.EndsWith(".cleaned"));
        Assert.Equal([(10, 15)], replica.Damage);
    }

    private static DamageFixture Damaged()
    {
        var replica = new DamageFixture();
        replica.Node.Settings = replica.Node.Settings with { Compact = true };
        replica.Restart(isClean: true, () => replica.DeleteSegment(10));
        replica.Disk.TryFlushVolume("/");
        replica.Donor[1] = replica.Donor[12] = [];
        return replica;
    }

    private static RepairOutcome Recopy(DamageFixture replica)
    {
        using var copy = new SegmentRefetch(replica.Hosted, replica.Log.State, replica.Log.State.Segments[2]);
        while (!copy.IsComplete)
            Assert.True(copy.AppendFromDonor(replica.RecordsFrom(copy.NextOffset)));
        copy.BeginComparison(removedUpTo: 13, replica.Directories.Cleaner).Step(int.MaxValue);
        return copy.Finish("broker 2", removedUpTo: 13, replica.Directories.Cleaner);
    }

    private static void AssertEqualsDonor(DamageFixture replica)
    {
        Assert.True(TransactionIndexRebuilder.TryRun(replica.Log.State, replica.Hosted.Writer));
        Assert.Equal(
            replica.DonorFrom(0),
            replica.Log.State.Segments.SelectMany(segment => replica.Disk.ReadAll(segment.Path, int.MaxValue))
        );
        Assert.Equal(3, Assert.Single(replica.Log.AbortedTransactions(Offset.Zero, new(20))).FirstOffset.Value);
    }
}
