using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using static Ottla.Log.Tests.Directories.DirectoriesFixture;

namespace Ottla.Log.Tests.Compaction;

public sealed class RemovalTests
{
    private readonly CompactionFixture _fixture = new();

    [Fact]
    public void A_tombstone_waits_for_every_replica_and_is_then_removed_without_a_write_even_after_a_restart()
    {
        SetInSync(false);
        WriteExpiredTombstone();
        Assert.Equal(1, _fixture.Clean());
        Assert.Equal([(1L, "erased", null), (2, "kept", "1")], _fixture.Records());
        _fixture.Node.Advance(10_000);
        Assert.False(_fixture.CleanOne());

        Restart();
        Assert.True(_fixture.CleanOne());
        Assert.False(_fixture.CleanOne());
        Assert.Equal([(2L, "kept", "1")], _fixture.Records());
    }

    [Fact]
    public void A_compaction_removes_nothing_if_a_replica_is_added_while_it_runs()
    {
        WriteExpiredTombstone();
        using (var cleaning = _fixture.Directories.Cleaner.Begin()!)
        {
            SetInSync(false);
            while (!cleaning.IsDone)
                cleaning.Step();
        }

        Assert.Contains((1L, "erased", null), _fixture.Records());
    }

    [Fact]
    public void A_log_remembers_its_removals_but_not_for_offsets_that_are_written_again()
    {
        WriteExpiredTombstone();
        _fixture.Clean();
        Restart();
        Assert.Equal(2, _fixture.Log.State.TombstoneRemovals.RemovedBelowOffset);

        _fixture.Log.TruncateTo(Offset.Zero);
        _fixture.AppendBatch(Batch(new(), ("a", "1"), ("b", "1"), ("c", "1")), epoch: 1);
        Assert.Equal(0, _fixture.Log.State.TombstoneRemovals.RemovedBelowOffset);
    }

    [Fact]
    public void A_copied_tombstone_outlives_the_older_values_of_this_replica_by_the_full_retention()
    {
        _fixture.Append(("erased", "address"));
        var options = new BatchOptions
        {
            BaseOffset = new(1),
            PartitionLeaderEpoch = new(0),
            DeleteHorizonMs = 1,
        };
        var writtenMs = _fixture.Node.Clock.NowMs;
        _fixture.Log.AppendAsFollower([Batches.Pending(Batch(options, ("erased", null)))], new(0));
        _fixture.Append(("kept", "1"));
        _fixture.Roll();
        _fixture.Clean();
        Assert.Equal([1L, 2], _fixture.Records().Select(record => record.Offset));
        using (var records = BatchRecords.Open(CompactionFixture.BatchesOf(_fixture.Log, 1 << 20)[0].Batch))
        {
            foreach (var record in records)
                Assert.Equal(writtenMs, record.Timestamp);
        }

        _fixture.Node.Advance(1000);
        _fixture.Clean();
        Assert.Equal([(2L, "kept", "1")], _fixture.Records());
    }

    [Fact]
    public void The_start_of_each_leader_epoch_stays_in_the_log_while_a_replica_is_out_of_sync()
    {
        SetInSync(false);
        foreach (var epoch in new[] { 0, 0, 1, 1, 1 })
            _fixture.AppendBatch(Batch(new(), ("a", "1")), epoch);
        _fixture.Roll();
        _fixture.Clean();
        Assert.Equal(
            [(0L, 0), (2, 0), (4, 1)],
            _fixture.Headers().Select(header => (header.BaseOffset.Value, header.RecordCount))
        );
    }

    [Fact]
    public void The_removal_file_of_release_0e40d011_is_read()
    {
        _fixture.AppendBatch(Batch(new(), ("a", "1"), ("b", "1"), ("c", "1")), epoch: 1);
        var stored = Convert.FromHexString(
            "0000000000000002" + "0000000000000001" + "00000000000003E8" + "00000000000007D0"
        );
        _fixture.Log.State.Context.Files.Replace(Path.Combine(_fixture.Log.Directory, "ottla-removals"), stored);
        _fixture.Start();
        Assert.Equal(2, _fixture.Log.State.TombstoneRemovals.RemovedBelowOffset);
        Assert.Equal(new(1000, 2000), _fixture.Log.State.TombstoneRemovals.Deferred);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_idle_log_with_a_maximum_lag_removes_each_tombstone_at_its_horizon(bool isLagSetFirst)
    {
        if (isLagSetFirst)
            _fixture.Configure(settings => settings with { MaxCompactionLagMs = 5_000 });
        foreach (var key in new[] { "first", "second", "third" })
        {
            _fixture.Append((key, null));
            _fixture.Roll();
            _fixture.Clean();
            _fixture.Node.Advance(300);
        }

        _fixture.Configure(settings => settings with { MaxCompactionLagMs = 5_000 });
        Restart();
        Assert.Equal(isLagSetFirst ? 0 : 1, _fixture.Clean());
        for (var remaining = 2; remaining >= 0; remaining--)
        {
            _fixture.Node.Advance(300);
            SetInSync(false);
            Assert.False(_fixture.CleanOne());
            SetInSync(true);
            Assert.Equal(1, _fixture.Clean());
            Assert.Equal(remaining, _fixture.Records().Count);
        }

        _fixture.Node.Advance(10_000);
        Assert.False(_fixture.CleanOne());
    }

    [Fact]
    public void A_deleted_key_stays_deleted_when_the_target_disk_of_a_move_returns()
    {
        var moving = new CompactionFixture(directories: 2);
        moving.Append(("erased", "address"));
        Assert.Equal(ErrorCode.None, moving.Directories.BeginMove(P(0), "/b"));
        var (copy, target) = moving.Hosted.Future!;
        var first = Batch(new() { PartitionLeaderEpoch = new(0) }, ("erased", "address"));
        copy.AppendAsFollower([Batches.Pending(first)], new(0));
        target.Fail(new IOException("The disk has failed."));
        foreach (var record in new (string, string?)[] { ("erased", null), ("kept", "1") })
        {
            moving.Append(record);
            moving.Roll();
            moving.Clean();
            moving.Node.Advance(1000);
        }

        moving.Directories.Close(Epoch);
        moving.Start();
        moving.Directories.Tick();
        Assert.Equal("/b", moving.Hosted.Directory.Path);
        Assert.Equal([(2L, "kept", "1")], moving.Records());
    }

    private byte[] Batch(BatchOptions options, params (string, string?)[] records) =>
        CompactionFixture.Keyed(options, _fixture.Node.Clock.NowMs, records);

    private void SetInSync(bool areInSync) => _fixture.Directories.Cleaner.AreAllReplicasInSync = _ => areInSync;

    private void Restart()
    {
        _fixture.Directories.Close(Epoch);
        _fixture.Start();
    }

    private void WriteExpiredTombstone()
    {
        _fixture.Append(("erased", "address"));
        _fixture.Append(("erased", null));
        _fixture.Roll();
        _fixture.Clean();
        _fixture.Node.Advance(1000);
        _fixture.Append(("kept", "1"));
        _fixture.Roll();
    }
}
