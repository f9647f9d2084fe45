using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.TestSupport.Coordinators;
using static Ottla.TestSupport.Coordinators.CoordinatorFixture;

namespace Ottla.Coordination.Tests;

/// <summary>
/// Any request must get a response or stay pending, must not affect other groups, and must leave a log that the next
/// coordinator can load.
/// </summary>
public sealed class HostileGroupRequestsTests : IAsyncDisposable
{
    private const string Steady = "steady";

    private readonly CoordinatorFixture _fixture = new();
    private string _member = "";

    private GroupCoordinator First => _fixture.First;

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Fact]
    public async Task Boundary_values_in_any_field_get_a_response_and_do_not_affect_other_groups()
    {
        await First.OnElected(0, new LeaderEpoch(1));
        Assert.Equal(ErrorCode.None, await Commit(First, Steady, 5));
        _member = await _fixture.StableGroup(First, "classic");
        var joined = await First.Consumer.Heartbeat(HeartbeatOf("consumer"), V8 with { ApiVersion = 1 });
        Assert.Equal(ErrorCode.None, joined.ErrorCode);
        List<Task> responses = [];
        foreach (var (api, versions, make, run) in Requests())
        {
            foreach (var mutation in Mutations.Of(make))
            {
                foreach (var version in versions)
                {
                    foreach (var client in new[] { "app", new string('c', 32_767), new string('c', 40_000) })
                    {
                        responses.Add(run(mutation.Apply(make()), new Caller(client, "/10.0.0.1", version, api)));
                        Assert.True(
                            await Commit(First, Steady, 5) == ErrorCode.None,
                            $"{api} v{version}: {mutation.Name}: {_fixture.Logged.Text}"
                        );
                        Assert.True(
                            _fixture.Faults.IsEmpty,
                            $"{api} v{version}: {mutation.Name}: {_fixture.Faults.FirstOrDefault()}"
                        );
                    }
                }
            }
        }
        _fixture.Time.Advance(TimeSpan.FromDays(1));
        Assert.Equal(5, await Committed(First, Steady));
        await First.Stop();
        await Task.WhenAll(responses).WaitAsync(TestWait.Timeout);
        var next = _fixture.CreateCoordinator();
        await next.OnElected(0, new LeaderEpoch(2));
        Assert.Equal(5, await Committed(next, Steady));
    }

    private IEnumerable<(ApiKey Api, short[] Versions, Func<object> Make, Func<object, Caller, Task> Run)> Requests()
    {
        yield return (
            ApiKey.OffsetCommit,
            [2, 7, 9, 10],
            () => CommitOf("committed", 1),
            (r, c) => First.Offsets.Commit((OffsetCommitRequest)r, c)
        );
        yield return (
            ApiKey.OffsetFetch,
            [1, 7],
            () =>
                new OffsetFetchRequest
                {
                    GroupId = "committed",
                    Topics = [new() { Name = "orders", PartitionIndexes = [0] }],
                },
            (r, c) => First.Offsets.Fetch((OffsetFetchRequest)r, c)
        );
        yield return (
            ApiKey.OffsetFetch,
            [8, 10],
            () =>
                new OffsetFetchRequest
                {
                    Groups =
                    [
                        new()
                        {
                            GroupId = "committed",
                            MemberId = "m",
                            MemberEpoch = 1,
                            Topics = [new() { Name = "orders", PartitionIndexes = [0] }],
                        },
                    ],
                },
            (r, c) => First.Offsets.Fetch((OffsetFetchRequest)r, c)
        );
        foreach (
            var (group, member) in new[]
            {
                ("new", ""),
                ("classic", _member),
                ("classic", ""),
                ("consumer", "m1"),
                ("consumer", ""),
            }
        )
            yield return (
                ApiKey.JoinGroup,
                [0, 3, 5, 9],
                () => JoinOf(group, member),
                (r, c) => First.Classic.Join((JoinGroupRequest)r, c)
            );
        yield return (
            ApiKey.SyncGroup,
            [0, 5],
            () =>
                new SyncGroupRequest
                {
                    GroupId = "classic",
                    MemberId = _member,
                    GenerationId = 1,
                    GroupInstanceId = null,
                    ProtocolName = "range",
                    ProtocolType = "consumer",
                    Assignments = [new() { MemberId = _member, Assignment = new byte[] { 1 } }],
                },
            (r, c) => First.Classic.Sync((SyncGroupRequest)r, c)
        );
        yield return (
            ApiKey.Heartbeat,
            [0, 4],
            () =>
                new HeartbeatRequest
                {
                    GroupId = "classic",
                    MemberId = _member,
                    GenerationId = 1,
                },
            (r, c) => First.Classic.Heartbeat((HeartbeatRequest)r, c)
        );
        yield return (
            ApiKey.LeaveGroup,
            [0, 5],
            () =>
                new LeaveGroupRequest
                {
                    GroupId = "classic",
                    MemberId = "x",
                    Members = [new() { MemberId = "x", GroupInstanceId = "i" }],
                },
            (r, c) => First.Classic.Leave((LeaveGroupRequest)r, c)
        );
        yield return (
            ApiKey.DescribeGroups,
            [0, 6],
            () => new DescribeGroupsRequest { Groups = ["classic"] },
            (r, c) => First.Admin.DescribeGroups((DescribeGroupsRequest)r, c)
        );
        yield return (
            ApiKey.ListGroups,
            [0, 5],
            () => new ListGroupsRequest { StatesFilter = ["Stable"], TypesFilter = ["classic"] },
            (r, c) => First.Admin.ListGroups((ListGroupsRequest)r, c)
        );
        yield return (
            ApiKey.DeleteGroups,
            [0, 2],
            () => new DeleteGroupsRequest { GroupsNames = ["committed"] },
            (r, c) => First.Admin.DeleteGroups((DeleteGroupsRequest)r, c)
        );
        yield return (
            ApiKey.OffsetDelete,
            [0],
            () =>
                new OffsetDeleteRequest
                {
                    GroupId = "committed",
                    Topics = [new() { Name = "orders", Partitions = [new() { PartitionIndex = 0 }] }],
                },
            (r, c) => First.Offsets.Delete((OffsetDeleteRequest)r, c)
        );
        foreach (
            var (group, member, epoch) in new[]
            {
                ("fresh", "m1", 0),
                ("consumer", "m1", 2),
                ("consumer", "m2", 0),
                ("classic", "m3", 0),
                ("consumer", "m1", -1),
            }
        )
        {
            yield return (
                ApiKey.ConsumerGroupHeartbeat,
                [0, 1],
                () => HeartbeatOf(group, member, epoch),
                (r, c) => First.Consumer.Heartbeat((ConsumerGroupHeartbeatRequest)r, c)
            );
        }
        yield return (
            ApiKey.ConsumerGroupDescribe,
            [0, 1],
            () => new ConsumerGroupDescribeRequest { GroupIds = ["consumer"] },
            (r, c) => First.Consumer.Describe((ConsumerGroupDescribeRequest)r, c)
        );
    }

    private static ConsumerGroupHeartbeatRequest HeartbeatOf(string group, string member = "m1", int epoch = 0) =>
        new()
        {
            GroupId = group,
            MemberId = member,
            MemberEpoch = epoch,
            InstanceId = null,
            RackId = "r",
            RebalanceTimeoutMs = 60_000,
            SubscribedTopicNames = ["orders"],
            SubscribedTopicRegex = "ord.*",
            ServerAssignor = "uniform",
            TopicPartitions = [],
        };

    [Fact]
    public async Task An_oversized_commit_is_rejected_without_failing_concurrent_small_ones()
    {
        await First.OnElected(0, new LeaderEpoch(1));
        _fixture.Log.Gate = new TaskCompletionSource();
        var first = Commit(First, "first", 1);
        var wide = CommitOf("large", 1);
        for (var i = 1; i < 100; i++)
            wide.Topics[0].Partitions.Add(new() { PartitionIndex = i, CommittedMetadata = new string('m', 4_000) });
        wide.Topics[0].Partitions.AddRange([.. Enumerable.Repeat(wide.Topics[0].Partitions[^1], 200)]);
        var before = Enumerable.Range(0, 10).Select(i => Commit(First, "before" + i, i)).ToList();
        var large = First.Offsets.Commit(wide, V8);
        var after = Enumerable.Range(0, 10).Select(i => Commit(First, "after" + i, i)).ToList();
        _fixture.Log.Gate.SetResult();
        Assert.All((await large).Topics[0].Partitions, p => Assert.Equal(ErrorCode.UnknownServerError, p.ErrorCode));
        foreach (var small in before.Concat(after).Append(first))
            Assert.Equal(ErrorCode.None, await small);
        Assert.Equal(-1, await Committed(First, "large"));
    }

    [Fact]
    public async Task A_non_atomic_decision_is_split_into_several_batches()
    {
        await First.OnElected(0, new LeaderEpoch(1));
        for (var i = 0; i < 100; i++)
            Assert.Equal(ErrorCode.None, await Commit(First, "g", i, partition: i));
        _fixture.Log.BytesMax = 1_000;
        Assert.Equal(
            ErrorCode.None,
            (await First.Admin.DeleteGroups(new() { GroupsNames = ["g"] }, V8)).Results[0].ErrorCode
        );
        Assert.True(_fixture.Log.BatchSizes.Count > 102, $"{_fixture.Log.BatchSizes.Count} batches");
        Assert.Empty((await First.Admin.ListGroups(new(), V8)).Groups);
    }

    [Fact]
    public async Task A_rejected_batch_ends_a_split_decision_and_earlier_batches_are_kept()
    {
        await First.OnElected(0, new LeaderEpoch(1));
        for (var i = 0; i < 100; i++)
            Assert.Equal(ErrorCode.None, await Commit(First, "g", i, partition: i));
        _fixture.Log.BytesMax = 1_000;
        _fixture.Log.Gate = new TaskCompletionSource();
        var deleting = First.Admin.DeleteGroups(new() { GroupsNames = ["g"] }, V8);
        await TestWait.UntilEqual(101, () => _fixture.Log.AppendAttempts);
        _fixture.Log.AppendError = ErrorCode.NotEnoughReplicas;
        _fixture.Log.Gate.SetResult();
        Assert.Equal(ErrorCode.CoordinatorNotAvailable, (await deleting).Results[0].ErrorCode);
        _fixture.Log.AppendError = ErrorCode.None;
        Assert.Equal(99, await Committed(First, "g", 99));
        Assert.Equal(
            ErrorCode.None,
            (await First.Admin.DeleteGroups(new() { GroupsNames = ["g"] }, V8)).Results[0].ErrorCode
        );
    }

    [Fact]
    public async Task An_internal_error_is_returned_and_logged_and_the_next_request_is_served()
    {
        var coordinator = _fixture.CreateCoordinator(new ThrowingTopicCatalog(_fixture.Topics));
        await coordinator.OnElected(0, new LeaderEpoch(1));
        Assert.Equal(ErrorCode.UnknownServerError, await Commit(coordinator, "g", 1, topic: "bomb"));
        Assert.Equal(ErrorCode.None, await Commit(coordinator, "g", 1));
        Assert.Contains(
            "Internal error in OffsetCommit v8 of client 'app' (/10.0.0.1) for 'g' (__consumer_offsets-0): InvalidOperationException: tick",
            _fixture.Logged.Text,
            StringComparison.Ordinal
        );
        await Commit(coordinator, "g", 1, topic: "bomb");
        Assert.Equal(1, _fixture.Logged.Text.Split("Internal error in").Length - 1);
    }

    [Fact]
    public void Members_of_a_classic_group_in_which_a_step_failed_half_way_join_again()
    {
        var machine = new GroupShardDriver();
        var member = machine.StableGroup();
        var waiting = machine.Join(instance: "i");
        machine.Shard.OnStepFailed(ClassicFixture.G);
        Assert.Equal(ErrorCode.UnknownServerError, waiting.Result.ErrorCode);
        Assert.Equal(ErrorCode.UnknownMemberId, machine.Heartbeat(member, 1));
        var (again, joined) = machine.JoinTwice();
        machine.Advance(60_000);
        Assert.Equal(
            (ErrorCode.None, 2, again),
            (joined.Result.ErrorCode, joined.Result.GenerationId, joined.Result.Leader)
        );
    }

    private sealed class ThrowingTopicCatalog(Topics topics) : ITopicCatalog
    {
        public IEnumerable<string> Names => topics.Names;

        public long Version => topics.Version;

        public IReadOnlyList<string>[]? RacksOf(TopicInfo topic) => topics.RacksOf(topic);

        public bool TryGet(string name, [System.Diagnostics.CodeAnalysis.NotNullWhen(true)] out TopicInfo? topic) =>
            name == "bomb" ? throw new InvalidOperationException("tick") : topics.TryGet(name, out topic);

        public bool TryGet(Uuid id, [System.Diagnostics.CodeAnalysis.NotNullWhen(true)] out TopicInfo? topic) =>
            topics.TryGet(id, out topic);
    }
}
