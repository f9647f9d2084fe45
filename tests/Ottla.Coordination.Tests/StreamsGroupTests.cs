using Ottla.Broker.Coordination.Groups;
using Ottla.Broker.Coordination.Streams;
using Ottla.Configuration.Settings;
using Ottla.Protocol.CoordinatorRecords;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.TestSupport.Coordinators;

namespace Ottla.Broker.Coordination.Tests;

public sealed class StreamsGroupTests
{
    private readonly GroupShardDriver _shard;
    private StreamsGroupSettings _settings = new() { AssignmentIntervalMs = 0, InitialRebalanceDelayMs = 0 };

    public StreamsGroupTests()
    {
        _shard = new(new GroupSettings { InitialRebalanceDelayMs = 0, StreamsSettingsOf = _ => _settings });
        _shard.Topics.Add("input", 5);
        _shard.Topics.Add("plain", 3);
        _shard.Topics.Add("changelog", 5);
    }

    private StreamsGroup Group => (StreamsGroup)_shard.Shard.Groups["app"];

    [Fact]
    public void No_task_is_active_twice_or_twice_in_a_process_while_members_come_and_go_and_the_result_is_balanced()
    {
        _settings = _settings with { StandbyReplicas = 1 };
        var random = new Random(1);
        List<Instance> instances = [];
        for (var round = 0; round < 60; round++)
        {
            if (instances.Count > 1 && random.Next(instances.Count) > 1)
            {
                Heartbeat(instances[0], request => request.MemberEpoch = -1);
                instances.RemoveAt(0);
            }
            else
            {
                instances.Add(new($"m{round}", $"p{random.Next(3)}"));
            }

            if (round % 7 == 6)
                _shard.Restart();
            for (var beat = 0; beat < 20; beat++)
            {
                Heartbeat(instances[random.Next(instances.Count)]);
                Assert.Distinct(instances.SelectMany(instance => instance.Active));
                Assert.Distinct(
                    instances.SelectMany(instance =>
                        instance.Active.Concat(instance.Standby).Select(task => (instance.Process, task))
                    )
                );
            }

            Settle(instances);
            Assert.Equal(8, instances.Sum(instance => instance.Active.Count));
            Assert.InRange(
                instances.Max(instance => instance.Active.Count) - instances.Min(instance => instance.Active.Count),
                0,
                1
            );
            Assert.Equal(
                instances.DistinctBy(instance => instance.Process).Count() > 1 ? 5 : 0,
                instances.Sum(instance => instance.Standby.Count)
            );
        }
    }

    [Fact]
    public void A_task_is_described_as_assigned_until_its_member_has_revoked_it()
    {
        var first = new Instance("m1", "p1");
        Settle([first]);
        Heartbeat(new("m2", "p2"));
        Heartbeat(first);
        Assert.Equal((4, 8), (first.Active.Count, DescribedTaskCount()));

        Heartbeat(first);
        Assert.Equal(4, DescribedTaskCount());

        int DescribedTaskCount()
        {
            var member = StreamsGroupDescriber.Describe(Group).Members.Single(m => m.MemberId == "m1");
            return member.Assignment.ActiveTasks.Sum(tasks => tasks.Partitions.Count);
        }
    }

    [Fact]
    public void The_retention_of_offsets_counts_from_when_the_group_became_empty_also_after_a_failover()
    {
        var retentionMs = new GroupSettings().OffsetsRetentionMs;
        _shard.Commit("app", "input", 0, 5);
        _shard.Advance(retentionMs);
        var instance = new Instance("m1", "p1");
        Settle([instance]);
        Heartbeat(instance, request => request.MemberEpoch = -1);

        _shard.Restart();
        _shard.Advance(retentionMs - 1);
        Assert.Equal(5, _shard.Committed("app", "input", 0).CommittedOffset);
        _shard.Advance(600_000);
        Assert.Empty(_shard.Shard.Groups);
    }

    [Fact]
    public void The_tasks_of_a_member_that_leaves_go_to_their_standbys()
    {
        _settings = _settings with { StandbyReplicas = 1 };
        List<Instance> instances =
        [
            .. Enumerable.Range(0, 5).Select(number => new Instance($"m{number}", $"p{number}")),
        ];
        Settle(instances);
        var leaving = instances.Find(instance => instance.Active.Exists(task => task.Subtopology == "0"))!;
        var stateful = leaving.Active.Find(task => task.Subtopology == "0");
        var standby = instances.Single(instance => instance.Standby.Contains(stateful));
        Heartbeat(leaving, request => request.MemberEpoch = -1);
        instances.Remove(leaving);
        Settle(instances);
        Assert.Contains(stateful, standby.Active);
    }

