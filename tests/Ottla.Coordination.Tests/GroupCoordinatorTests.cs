using Microsoft.Extensions.Logging.Abstractions;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Loops;
using Ottla.Runtime.Platform;
using Ottla.TestSupport.Coordinators;

namespace Ottla.Coordination.Tests;

public sealed class GroupCoordinatorTests : IAsyncDisposable
{
    private static readonly Caller V8 = new("app", "/10.0.0.1", 8);

    private readonly MemoryCoordinatorLog _log = new();
    private readonly Topics _topics = new();
    private readonly ManualTime _time = new();
    private readonly GroupCoordinator _coordinator;
    private Exception? _fault;

    public GroupCoordinatorTests()
    {
        _topics.Add("orders", 100);
        _topics.Add(GroupCoordinator.OffsetsTopic, 1);
        _coordinator = CreateCoordinator();
    }

    public async ValueTask DisposeAsync()
    {
        await _coordinator.Stop();
        Assert.Null(_fault);
    }

    private GroupCoordinator CreateCoordinator(int lingerMs = -1, ILoopScheduler? loops = null) =>
        new(
            new GroupSettings { InitialRebalanceDelayMs = 0, AppendLingerMs = lingerMs },
            _log,
            _topics,
            _time,
            new Random(1),
            NullLogger.Instance,
            e => _fault = e,
            loops ?? PoolScheduler.Shared
        )
        {
            StateLimits = Unlimited.Limits(),
            CatchUpWithController = () => Task.FromResult(true),
        };

    private static OffsetCommitRequest CommitOf(string group, int partition, long offset) =>
        new()
        {
            GroupId = group,
            GenerationIdOrMemberEpoch = -1,
            Topics =
            [
                new()
                {
                    Name = "orders",
                    Partitions = [new() { PartitionIndex = partition, CommittedOffset = offset }],
                },
            ],
        };

    private async Task<ErrorCode> Commit(string group, int partition, long offset) =>
        (await _coordinator.Offsets.Commit(CommitOf(group, partition, offset), V8)).Topics[0].Partitions[0].ErrorCode;

    private static async Task<long> Committed(GroupCoordinator coordinator, string group, int partition)
    {
        var request = new OffsetFetchRequest
        {
            Groups = [new() { GroupId = group, Topics = [new() { Name = "orders", PartitionIndexes = [partition] }] }],
        };
        var response = (await coordinator.Offsets.Fetch(request, V8)).Groups[0];
        return response.ErrorCode == ErrorCode.None
            ? response.Topics[0].Partitions[0].CommittedOffset
            : -(long)response.ErrorCode;
    }

    /// <summary>Writes commits to the log through an earlier coordinator.</summary>
    private async Task Fill(int commits)
    {
        var former = CreateCoordinator();
        await former.OnElected(0, new LeaderEpoch(1));
        foreach (var i in Enumerable.Range(0, commits))
        {
            var response = await former.Offsets.Commit(CommitOf("old" + i, i, i), V8);
            Assert.Equal(ErrorCode.None, response.Topics[0].Partitions[0].ErrorCode);
        }
        await former.Stop();
    }

    [Fact]
    public void Records_that_linger_are_written_with_those_that_come_meanwhile()
    {
        var loops = new SteppedScheduler();
        var lingering = CreateCoordinator(lingerMs: 50, loops);
        lingering.OnElected(0, new LeaderEpoch(1));
        loops.RunAll();
        var first = lingering.Offsets.Commit(CommitOf("a", 0, 1), V8);
        loops.RunAll();
        _time.Advance(TimeSpan.FromMilliseconds(49));
        var second = lingering.Offsets.Commit(CommitOf("b", 0, 2), V8);
        loops.RunAll();
        Assert.Empty(_log.BatchSizes);
        _time.Advance(TimeSpan.FromMilliseconds(1));
        loops.RunAll();
        Assert.Equal([2], _log.BatchSizes);
        Assert.True(first.IsCompletedSuccessfully && second.IsCompletedSuccessfully);
        lingering.Stop();
        loops.RunAll();
    }

    [Fact]
    public void A_group_belongs_to_the_partition_that_Java_hashes_it_to()
    {
        _topics.Add(GroupCoordinator.OffsetsTopic, 50);
        Assert.Equal(
            (0, 48, 24),
            (
                _coordinator.PartitionOf(""),
                _coordinator.PartitionOf("b"),
                _coordinator.PartitionOf("console-consumer-1")
            )
        );
        Assert.Equal(0, _coordinator.PartitionOf("polygenelubricants"));
    }

    [Fact]
    public async Task Only_the_leader_of_the_offsets_partition_coordinates_its_groups()
    {
        Assert.Equal(ErrorCode.NotCoordinator, await Commit("g", 0, 1));
        await _coordinator.OnElected(0, new LeaderEpoch(1));
        Assert.Equal(ErrorCode.None, await Commit("g", 0, 1));
        _coordinator.OnResigned(0);
        Assert.Equal(ErrorCode.NotCoordinator, await Commit("g", 0, 1));
    }

