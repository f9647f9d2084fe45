using Ottla.Log.Importing;
using Ottla.Log.Retention;
using Ottla.Log.Scrubbing;
using Ottla.Log.State;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;
using static Ottla.Log.Tests.Scrubbing.DamageFixture;

namespace Ottla.Log.Tests.Scrubbing;

/// <summary>What a log does with offsets that no replica has.</summary>
public sealed class SettledLossTests
{
    private readonly DamageFixture _replica = new();

    private LogStartOffsetRepair Start => new(_replica.Hosted, _replica.Log.State);

    private IEnumerable<long> Offsets => _replica.Log.Records().Select(record => record.Offset);

    [Fact]
    public void An_accepted_gap_is_healthy_and_does_not_allow_other_gaps()
    {
        _replica.Restart(isClean: true, () => _replica.DeleteSegment(10));
        _replica.AcceptDataLoss();
        Assert.Equal([0, 1, 2, 3, 4, 5, 7, 8, 9, 15, 16, 17, 18, 19], Offsets);
        _replica.AssertStaysHealthy();
        Assert.False(_replica.Log.Integrity.MayHaveOffsetGaps);
    }

    [Fact]
    public void The_surviving_offsets_of_a_range_are_kept()
    {
        _replica.Restart(isClean: true, () => _replica.DeleteSegment(10));
        using (var repair = _replica.BeginRepair())
        {
            repair.FillLostOffsets(12);
            Assert.True(repair.AppendFromDonor(_replica.RecordsFrom(12)));
            Assert.Equal(RepairOutcome.Repaired, repair.Finish("broker 2", _replica.Directories.Cleaner));
        }

        Assert.Equal([9, 12, 13, 14, 15], Offsets.Where(offset => offset is > 8 and < 16));
        _replica.AssertStaysHealthy();
    }