    [Fact]
    public void Standbys_go_to_another_zone_and_a_member_without_the_tag_gets_a_status()
    {
        _settings = _settings with { StandbyReplicas = 1, RackAwareTags = ["zone"] };
        List<Instance> instances =
        [
            .. Enumerable
                .Range(0, 4)
                .Select(number => new Instance($"m{number}", $"p{number}") { Zone = $"z{number / 2}" }),
        ];
        Settle(instances);
        Assert.All(instances, instance =>
            Assert.All(instance.Standby, task =>
                Assert.NotEqual(instance.Zone, instances.Single(other => other.Active.Contains(task)).Zone)
            )
        );
        Assert.Equal([StreamsStatus.MissingClientTags], Statuses(Heartbeat(new("untagged", "p9"))));
    }

    [Fact]
    public void A_static_member_that_returns_gets_its_tasks_without_a_rebalance()
    {
        Instance first = new("a", "p1") { InstanceId = "one" },
            other = new("b", "p2");
        Settle([first, other]);
        var (epoch, tasks) = (Group.Epoch, first.Active);
        var successor = new Instance("c", "p1") { InstanceId = "one" };
        Assert.Equal(ErrorCode.UnreleasedInstanceId, Heartbeat(successor).ErrorCode);
        Heartbeat(first, request => request.MemberEpoch = -2);
        _shard.Restart();
        Heartbeat(successor);
        Assert.Equal((epoch, "Stable"), (Group.Epoch, Group.StateName));
        Assert.Equal(tasks, successor.Active);
        Assert.Equal(ErrorCode.FencedInstanceId, Heartbeat(first).ErrorCode);
    }

    [Fact]
    public void An_empty_streams_group_can_become_a_classic_group_again_with_its_offsets()
    {
        var only = new Instance("a", "p1");
        Settle([only]);
        Assert.Equal(ErrorCode.None, _shard.Commit("app", "input", 0, 7, only.Epoch, "a", version: 9));
        _shard.Advance(_settings.SessionTimeoutMs);
        var join = new JoinGroupRequest
        {
            GroupId = "app",
            SessionTimeoutMs = 10_000,
            ProtocolType = "consumer",
            Protocols = [new() { Name = "stream" }],
        };
        _shard.Send<JoinGroupResponse>(
            (reply, decision) => _shard.Shard.Join(join, new("client", "/host", 3), reply, decision)
        );
        _shard.Restart();
        Assert.Equal(
            (GroupKind.Classic, 7),
            (_shard.Shard.Groups["app"].Kind, _shard.Committed("app", "input", 0).CommittedOffset)
        );
    }

    [Fact]
    public void A_repartition_topic_is_as_large_as_its_largest_writer_through_any_chain()
    {
        var configured = Configure(
            new() { SubtopologyId = "2", RepartitionSourceTopics = [new() { Name = "second" }] },
            new()
            {
                SubtopologyId = "1",
                SourceTopics = ["plain"],
                RepartitionSourceTopics = [new() { Name = "first" }],
                RepartitionSinkTopics = ["second"],
            },
            new()
            {
                SubtopologyId = "0",
                SourceTopics = ["input"],
                RepartitionSinkTopics = ["first"],
            }
        );
        Assert.Equal(
            [("second", 5), ("first", 5)],
            configured.TopicsToCreate.Select(topic => (topic.Name, topic.NumPartitions))
        );
    }

    [Fact]
    public void A_topology_that_no_topics_can_satisfy_is_invalid()
    {
        StreamsGroupTopologyValue.Subtopology[] invalid =
        [
            new() { RepartitionSourceTopics = [new() { Name = "loop" }], RepartitionSinkTopics = ["loop"] },
            new() { RepartitionSourceTopics = [new() { Name = "unwritten" }] },
            new() { RepartitionSourceTopics = [new() { Name = "huge", Partitions = int.MaxValue }] },
            new() { SourceTopics = ["input"], CopartitionGroups = [new() { SourceTopics = [1] }] },
            new(),
        ];
        Assert.All(invalid, subtopology =>
            Assert.Equal(ErrorCode.StreamsInvalidTopology, Configure(subtopology).InvalidTopologyError?.Code)
        );
    }