    [Fact]
    public async Task While_loading_requests_are_rejected_but_heartbeats_succeed()
    {
        await Fill(9);
        var (commits, heartbeats, lists) = (
            new List<Task<ErrorCode>>(),
            new List<Task<HeartbeatResponse>>(),
            new List<Task<ListGroupsResponse>>()
        );
        _log.OnRead = read =>
        {
            if (read != 2)
                return;
            commits.Add(Commit("g", 0, 1));
            heartbeats.Add(_coordinator.Classic.Heartbeat(new() { GroupId = "g", MemberId = "m" }, V8));
            lists.Add(_coordinator.Admin.ListGroups(new(), V8));
        };
        await _coordinator.OnElected(0, new LeaderEpoch(2));
        Assert.Equal(ErrorCode.CoordinatorLoadInProgress, await Assert.Single(commits));
        Assert.Equal(ErrorCode.None, (await Assert.Single(heartbeats)).ErrorCode);
        Assert.Equal(ErrorCode.CoordinatorLoadInProgress, (await Assert.Single(lists)).ErrorCode);
        Assert.Equal(ErrorCode.None, await Commit("g", 0, 1));
    }

    [Fact]
    public async Task The_next_coordinator_knows_what_was_committed()
    {
        await _coordinator.OnElected(0, new LeaderEpoch(1));
        for (var i = 0; i < 20; i++)
            Assert.Equal(ErrorCode.None, await Commit("g" + i % 3, i, i));
        var next = CreateCoordinator();
        await next.OnElected(0, new LeaderEpoch(2));
        for (var i = 0; i < 20; i++)
            Assert.Equal(i, await Committed(next, "g" + i % 3, i));
        Assert.Equal(3, Assert.Single((await next.Metrics(0)).Groups).Value);
    }

    [Fact]
    public async Task Decisions_that_wait_for_an_append_share_the_next_one()
    {
        await _coordinator.OnElected(0, new LeaderEpoch(1));
        _log.Gate = new TaskCompletionSource();
        var commits = Enumerable.Range(0, 50).Select(i => Commit("g" + i, i, i)).ToList();
        await Task.Yield();
        _log.Gate.SetResult();
        foreach (var commit in commits)
            Assert.Equal(ErrorCode.None, await commit);
        Assert.True(_log.BatchSizes.Count < 50, $"{_log.BatchSizes.Count} appends for 50 commits");
        Assert.Equal(50, _log.BatchSizes.Sum());
    }

    [Fact]
    public async Task Writes_and_reads_respond_only_after_the_records_are_committed()
    {
        await _coordinator.OnElected(0, new LeaderEpoch(1));
        _log.HoldsHighWatermark = true;
        var commit = Commit("g", 0, 7);
        var fetch = Committed(_coordinator, "g", 0);
        await TestWait.UntilEqual(1, () => _log.Count);
        var listed = _coordinator.Admin.ListGroups(new(), V8);
        Assert.False(commit.IsCompleted || fetch.IsCompleted);
        Assert.False(listed.IsCompleted);
        _log.Commit();
        Assert.Equal((ErrorCode.None, 7L), (await commit, await fetch));
        Assert.Equal("g", Assert.Single((await listed).Groups).GroupId);
    }

    [Fact]
    public async Task Append_errors_are_mapped_to_coordinator_errors_and_change_nothing()
    {
        await _coordinator.OnElected(0, new LeaderEpoch(1));
        (ErrorCode Of, ErrorCode Response)[] table =
        [
            (ErrorCode.NotEnoughReplicas, ErrorCode.CoordinatorNotAvailable),
            (ErrorCode.KafkaStorageError, ErrorCode.NotCoordinator),
            (ErrorCode.MessageTooLarge, ErrorCode.UnknownServerError),
            (ErrorCode.RequestTimedOut, ErrorCode.CoordinatorNotAvailable),
        ];
        foreach (var (error, response) in table)
        {
            _log.AppendError = error;
            Assert.Equal(response, await Commit("g", 0, 1));
        }
        _log.AppendError = ErrorCode.None;
        Assert.Equal(-1, await Committed(_coordinator, "g", 0));
    }

