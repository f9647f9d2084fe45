using Microsoft.Extensions.Logging.Abstractions;
using Ottla.Broker.Replication;
using Ottla.Broker.Replication.Following;
using Ottla.Log;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Tests.Replication;

public sealed class FetchResponseApplierTests : IFetchLoop
{
    private const int PartitionCount = 1_000;

    private readonly ManualTime _time = new();
    private Func<int, int> _appendMsOf = _ => 1;
    private int _appliedCount;
    private int _replacementCount;

    [Fact]
    public async Task A_long_series_of_fast_appends_stays_in_the_fetch_loop()
    {
        await ApplyResponse();
        Assert.Equal((PartitionCount, 0), (_appliedCount, _replacementCount));
    }

    [Fact]
    public async Task An_append_that_stalls_after_many_fast_ones_is_left_behind()
    {
        _appendMsOf = partition => partition == 550 ? 200 : 1;
        await ApplyResponse();
        Assert.Equal((551, 1), (_appliedCount, _replacementCount));
    }

    [Theory]
    [InlineData(30, 4)]
    [InlineData(4, 275)]
    public async Task A_series_of_slow_appends_is_left_behind(int appendMs, int appliedCount)
    {
        _appendMsOf = _ => appendMs;
        await ApplyResponse();
        Assert.Equal((appliedCount, 1), (_appliedCount, _replacementCount));
    }

    Partition? IFetchLoop.Find(FollowKey key) => null;

    Partition? IFetchLoop.Apply(in FollowerCommand command, PendingBatch[] batchBuffer)
    {
        _appliedCount++;
        for (var ms = 0; ms < _appendMsOf(command.Key.Partition); ms++)
            _time.Advance(TimeSpan.FromMilliseconds(1));
        return null;
    }

    Task IFetchLoop.Run(List<PendingFlush>? flushing)
    {
        _replacementCount++;
        return Task.CompletedTask;
    }

    void IFetchLoop.Wake()
    {
        // No fetch follows.
    }

    private async Task ApplyResponse()
    {
        var context = new FetcherContext
        {
            Self = new BrokerId(2),
            SelfEpoch = () => new BrokerEpoch(102),
            Limits = new(),
            RequestTimeoutMs = 30_000,
            LinkOptions = null!,
            Platform = new(null!, _time, new Random(1), fault => throw fault),
            Throttles = null!,
            Log = NullLogger.Instance,
            Fault = fault => throw fault,
        };
        var follower = new FollowerStateMachine(context.Self, context.SelfEpoch, context.Limits);
        var topic = new FetchResponse.FetchableTopicResponse { TopicId = ReplicaFixture.Id };
        for (var number = 0; number < PartitionCount; number++)
        {
            follower.Follow(new FollowKey(topic.TopicId, number), new LeaderEpoch(0), position: default);
            topic.Partitions.Add(new() { PartitionIndex = number });
        }

        follower.BuildNextFetch(context.NowMs);
        await using var applier = new FetchResponseApplier(this, follower, leader: 1, context, CancellationToken.None);
        await applier.ApplyAll(new FetchResponse { Responses = [topic] }, new FetchLoopRun());
    }
}
