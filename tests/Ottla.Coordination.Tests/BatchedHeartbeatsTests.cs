using Ottla.Coordination.Consumer;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Loops;
using Ottla.TestSupport.Coordinators;

namespace Ottla.Coordination.Tests;

/// <summary>Tests KIP-848 heartbeats that are queued on a shard at the same time.</summary>
public sealed class BatchedHeartbeatsTests
{
    private const int Members = 12;
    private const int Waves = 40;

    [Fact]
    public async Task Members_whose_epoch_alone_changes_share_one_append()
    {
        await using var fixture = new Fixture();
        var members = Enumerable.Range(0, Members).Select(i => new Member("g", $"m{i:00}")).ToList();
        for (var wave = 0; wave < 4; wave++)
            fixture.HeartbeatAll(members, seconds: 2);
        fixture.HeartbeatAll([new Member("g", "idle") { Topic = "other" }], seconds: 2);

        fixture.Log.BatchSizes.Clear();
        fixture.HeartbeatAll(members, seconds: 0);
        Assert.Equal([Members], fixture.Log.BatchSizes);
    }

    [Fact]
    public async Task Batched_heartbeats_produce_the_same_responses_and_records_as_sequential_ones()
    {
        for (var seed = 0; seed < 100; seed++)
        {
            await using var batched = new Fixture();
            await using var sequential = new Fixture();
            var random = new Random(seed);
            var members = Enumerable
                .Range(0, Members)
                .Select(i => new Member(i % 4 == 0 ? "g" : "h", $"m{i:00}"))
                .ToArray();
            for (var wave = 0; wave < Waves; wave++)
            {
                // Some members send nothing, some send twice before getting a response, and some leave. The assignment
                // interval of one second may expire between waves.
                var senders = random.GetItems(members, Members);
                var requests = senders
                    .Select(member => random.Next(Members) == 0 ? member.Leave() : member.Heartbeat())
                    .ToList();
                var seconds = random.Next(2);
                var responses = batched.Call(requests, seconds);
                var expected = requests.Select((request, i) => sequential.Call([request], i == 0 ? seconds : 0)[0]);
                Assert.Equal(expected.Select(Describe), responses.Select(Describe));
                for (var i = 0; i < senders.Length; i++)
                    senders[i].HandleResponse(responses[i]);
            }

            Assert.Equal(sequential.Log.Written, batched.Log.Written);
            Assert.True(batched.Log.BatchSizes.Count < sequential.Log.BatchSizes.Count);
        }

        static string Describe(ConsumerGroupHeartbeatResponse response) =>
            $"{response.ErrorCode} {response.MemberEpoch} {string.Join(',', response.Assignment?.TopicPartitions.SelectMany(t => t.Partitions) ?? [-1])}";
    }

    private sealed class Fixture : IAsyncDisposable
    {
        private readonly CoordinatorFixture _fixture = new();
        private readonly SteppedScheduler _loops = new();
        private readonly GroupCoordinator _coordinator;

        public Fixture()
        {
            // Use fewer partitions than members, so that many assignments stay unchanged.
            _fixture.Topics.Add("orders", 5);
            _coordinator = _fixture.CreateCoordinator(stopsOnDispose: false, loops: _loops);
            _coordinator.OnElected(0, new LeaderEpoch(1));
            _loops.RunAll();
        }

        public MemoryCoordinatorLog Log => _fixture.Log;

        /// <summary>Advances the clock, then queues all requests before the shard runs.</summary>
        public List<ConsumerGroupHeartbeatResponse> Call(
            IEnumerable<ConsumerGroupHeartbeatRequest> requests,
            int seconds
        )
        {
            _fixture.Time.Advance(TimeSpan.FromSeconds(seconds));
            _loops.RunAll();
            var responses = requests
                .Select(request =>
                    _coordinator.Consumer.Heartbeat(request, new Caller("app", "/10.0.0.1", 1, IsOneOfMany: true))
                )
                .ToList();
            _loops.RunAll();
            return responses.ConvertAll(response =>
                new PendingResponse<ConsumerGroupHeartbeatResponse>(response).Result
            );
        }

        public void HeartbeatAll(List<Member> members, int seconds)
        {
            foreach (var (member, response) in members.Zip(Call(members.Select(member => member.Heartbeat()), seconds)))
                member.HandleResponse(response);
        }

        public ValueTask DisposeAsync() => _fixture.DisposeAsync();
    }

    /// <summary>A member that applies each assignment immediately, and rejoins after an error.</summary>
    private sealed class Member(string group, string id)
    {
        private int _epoch;
        private List<ConsumerGroupHeartbeatRequest.TopicPartitionsData> _owned = [];

        public string Topic { get; init; } = "orders";

        public ConsumerGroupHeartbeatRequest Heartbeat() =>
            _epoch == ConsumerMember.JoinEpoch
                ? new()
                {
                    GroupId = group,
                    MemberId = id,
                    RebalanceTimeoutMs = 60_000,
                    SubscribedTopicNames = [Topic],
                    TopicPartitions = [],
                }
                : new()
                {
                    GroupId = group,
                    MemberId = id,
                    MemberEpoch = _epoch,
                    TopicPartitions = _owned,
                };

        public ConsumerGroupHeartbeatRequest Leave() =>
            new()
            {
                GroupId = group,
                MemberId = id,
                MemberEpoch = ConsumerMember.LeaveEpoch,
            };

        public void HandleResponse(ConsumerGroupHeartbeatResponse response)
        {
            _epoch =
                response.ErrorCode == ErrorCode.None
                    ? Math.Max(response.MemberEpoch, ConsumerMember.JoinEpoch)
                    : ConsumerMember.JoinEpoch;
            if (response.Assignment is { } assignment)
                _owned = assignment.TopicPartitions.ConvertAll(
                    t => new ConsumerGroupHeartbeatRequest.TopicPartitionsData
                    {
                        TopicId = t.TopicId,
                        Partitions = t.Partitions,
                    }
                );
        }
    }
}