    [Fact]
    public async Task The_single_timer_of_a_shard_removes_an_expired_member()
    {
        Assert.Equal(0, _time.PendingTimers);
        await _coordinator.OnElected(0, new LeaderEpoch(1));
        var request = new JoinGroupRequest
        {
            GroupId = "g",
            SessionTimeoutMs = 6_000,
            RebalanceTimeoutMs = 6_000,
            ProtocolType = "consumer",
            Protocols = [new() { Name = "range", Metadata = new byte[] { 0, 0, 0, 0, 0, 0 } }],
        };
        var joining = _coordinator.Classic.Join(request, V8 with { ApiVersion = 3 });
        await TestWait.Until(() =>
        {
            _time.Advance(TimeSpan.Zero);
            return joining.IsCompleted;
        });
        var joined = await joining;
        Assert.Equal((ErrorCode.None, 1), (joined.ErrorCode, joined.GenerationId));
        await TestWait.UntilEqual(1, () => _time.PendingTimers);
        var sync = await _coordinator.Classic.Sync(
            new()
            {
                GroupId = "g",
                MemberId = joined.MemberId,
                GenerationId = 1,
            },
            V8
        );
        Assert.Equal(ErrorCode.None, sync.ErrorCode);
        _time.Advance(TimeSpan.FromSeconds(6));
        var heartbeat = new HeartbeatRequest
        {
            GroupId = "g",
            MemberId = joined.MemberId,
            GenerationId = 1,
        };
        Assert.Equal(ErrorCode.UnknownMemberId, (await _coordinator.Classic.Heartbeat(heartbeat, V8)).ErrorCode);
    }

    [Fact]
    public async Task Invalid_group_IDs_and_session_timeouts_are_rejected_immediately()
    {
        await _coordinator.OnElected(0, new LeaderEpoch(1));
        Assert.Equal(
            ErrorCode.InvalidGroupId,
            (await _coordinator.Classic.Join(new() { GroupId = "", SessionTimeoutMs = 10_000 }, V8)).ErrorCode
        );
        Assert.Equal(ErrorCode.InvalidGroupId, (await _coordinator.Classic.Sync(new() { GroupId = "" }, V8)).ErrorCode);
        Assert.Equal(
            ErrorCode.InvalidGroupId,
            (await _coordinator.Classic.Heartbeat(new() { GroupId = "" }, V8)).ErrorCode
        );
        Assert.Equal(
            ErrorCode.InvalidGroupId,
            (await _coordinator.Classic.Leave(new() { GroupId = "" }, V8)).ErrorCode
        );
        foreach (var ms in new[] { 10, 100_000_000 })
            Assert.Equal(
                ErrorCode.InvalidSessionTimeout,
                (await _coordinator.Classic.Join(new() { GroupId = "g", SessionTimeoutMs = ms }, V8)).ErrorCode
            );
    }

    [Fact]
    public async Task Old_versions_get_responses_in_their_own_format()
    {
        await _coordinator.OnElected(0, new LeaderEpoch(1));
        Assert.Equal(
            "",
            (
                await _coordinator.Classic.Join(
                    new()
                    {
                        GroupId = "g",
                        MemberId = "x",
                        SessionTimeoutMs = 10_000,
                    },
                    V8 with
                    {
                        ApiVersion = 6,
                    }
                )
            ).ProtocolName
        );
        var left = await _coordinator.Classic.Leave(
            new() { GroupId = "g", MemberId = "x" },
            V8 with
            {
                ApiVersion = 2,
            }
        );
        Assert.Equal((ErrorCode.UnknownMemberId, 0), (left.ErrorCode, left.Members.Count));
        await Commit("g", 1, 5);
        var fetch = new OffsetFetchRequest
        {
            GroupId = "g",
            Topics = [new() { Name = "orders", PartitionIndexes = [1] }],
        };
        Assert.Equal(
            5,
            (await _coordinator.Offsets.Fetch(fetch, V8 with { ApiVersion = 7 }))
                .Topics[0]
                .Partitions[0]
                .CommittedOffset
        );
        _coordinator.OnResigned(0);
        Assert.Equal(
            ErrorCode.NotCoordinator,
            (await _coordinator.Offsets.Fetch(fetch, V8 with { ApiVersion = 7 })).ErrorCode
        );
        var old = await _coordinator.Offsets.Fetch(fetch, V8 with { ApiVersion = 1 });
        Assert.Equal(
            (ErrorCode.None, ErrorCode.NotCoordinator),
            (old.ErrorCode, old.Topics[0].Partitions[0].ErrorCode)
        );
    }

    [Fact]
    public async Task Offsets_of_deleted_topics_are_deleted()
    {
        await _coordinator.OnElected(0, new LeaderEpoch(1));
        await Commit("g", 0, 5);
        _coordinator.OnTopicsDeleted(new Dictionary<string, Uuid> { ["orders"] = Uuid.Zero });
        await _coordinator.Metrics(0);
        Assert.Equal(-1, await Committed(_coordinator, "g", 0));
    }

    [Fact]
    public async Task A_partition_that_serves_requests_counts_as_loaded_in_the_metrics()
    {
        await _coordinator.OnElected(0, new LeaderEpoch(1));
        await TestWait.Until(() => CoordinatorFixture.Commit(_coordinator, "g", 1), error => error == ErrorCode.None);
        var metrics = await _coordinator.Metrics(committedMax: 0);
        Assert.Equal((1, 0), (metrics.Partitions, metrics.Loading));
    }
}
