using System.Text;
using Ottla.Log.Retention;
using Ottla.Log.Scrubbing;
using static Ottla.Log.Tests.Scrubbing.DamageFixture;

namespace Ottla.Log.Tests.Scrubbing;

public sealed class UnconfirmedStartTests
{
    private const string Checkpoint = "/a/log-start-offset-checkpoint";

    private readonly DamageFixture _replica = new();

    private (long Served, long Retained) Start =>
        (_replica.Log.LogStartOffset.Value, _replica.Log.State.ConfirmedLogStartOffset);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_changed_checkpoint_deletes_nothing_and_yields_to_another_replica(bool isClean)
    {
        DeleteRecordsAndChangeCheckpoint(isClean, to: 12);
        _replica.Directories.ApplyRetention();
        _replica.Restart(isClean);
        Assert.Equal((12, 2), Start);
        Settle(lowestStart: 0);
        Assert.Equal((2, 2), Start);
        Assert.Equal(_replica.Values[2..], _replica.Log.Values());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_start_that_has_moved_because_tiering_was_disabled_is_confirmed(bool areEpochsLoaded)
    {
        var local = _replica.Node.Settings;
        var tiered = local with { IsTiered = true };
        _replica.Node.Settings = tiered;
        _replica.Log.Configure(tiered);
        LogRetention.DeleteOldest(_replica.Log.State, 2, areInRemoteStorage: true);
        _replica.Directories.WriteCheckpoints();
        if (!areEpochsLoaded)
            _replica.Restart(isClean: true);
        Assert.Equal((0, 0), Start);

        _replica.Log.Configure(local);
        _replica.Log.TrimLeaderEpochs();
        _replica.Log.Configure(tiered);
        _replica.Directories.WriteCheckpoints();
        _replica.Restart(isClean: false);

        Assert.Equal((10, 10), Start);
    }

    [Fact]
    public void A_checkpoint_beyond_the_end_does_not_empty_the_log()
    {
        DeleteRecordsAndChangeCheckpoint(isClean: true, to: 92);
        Assert.Equal((2, 2), Start);
        Assert.Equal(_replica.Values[2..], _replica.Log.Values());
    }

    [Fact]
    public void A_start_that_the_other_replicas_share_is_confirmed_without_an_alarm()
    {
        CleanUp();
        Settle(lowestStart: 5);
        Assert.Equal((5, 5), Start);
        _replica.AssertStaysHealthy();
    }

    [Fact]
    public void First_segments_that_a_cleanup_has_deleted_with_all_notes_are_fetched_again()
    {
        CleanUp();
        Assert.Equal((5, 0), Start);
        Settle(lowestStart: 0);
        _replica.AssertHeals();
    }

    [Fact]
    public void Deleted_records_stay_deleted_after_a_power_loss()
    {
        _replica.Log.DeleteRecords(new(7));
        _replica.Directories.WriteCheckpoints();
        _replica.Restart(isClean: false);
        Assert.Equal((7, 7), Start);
    }

    [Theory]
    [InlineData(new long[] { 0, 2 }, 2)]
    [InlineData(new long[] { 0, 1 }, 1)]
    [InlineData(new long[] { 5 }, 1)]
    public void A_lowered_checkpoint_yields_only_to_a_replica_that_starts_where_the_epochs_do(
        long[] otherStarts,
        long start
    )
    {
        DeleteRecordsAndChangeCheckpoint(isClean: true, to: 1);
        Assert.Equal(2, _replica.Log.State.Epochs.Entries[0].StartOffset.Value);
        Assert.Equal(2, _replica.Log.State.SuspectedLaterStart);
        new LogStartOffsetRepair(_replica.Hosted, _replica.Log.State).ResolveSuspectedLaterStart(otherStarts);
        Assert.Equal((start, start), Start);
        Assert.Equal(0, _replica.Log.State.SuspectedLaterStart);
        Assert.Empty(_replica.Directories.DamageMonitor.RecentEvents);
    }

    private void Settle(long lowestStart) =>
        new LogStartOffsetRepair(_replica.Hosted, _replica.Log.State).ResolveUnconfirmedStart(lowestStart);

    private void CleanUp() => _replica.Restart(isClean: false, () =>
        {
            _replica.Disk.DeleteFile(
                $"{MetadataFolder}/{_replica.Node.Names(MetadataFolder).Single(name => name.EndsWith(".deleted"))}"
            );
            _replica.DeleteSegment(0);
        });

    private void DeleteRecordsAndChangeCheckpoint(bool isClean, int to)
    {
        _replica.Log.DeleteRecords(new(2));
        _replica.Directories.WriteCheckpoints();
        _replica.Restart(isClean, () =>
            _replica.Disk.Replace(Checkpoint, Encoding.ASCII.GetBytes($"0\n1\nweather 0 {to}\n"))
        );
    }
}