    [Fact]
    public void A_member_is_described_with_its_epoch()
    {
        var instance = new Instance("m1", "p1");
        Settle([instance]);
        Assert.Equal(instance.Epoch, Assert.Single(StreamsGroupDescriber.Describe(Group).Members).MemberEpoch);
    }

    [Fact]
    public void A_member_that_has_left_is_gone_from_the_target_assignment_and_from_the_compacted_log()
    {
        var instance = new Instance("m1", "p1");
        Settle([instance]);
        Heartbeat(instance, request => request.MemberEpoch = -1);

        Assert.Empty(Group.TargetAssignment);
        Assert.Null(LastValue(key => key is StreamsGroupMemberMetadataKey { MemberId: "m1" }));
        Assert.Null(LastValue(key => key is StreamsGroupTargetAssignmentMemberKey { MemberId: "m1" }));
        Assert.Null(LastValue(key => key is StreamsGroupCurrentMemberAssignmentKey { MemberId: "m1" }));

        object? LastValue(Func<object, bool> hasKey) => _shard.Log.Last(record => hasKey(record.Key)).Value;
    }

    private static IEnumerable<StreamsStatus> Statuses(StreamsGroupHeartbeatResponse response) =>
        response.Status!.Select(status => (StreamsStatus)status.StatusCode);

    private ConfiguredTopology Configure(params StreamsGroupTopologyValue.Subtopology[] subtopologies) =>
        new(new() { Subtopologies = [.. subtopologies] }, _shard.Topics);

    private void Settle(List<Instance> instances)
    {
        for (var round = 0; round < 6; round++)
            instances.ForEach(instance => Assert.Equal(ErrorCode.None, Heartbeat(instance).ErrorCode));
        Assert.Equal("Stable", Group.StateName);
    }

    private StreamsGroupHeartbeatResponse Heartbeat(
        Instance instance,
        Action<StreamsGroupHeartbeatRequest>? change = null
    )
    {
        var request = instance.NextRequest();
        change?.Invoke(request);
        var response = _shard
            .Call<StreamsHeartbeatResult>(
                (reply, decision) =>
                    decision.Respond(
                        reply,
                        _shard.Shard.Streams.Heartbeat(request, new("client", "/host", 1), decision)
                    )
            )
            .Response;
        if (response.MemberEpoch > 0)
            instance.Apply(response);
        return response;
    }

    /// <summary>A member that revokes tasks immediately, and reports that in its next heartbeat.</summary>
    private sealed class Instance(string id, string process)
    {
        public string Process => process;

        public string? InstanceId { get; init; }

        public string? Zone { get; init; }

        public int Epoch { get; private set; }

        public List<TaskId> Active { get; private set; } = [];

        public List<TaskId> Standby { get; private set; } = [];

        public StreamsGroupHeartbeatRequest NextRequest() =>
            new()
            {
                GroupId = "app",
                MemberId = id,
                InstanceId = InstanceId,
                MemberEpoch = Epoch,
                ProcessId = process,
                RebalanceTimeoutMs = 60_000,
                ClientTags = Zone is null ? [] : [new() { Key = "zone", Value = Zone }],
                ActiveTasks = Active.ConvertAll(Report),
                StandbyTasks = Standby.ConvertAll(Report),
                WarmupTasks = [],
                Topology =
                    Epoch > 0
                        ? null
                        : new()
                        {
                            Subtopologies =
                            [
                                new()
                                {
                                    SubtopologyId = "0",
                                    SourceTopics = ["input"],
                                    StateChangelogTopics = [new() { Name = "changelog" }],
                                },
                                new() { SubtopologyId = "1", SourceTopics = ["plain"] },
                            ],
                        },
            };

        public void Apply(StreamsGroupHeartbeatResponse response)
        {
            Epoch = response.MemberEpoch;
            if (response.ActiveTasks is not null)
                (Active, Standby) = (Tasks(response.ActiveTasks), Tasks(response.StandbyTasks!));
        }

        private static StreamsGroupHeartbeatRequest.TaskIds Report(TaskId task) =>
            new() { SubtopologyId = task.Subtopology, Partitions = [task.Partition] };

        private static List<TaskId> Tasks(List<StreamsGroupHeartbeatResponse.TaskIds> tasks) =>
            [
                .. tasks.SelectMany(
                    some => some.Partitions,
                    (some, partition) => new TaskId(some.SubtopologyId, partition)
                ),
            ];
    }
}