    [Fact]
    public void A_gap_of_a_donor_with_other_boundaries_is_clipped()
    {
        _replica.Restart(isClean: true, () => _replica.DeleteSegment(10));
        using (var repair = _replica.BeginRepair())
        {
            Assert.True(repair.AppendFromDonor(new(GapBatch.Create(8, 17, new(0)), new(20), SharesHistory: false)));
            Assert.Equal(RepairOutcome.Repaired, repair.Finish("broker 2", _replica.Directories.Cleaner));
        }

        Assert.Equal([8, 9, 15, 16], Offsets.Where(offset => offset is > 7 and < 17));
        _replica.AssertStaysHealthy();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_aborted_transaction_stays_aborted_without_its_marker(bool isIndexLost)
    {
        if (isIndexLost)
            _replica.Restart(isClean: true, () => _replica.DeleteSegment(5));
        else
            _replica.Flip(PathOf(5), _replica.Donor[5].Length + _replica.Donor[6].Length - 2);
        _replica.Scrub();
        _replica.AcceptDataLoss();
        _replica.AssertStaysHealthy();
        var aborted = Assert.Single(_replica.Log.AbortedTransactions(Offset.Zero, new(20)));
        Assert.Equal((3, isIndexLost ? 9 : 6), (aborted.FirstOffset.Value, aborted.LastOffset.Value));
        Assert.Equal(ErrorCode.None, _replica.ErrorAt(3, readsCommitted: true));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_committed_transaction_stays_committed_whether_its_marker_was_in_the_gap_or_follows(bool endsInGap)
    {
        var log = _replica.Log;
        log.AppendOne(Batches.InTransaction(8, 0, 0, "committed"));
        log.Roll();
        log.AppendOne(Batches.Of("lost"));
        if (endsInGap)
            log.AppendMarker(Batches.Marker(commits: true, 8, 0));
        log.Roll();
        if (!endsInGap)
            log.AppendMarker(Batches.Marker(commits: true, 8, 0));
        log.AppendOne(Batches.InTransaction(8, 0, 1, "aborted later"));
        log.AppendMarker(Batches.Marker(commits: false, 8, 0));
        _replica.Restart(isClean: true, () => _replica.DeleteSegment(21));
        _replica.AcceptDataLoss();

        // Without indexes and snapshots, the outcome comes from the markers alone.
        _replica.Restart(isClean: true, () =>
        {
            var derived = _replica
                .Disk.List(Folder)
                .Where(file => file.Name.EndsWith("index") || file.Name.EndsWith(".snapshot"));
            foreach (var file in derived.ToList())
                _replica.Disk.DeleteFile($"{Folder}/{file.Name}");
        });
        var aborted = _replica.Log.AbortedTransactions(new(20), _replica.Log.LogEndOffset);
        Assert.Equal(23, Assert.Single(aborted).FirstOffset.Value);
    }

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public void Lost_first_offsets_become_a_later_start(int start)
    {
        _replica.Restart(isClean: true, () => _replica.DeleteSegment(0));
        Start.SkipMissingPrefix(new(0, start), reportAsLoss: true);
        if (_replica.Damage.Any())
            Assert.Equal(RepairOutcome.Repaired, _replica.Repair());
        _replica.Directories.Tick();
        _replica.AssertStaysHealthy();
        Assert.Equal(start, Offsets.First());
    }

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    [InlineData(15)]
    public void Only_the_local_start_moves_as_far_as_remote_storage_has_the_records(int copiedEnd)
    {
        _replica.Node.Settings = _replica.Node.Settings with { IsTiered = true };
        _replica.Restart(isClean: true, () => _replica.DeleteSegment(0));
        _replica.Log.State.RemoteCopies = new CopiedUpTo(copiedEnd);
        Assert.True(Start.TryLeaveToRemoteStorage(_replica.Log.State.Segments[0]));
        _replica.Directories.Tick();
        _replica.Disk.TryFlushVolume("/");
        _replica.Restart(isClean: false);
        Assert.Equal(
            (0, Math.Min(copiedEnd, 5)),
            (_replica.Log.LogStartOffset.Value, _replica.Log.LocalLogStartOffset.Value)
        );
        Assert.Equal(copiedEnd < 5 ? [(3, 5)] : [], _replica.Damage);
    }

    [Fact]
    public void The_rest_of_a_prefix_that_remote_storage_has_in_part_is_no_damage()
    {
        LogRetention.DeleteOldest(_replica.Log.State, 1, areInRemoteStorage: false);
        Start.RestorePrefix(Offset.Zero, Offset.Zero, _replica.Log.Settings);
        _replica.Node.Settings = _replica.Node.Settings with { IsTiered = true };
        _replica.Restart(isClean: true);
        _replica.Log.State.RemoteCopies = new CopiedUpTo(3);

        Assert.True(Start.TryLeaveToRemoteStorage(_replica.Log.State.Segments[0]));
        _replica.Restart(isClean: true);

        Assert.Equal([(3, 5)], _replica.Damage);
        Assert.Equal(0, _replica.Directories.DamageMonitor.CountOf(DamageEventKind.Found));
    }

    [Fact]
    public void Intact_batches_are_not_given_up_with_the_garbage_after_them()
    {
        _replica.Restart(isClean: false, () =>
            _replica.Change(PathOf(10), file => file.Write(file.Length, "garbage"u8))
        );
        _replica.Scrub();
        Assert.Equal([(10, 15)], _replica.Damage);
        Assert.Equal(
            RecheckOutcome.Narrowed,
            DamageRecheck.Run(_replica.Hosted, _replica.Log.State, _replica.Log.State.Segments[2])
        );
        _replica.AcceptDataLoss();
        Assert.Equal(0, _replica.Directories.DamageMonitor.CountOf(DamageEventKind.Lost));
        _replica.AssertHeals();
    }

    [Fact]
    public void An_unreadable_segment_is_not_treated_as_lost()
    {
        _replica.Node.Before = call =>
        {
            if (call.Operation == FileOperation.Read && call.Path == PathOf(10))
                throw DiskFault.Broken(call.Path);
        };
        _replica.Scrub();
        Assert.Equal(
            RecheckOutcome.Unreadable,
            DamageRecheck.Run(_replica.Hosted, _replica.Log.State, _replica.Log.State.Segments[2])
        );
    }

    private sealed class CopiedUpTo(long end) : IRemoteCopies
    {
        public bool AreKnown(PartitionLog log) => true;

        public Offset CopiedEnd(PartitionLog log, Offset from) => Offset.Max(from, new(end));
    }
}
