using System.Collections.Concurrent;
using Ottla.Broker.Cluster.Controllers;
using Ottla.Broker.Replication;
using Ottla.Broker.Tests.Cluster.Controllers;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;

namespace Ottla.Broker.Tests.Replication;

public sealed class AlterPartitionManagerTests
{
    private readonly ReplicaFixture _fixture = new(new MemoryFileSystem());
    private readonly ConcurrentQueue<AlterPartitionRequest> _sent = new();
    private readonly ConcurrentQueue<Exception> _faults = new();
    private readonly Queue<TaskCompletionSource<AlterPartitionResponse>> _responses = new();

    [Fact]
    public async Task Proposals_made_during_a_request_are_batched_into_the_next_one()
    {
        var changes = CreateIsrChanges();
        var (first, second) = (Leader(), Leader());
        var response = EnqueueResponse();
        changes.Propose(first, Proposal(7));
        await TestWait.UntilEqual(1, () => _sent.Count);
        changes.Propose(first, Proposal(8));
        changes.Propose(second, Proposal(9));
        changes.Propose(second, Proposal(10));
        var last = EnqueueResponse();
        response.SetResult(new AlterPartitionResponse());
        await TestWait.UntilEqual(2, () => _sent.Count);
        Assert.Equal(
            [
                [7],
                [8, 10],
            ],
            _sent.Select(request =>
                request.Topics.SelectMany(topic => topic.Partitions).Select(partition => partition.PartitionEpoch)
            )
        );
        var partition = _sent.First().Topics[0].Partitions[0];
        Assert.Equal(
            [(1, 101L), (2, -1L)],
            partition.NewIsrWithEpochs.Select(member => (member.BrokerId, member.BrokerEpoch))
        );
        Assert.Equal((1, 101L), (_sent.First().BrokerId, _sent.First().BrokerEpoch));
        last.SetResult(new AlterPartitionResponse());
        Assert.Empty(_faults);
    }

    [Fact]
    public async Task A_response_is_applied_to_its_partition()
    {
        var partition = _fixture.Host("weather", [1, 2, 3], isr: [1, 2]);
        ReplicaFixture.Fetch(partition, 3, 0);
        var response = EnqueueResponse();
        CreateIsrChanges().Propose(partition, _fixture.Proposals.Single());
        await TestWait.UntilEqual(1, () => _sent.Count);
        response.SetResult(
            new AlterPartitionResponse
            {
                Topics =
                [
                    new()
                    {
                        TopicId = ReplicaFixture.Id,
                        Partitions =
                        [
                            new()
                            {
                                PartitionIndex = 0,
                                LeaderId = 1,
                                LeaderEpoch = 0,
                                PartitionEpoch = 1,
                                Isr = [1, 2, 3],
                            },
                        ],
                    },
                ],
            }
        );
        await TestWait.UntilEqual(3, () => partition.Leader.Isr.Length);
    }

    [Fact]
    public async Task A_proposal_is_retried_if_the_controller_is_unreachable()
    {
        var partition = _fixture.Host("weather", [1, 2, 3], isr: [1, 2]);
        ReplicaFixture.Fetch(partition, 3, 0);
        var response = EnqueueResponse();
        CreateIsrChanges().Propose(partition, _fixture.Proposals.Single());
        await TestWait.UntilEqual(1, () => _sent.Count);
        response.SetException(new IOException("gone"));
        // The fixture records the proposal that the partition submits again.
        await TestWait.UntilEqual(2, () => _fixture.Proposals.Count);
        Assert.Same(_fixture.Proposals[0], _fixture.Proposals[1]);
    }

    [Fact]
    public async Task An_unexpected_exception_is_not_swallowed()
    {
        var response = EnqueueResponse();
        CreateIsrChanges().Propose(Leader(), Proposal(7));
        response.SetException(new NotSupportedException("a bug"));
        await TestWait.Until(() => !_faults.IsEmpty);
    }

    [Fact]
    public async Task After_a_failure_new_proposals_wait_for_the_backoff()
    {
        var time = new ManualTime();
        var changes = CreateIsrChanges(time);
        EnqueueResponse().SetException(new IOException("gone"));
        _ = EnqueueResponse();
        changes.Propose(Leader(), Proposal(7));
        await TestWait.UntilEqual(1, () => time.PendingTimers);

        changes.Propose(Leader(), Proposal(8));
        // This gives a premature request the chance to appear. The test passes however long it takes.
        await Task.Delay(100);
        Assert.Single(_sent);
        await time.SkipBackoffsUntil(() => _sent.Count == 2);
    }

    [Theory]
    [InlineData(true, ErrorCode.StaleBrokerEpoch)]
    [InlineData(false, ErrorCode.UnsupportedVersion)]
    public async Task The_sender_returns_the_controllers_response_or_the_reason_why_there_is_none(
        bool isServed,
        ErrorCode expected
    )
    {
        var response = new AlterPartitionResponse { ErrorCode = ErrorCode.StaleBrokerEpoch };
        var controllers = new ScriptedControllers((_, _, _) => response);
        if (!isServed)
            controllers.SupportedVersions = key => key == ApiKey.AlterPartition ? null : new VersionRange(0, 4);
        var active = new ActiveController();
        active.Set(ScriptedControllers.LocationOf(2));
        using var channel = controllers.Channel(active, _fixture.Time);
        var send = AlterPartitionManager.CreateSender(channel, CancellationToken.None);

        var received = await send(new AlterPartitionRequest()).WaitAsync(TestWait.Timeout);

        Assert.Equal(expected, received.ErrorCode);
    }

    private AlterPartitionManager CreateIsrChanges(TimeProvider? time = null) =>
        new(
            request =>
            {
                _sent.Enqueue(request);
                lock (_responses)
                    return _responses.Dequeue().Task;
            },
            () => (new BrokerId(1), new BrokerEpoch(101)),
            time ?? TimeProvider.System,
            _faults.Enqueue
        );

    private TaskCompletionSource<AlterPartitionResponse> EnqueueResponse()
    {
        var response = new TaskCompletionSource<AlterPartitionResponse>(
            TaskCreationOptions.RunContinuationsAsynchronously
        );
        lock (_responses)
            _responses.Enqueue(response);
        return response;
    }

    private Partition Leader() => _fixture.Host("weather", [1, 2, 3], isr: [1, 2]);

    private static IsrProposal Proposal(int partitionEpoch) =>
        new(new LeaderEpoch(0), partitionEpoch, [1, 2], [new BrokerEpoch(101), BrokerEpoch.None], 0);
}
