using Ottla.Protocol.CoordinatorRecords;
using Ottla.Protocol.Primitives;
using Ottla.TestSupport.Coordinators;
using static Ottla.TestSupport.Coordinators.CoordinatorFixture;

namespace Ottla.Coordination.Tests;

/// <summary>
/// Tests leader changes of `__consumer_offsets`. No acknowledged write may be lost, and no response may depend on
/// uncommitted records.
/// </summary>
public sealed class FailoverTests : IAsyncDisposable
{
    private readonly CoordinatorFixture _fixture = new();

    private MemoryCoordinatorLog Log => _fixture.Log;

    private GroupCoordinator First => _fixture.First;

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Fact]
    public async Task A_commit_that_another_leader_truncates_is_never_acknowledged()
    {
        await First.OnElected(0, new LeaderEpoch(1));
        Assert.Equal(ErrorCode.None, await Commit(First, "g", 5));
        Log.HoldsHighWatermark = true;
        var lost = Commit(First, "g", 9);
        await TestWait.UntilEqual(2, () => Log.Count);
        Log.Elect(new LeaderEpoch(3));
        Log.Truncate();
        await First.OnElected(0, new LeaderEpoch(3));
        Assert.Equal(ErrorCode.NotCoordinator, await lost);
        Assert.Equal(5, await Committed(First, "g"));
    }

    [Fact]
    public async Task A_coordinator_with_unconfirmed_leadership_reports_offsets_as_unstable()
    {
        await First.OnElected(0, new LeaderEpoch(1));
        Assert.Equal(ErrorCode.None, await Commit(First, "g", 5));
        Log.Elect(new LeaderEpoch(2));
        var response = await First.Offsets.FetchGroup(
            new() { GroupId = "g", Topics = [new() { Name = "orders", PartitionIndexes = [0] }] },
            requireStable: true,
            V8
        );
        var partition = Assert.Single(Assert.Single(response.Topics).Partitions);
        Assert.Equal(
            (ErrorCode.NotCoordinator, ErrorCode.UnstableOffsetCommit, -1),
            (response.ErrorCode, partition.ErrorCode, partition.CommittedOffset)
        );
        Assert.Equal(5, await Committed(First, "g"));
    }

    [Fact]
    public async Task A_commit_with_an_unknown_outcome_survives_if_the_next_leader_has_it()
    {
        await First.OnElected(0, new LeaderEpoch(1));
        Log.HoldsHighWatermark = true;
        var unknown = Commit(First, "g", 9);
        await TestWait.UntilEqual(1, () => Log.Count);
        Log.Elect(new LeaderEpoch(2));
        First.OnResigned(0);
        Assert.Equal(ErrorCode.NotCoordinator, await unknown);
        var next = _fixture.CreateCoordinator();
        await next.OnElected(0, new LeaderEpoch(2));
        var read = Committed(next, "g");
        await next.Metrics(0);
        Assert.False(read.IsCompleted, "it may still be lost");
        Log.Commit();
        Assert.Equal(9, await read);
    }

    [Fact]
    public async Task An_epoch_bump_fails_pending_writes_and_reloads_the_shard()
    {
        await First.OnElected(0, new LeaderEpoch(1));
        Assert.Equal(ErrorCode.None, await Commit(First, "g", 5));
        Log.Gate = new TaskCompletionSource();
        var pending = Commit(First, "g", 6);
        var waiting = Commit(First, "g", 7);
        Log.Elect(new LeaderEpoch(2));
        Log.Gate.SetResult();
        Assert.Equal((ErrorCode.NotCoordinator, ErrorCode.NotCoordinator), (await pending, await waiting));
        Log.Gate = null;
        Assert.Equal(-(long)ErrorCode.NotCoordinator, await Committed(First, "g"));
        await First.OnElected(0, new LeaderEpoch(2));
        Assert.Equal(5, await Committed(First, "g"));
        Assert.Equal(ErrorCode.None, await Commit(First, "g", 8));
    }

    [Fact]
    public async Task A_reelected_coordinator_loads_the_writes_of_intermediate_leaders()
    {
        await First.OnElected(0, new LeaderEpoch(1));
        Assert.Equal(ErrorCode.None, await Commit(First, "g", 5));
        var other = _fixture.CreateCoordinator();
        await other.OnElected(0, new LeaderEpoch(2));
        Assert.Equal(ErrorCode.None, await Commit(other, "g", 6));
        await other.Stop();
        await First.OnElected(0, new LeaderEpoch(3));
        Assert.Equal(6, await Committed(First, "g"));
    }

    [Fact]
    public async Task The_shard_is_reloaded_if_its_records_may_never_be_committed()
    {
        await First.OnElected(0, new LeaderEpoch(1));
        Log.HoldsHighWatermark = true;
        var commits = Enumerable.Range(0, 5).Select(i => Commit(First, "g" + i, i)).ToList();
        await TestWait.UntilEqual(5, () => Log.Count);
        Log.HoldsHighWatermark = false;
        Log.Elect(new LeaderEpoch(1), ErrorCode.RequestTimedOut);
        foreach (var commit in commits)
            Assert.Equal(ErrorCode.NotCoordinator, await commit);
        await TestWait.Until(async () => await Committed(First, "g4"), offset => offset >= 0);
        Assert.Contains("are reloaded", _fixture.Logged.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_reload_waits_for_an_append_that_is_still_in_flight()
    {
        await First.OnElected(0, new LeaderEpoch(1));
        Log.HoldsHighWatermark = true;
        var uncommitted = Commit(First, "a", 1);
        await TestWait.UntilEqual(1, () => Log.Count);
        Log.Gate = new TaskCompletionSource();
        var inFlight = Commit(First, "b", 2);
        await TestWait.UntilEqual(2, () => Log.AppendAttempts);
        var reads = Log.Reads;
        Log.HoldsHighWatermark = false;
        Log.Elect(new LeaderEpoch(1), ErrorCode.RequestTimedOut);
        Assert.Equal((ErrorCode.NotCoordinator, ErrorCode.NotCoordinator), (await uncommitted, await inFlight));
        Assert.Equal(ErrorCode.CoordinatorLoadInProgress, await Commit(First, "c", 3));
        Assert.Equal(reads, Log.Reads);
        Log.Gate.SetResult();
        await TestWait.Until(async () => await Committed(First, "b"), offset => offset == 2);
    }

    [Fact]
    public async Task Requests_waiting_for_replication_fail_after_the_commit_timeout()
    {
        await First.OnElected(0, new LeaderEpoch(1));
        Log.HoldsHighWatermark = true;
        var commit = Commit(First, "g", 9);
        var read = Committed(First, "g");
        await TestWait.UntilEqual(1, () => Log.Count);
        await First.Metrics(0);
        _fixture.Time.Advance(TimeSpan.FromMilliseconds(4_999));
        Assert.False(commit.IsCompleted || read.IsCompleted);
        await TestWait.Until(() =>
        {
            _fixture.Time.Advance(TimeSpan.FromMilliseconds(1));
            return commit.IsCompleted && read.IsCompleted;
        });
        Assert.Equal(
            (ErrorCode.CoordinatorNotAvailable, -(long)ErrorCode.CoordinatorNotAvailable),
            (await commit, await read)
        );
        Log.Commit();
        Assert.Equal(9, await Committed(First, "g"));
    }

    [Fact]
    public async Task Pending_joins_fail_with_NOT_COORDINATOR_after_resigning()
    {
        await First.OnElected(0, new LeaderEpoch(1));
        await _fixture.StableGroup(First, "g");
        var waiting = First.Classic.Join(JoinOf("g"), V8 with { ApiVersion = 3 });
        await First.Metrics(0);
        Assert.False(waiting.IsCompleted);
        First.OnResigned(0);
        Assert.Equal(ErrorCode.NotCoordinator, (await waiting).ErrorCode);
    }

    [Fact]
    public async Task Stopping_completes_every_kind_of_pending_request()
    {
        await First.OnElected(0, new LeaderEpoch(1));
        await _fixture.StableGroup(First, "joining");
        var join = First.Classic.Join(JoinOf("joining"), V8 with { ApiVersion = 3 });
        var member = await JoinTwoAndGetFollower("syncing");
        var sync = First.Classic.Sync(
            new()
            {
                GroupId = "syncing",
                MemberId = member,
                GenerationId = 1,
            },
            V8
        );
        Log.HoldsHighWatermark = true;
        var appendsBefore = Log.AppendAttempts;
        var commit = Commit(First, "uncommitted", 1);
        var read = Committed(First, "uncommitted");
        await TestWait.Until(() => Log.AppendAttempts > appendsBefore && Log.Count == Log.BatchSizes.Sum());
        Log.Gate = new TaskCompletionSource();
        var appending = Commit(First, "appending", 1);
        var queued = Commit(First, "appending", 2);
        var list = First.Admin.ListGroups(new(), V8);
        await First.Stop();
        Assert.Equal(ErrorCode.NotCoordinator, (await join).ErrorCode);
        Assert.Equal(ErrorCode.NotCoordinator, (await sync).ErrorCode);
        foreach (var pending in new[] { commit, appending, queued })
            Assert.Equal(ErrorCode.NotCoordinator, await pending);
        Assert.Equal(-(long)ErrorCode.NotCoordinator, await read);
        Assert.Equal(ErrorCode.None, (await list).ErrorCode);
        await First.OnElected(0, new LeaderEpoch(9));
        Assert.Equal(ErrorCode.NotCoordinator, await Commit(First, "after", 1));
        Log.Gate.SetResult();
    }

    /// <summary>Joins two members to a group, and returns the ID of the one that is not the leader.</summary>
    private async Task<string> JoinTwoAndGetFollower(string group)
    {
        var (one, two) = (
            First.Classic.Join(JoinOf(group), V8 with { ApiVersion = 3 }),
            First.Classic.Join(JoinOf(group), V8 with { ApiVersion = 3 })
        );
        await TestWait.Until(() =>
        {
            _fixture.Time.Advance(TimeSpan.Zero);
            return one.IsCompleted && two.IsCompleted;
        });
        var joined = new[] { await one, await two };
        return joined.Single(j => j.MemberId != j.Leader).MemberId;
    }

    [Fact]
    public async Task Resigning_ends_the_loading()
    {
        for (var i = 0; i < 30; i++)
            Log.Put(OldCommit("g" + i));
        Log.OnRead = read =>
        {
            if (read == 2)
                First.OnResigned(0);
        };
        await First.OnElected(0, new LeaderEpoch(2));
        await First.Stop();
        Assert.Equal(2, Log.Reads);
    }

    [Fact]
    public async Task A_read_failure_is_logged_and_loading_is_retried_in_the_next_epoch()
    {
        Log.Put(OldCommit("g"));
        Log.OnRead = _ => throw new IOException("sector 7 is gone");
        await First.OnElected(0, new LeaderEpoch(1));
        Assert.Equal(-(long)ErrorCode.NotCoordinator, await Committed(First, "g"));
        Assert.Contains(
            "Cannot replay __consumer_offsets-0: sector 7 is gone",
            _fixture.Logged.Text,
            StringComparison.Ordinal
        );
        Assert.Equal([new(new("__consumer_offsets", 0), "sector 7 is gone", IsRetried: false)], First.LoadFailures);

        var failuresDuringLoad = -1;
        Log.OnRead = _ => failuresDuringLoad = First.LoadFailures.Count();
        await First.OnElected(0, new LeaderEpoch(2));
        Assert.Equal(5, await Committed(First, "g"));
        Assert.Equal(0, failuresDuringLoad);
    }

    [Fact]
    public async Task A_failed_load_is_no_longer_reported_once_the_partition_has_moved()
    {
        Log.OnRead = _ => throw new IOException("sector 7 is gone");
        await First.OnElected(0, new LeaderEpoch(1));
        Assert.Single(First.LoadFailures);
        First.OnResigned(0);
        Assert.Empty(First.LoadFailures);
    }

    [Fact]
    public async Task A_bug_during_replay_terminates_the_process()
    {
        Log.Put(OldCommit("g"));
        Log.RecordsPerRead = 0;
        _ = _fixture.CreateCoordinator(stopsOnDispose: false).OnElected(0, new LeaderEpoch(1));
        await TestWait.Until(() => !_fixture.Faults.IsEmpty);
        Assert.True(_fixture.Faults.TryDequeue(out var fault));
        Assert.IsType<InvariantException>(fault);
    }

    [Fact]
    public async Task A_record_of_an_unknown_type_is_ignored()
    {
        Log.Put(new RawRecord(new byte[] { 0x7f, 0xff, 1, 2, 3 }, new byte[] { 9 }));
        Log.Put(OldCommit("known"));
        await First.OnElected(0, new LeaderEpoch(1));
        Assert.Equal(5, await Committed(First, "known"));
    }

    [Fact]
    public async Task Topics_that_are_deleted_while_the_log_is_read_are_dropped_afterwards()
    {
        for (var i = 0; i < 9; i++)
            Log.Put(OldCommit("g" + i));
        Log.OnRead = read =>
        {
            if (read == 2)
                First.OnTopicsDeleted(new Dictionary<string, Uuid> { ["orders"] = Uuid.Zero });
        };
        await First.OnElected(0, new LeaderEpoch(1));
        await First.Metrics(0);
        Assert.Equal(-1, await Committed(First, "g8"));
    }

    private static RawRecord OldCommit(string group) =>
        GroupRecordCodec.Write(
            new(
                new OffsetCommitKey
                {
                    Group = group,
                    Topic = "orders",
                    Partition = 0,
                },
                new OffsetCommitValue { Offset = 5, ExpireTimestamp = -1 }
            )
        );
}
