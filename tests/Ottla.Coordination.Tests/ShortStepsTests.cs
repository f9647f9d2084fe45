using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Loops;
using Ottla.TestSupport.Coordinators;

namespace Ottla.Coordination.Tests;

/// <summary>
/// Tests which offset commits and fetches run inline on the connection's thread. Those complete before the shard's loop
/// is scheduled.
/// </summary>
public sealed class ShortStepsTests : IAsyncDisposable
{
    private readonly CoordinatorFixture _fixture = new();
    private readonly InliningScheduler _loops = new();
    private readonly GroupCoordinator _coordinator;

    public ShortStepsTests()
    {
        _coordinator = _fixture.CreateCoordinator(stopsOnDispose: false, loops: _loops);
        _coordinator.OnElected(0, new LeaderEpoch(1));
        _loops.Turns.RunAll();
    }

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Theory]
    [InlineData(Limits.PartitionsPerInlineRequestMax, false, true)]
    [InlineData(Limits.PartitionsPerInlineRequestMax + 1, false, false)]
    [InlineData(1, true, false)]
    public void A_single_small_commit_runs_inline(int partitions, bool isOneOfMany, bool isInline)
    {
        var request = CoordinatorFixture.CommitOf("g", 7);
        request.Topics[0].Partitions =
        [
            .. Enumerable
                .Range(0, partitions)
                .Select(p => new OffsetCommitRequest.OffsetCommitRequestPartition { PartitionIndex = p }),
        ];
        var response = _coordinator.Offsets.Commit(request, CoordinatorFixture.V8 with { IsOneOfMany = isOneOfMany });
        Assert.Equal(isInline, response.IsCompleted);
        _loops.Turns.RunAll();
        Assert.Equal([partitions], _fixture.Log.BatchSizes);
    }

    [Theory]
    [InlineData(1, Limits.PartitionsPerInlineRequestMax, true)]
    [InlineData(1, Limits.PartitionsPerInlineRequestMax + 1, false)]
    [InlineData(1, null, false)]
    [InlineData(2, 1, false)]
    public void A_fetch_of_a_few_partitions_of_one_group_runs_inline(int groups, int? partitions, bool isInline)
    {
        var request = new OffsetFetchRequest
        {
            Groups =
            [
                .. Enumerable
                    .Range(0, groups)
                    .Select(g => new OffsetFetchRequest.OffsetFetchRequestGroup
                    {
                        GroupId = $"g{g}",
                        Topics = partitions is { } count
                            ? [new() { Name = "orders", PartitionIndexes = [.. Enumerable.Range(0, count)] }]
                            : null,
                    }),
            ],
        };
        Assert.Equal(isInline, _coordinator.Offsets.Fetch(request, CoordinatorFixture.V8).IsCompleted);
    }

    private sealed class InliningScheduler : ILoopScheduler
    {
        public SteppedScheduler Turns { get; } = new();

        public bool LendsThreads => true;

        public void Schedule(EventLoop loop) => Turns.Schedule(loop);

        public void Share(int count, int atOnce, Action<int> work) => Turns.Share(count, atOnce, work);
    }
}
