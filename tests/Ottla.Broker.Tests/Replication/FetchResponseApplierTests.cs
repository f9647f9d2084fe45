using System.Buffers;
using Microsoft.Extensions.Logging.Abstractions;
using Ottla.Broker.Replication;
using Ottla.Broker.Replication.Following;
using Ottla.Log;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Runtime;
using Ottla.Runtime.Files;
using Ottla.Runtime.Loops;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Replication;

public sealed class FetchResponseApplierTests : IFetchLoop
{
    private const int PartitionCount = 1_000;

    private readonly ManualTime _time = new();
    private Func<int, int> _appendMsOf = _ => 1;
    private MemoryBudget _budget = MemoryBudget.Unlimited;
    private int _appliedCount;
    private Partition? _partition;
    private Action<FollowerCommand> _onApply = _ => { };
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

    [Fact]
    public async Task A_copy_that_fails_for_lack_of_memory_fails_the_fetch_loop()
    {
        HostSlowLog();
        var (follower, response) = Fetch(partitionCount: 1, new UnreadableMemory().Memory);
        await using var applier = CreateApplier(follower);

        await Assert.ThrowsAsync<InsufficientMemoryException>(() => applier.ApplyAll(response, new FetchLoopRun()));
    }

    [Theory]
    [InlineData(1_024, 32)]
    [InlineData(64, 3)]
    public async Task A_slow_log_gets_a_bounded_number_of_copies_and_the_other_records_are_fetched_again(
        int heapMiB,
        int copies
    )
    {
        _budget = new(HeapBytes: (long)heapMiB << 20);
        HostSlowLog();
        var records = new byte[(1 << 20) + 1];
        using var mayAppend = new ManualResetEventSlim();
        var intactCopies = 0;
        _appendMsOf = _ => 0;
        _onApply = command =>
        {
            mayAppend.Wait(TestWait.Timeout);
            intactCopies += command.Records.Span.SequenceEqual(new byte[records.Length]) ? 1 : 0;
        };
        var (follower, response) = Fetch(partitionCount: 40, records);
        var applier = CreateApplier(follower);

        await applier.ApplyAll(response, new FetchLoopRun());
        Array.Fill(records, byte.MaxValue);
        var stopping = applier.DisposeAsync();
        mayAppend.Set();
        await stopping;

        Assert.Equal((copies, copies), (_appliedCount, intactCopies));
        Assert.Equal(40, PartitionsInNextFetch(follower, afterMs: new FollowerLimits().BackoffMs));
    }

    [Fact]
    public async Task A_partition_is_not_fetched_again_before_its_records_are_flushed()
    {
        var flushes = new SteppedScheduler();
        _partition = new ReplicaFixture(new MemoryFileSystem(), flushes: flushes).Host("flushed", [1, 2], leader: 2);
        _onApply = command => _partition.Follower.Apply(command, new PendingBatch[1]);
        var (follower, response) = Fetch(1, Batch.Of(new BatchOptions { PartitionLeaderEpoch = new(0) }, "a").Memory);
        var applier = CreateApplier(follower);

        var applying = applier.ApplyAll(response, new FetchLoopRun());
        // The fetch loop stops waiting, so that other partitions could continue.
        _time.Advance(TimeSpan.FromSeconds(2));
        await applying.WaitAsync(TestWait.Timeout);
        Assert.Equal(0, PartitionsInNextFetch(follower));

        flushes.RunAll();
        await applier.DisposeAsync().AsTask().WaitAsync(TestWait.Timeout);
        Assert.Equal(1, PartitionsInNextFetch(follower));
    }

    Partition? IFetchLoop.Find(FollowKey key) => _partition;

    Partition? IFetchLoop.Apply(in FollowerCommand command, PendingBatch[] batchBuffer)
    {
        _appliedCount++;
        _onApply(command);
        for (var ms = 0; ms < _appendMsOf(command.Key.Partition); ms++)
            _time.Advance(TimeSpan.FromMilliseconds(1));
        return _partition;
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

    private void HostSlowLog()
    {
        _partition = new ReplicaFixture(new MemoryFileSystem(), time: _time).Host("slow", [1, 2], leader: 2);
        using (_partition.WriteMonitor.EnterWriterLockAndTimeWrite(_partition.Hosted!, bytes: 1))
            _time.Advance(DiskActivity.Slow);
    }

    /// <summary>Follows partitions, and returns a response that has the same records for each.</summary>
    private (FollowerStateMachine, FetchResponse) Fetch(int partitionCount, ReadOnlyMemory<byte> records)
    {
        var follower = FollowerMachines.Create(new BrokerId(2), () => new BrokerEpoch(102), new FollowerLimits());
        var topic = new FetchResponse.FetchableTopicResponse { TopicId = ReplicaFixture.Id };
        for (var number = 0; number < partitionCount; number++)
        {
            follower.Follow(new FollowKey(topic.TopicId, number), new LeaderEpoch(0), position: default);
            topic.Partitions.Add(new() { PartitionIndex = number, Records = new Records(records) });
        }

        PartitionsInNextFetch(follower);
        return (follower, new FetchResponse { Responses = [topic] });
    }

    /// <summary>The responses have no session, so each fetch lists all partitions that are due.</summary>
    private int PartitionsInNextFetch(FollowerStateMachine follower, int afterMs = 0) =>
        follower.BuildNextFetch(_time.MonotonicMs() + afterMs)?.Topics.Sum(topic => topic.Partitions.Count) ?? 0;

    private async Task ApplyResponse()
    {
        var (follower, response) = Fetch(PartitionCount, records: Array.Empty<byte>());
        await using var applier = CreateApplier(follower);
        await applier.ApplyAll(response, new FetchLoopRun());
    }

    private FetchResponseApplier CreateApplier(FollowerStateMachine follower)
    {
        var context = new FetcherContext
        {
            Self = new BrokerId(2),
            SelfEpoch = () => new BrokerEpoch(102),
            Limits = new(),
            Memory = new(Ledgers.OfHeap(_budget.HeapBytes, _time), MemoryUse.ReplicatedBatches, _time),
            RequestTimeoutMs = 30_000,
            LinkOptions = null!,
            Platform = new(null!, _time, new Random(1), fault => throw fault),
            Throttles = null!,
            Log = NullLogger.Instance,
            Fault = fault => throw fault,
        };
        return new(this, follower, leader: 1, context, CancellationToken.None);
    }

    private sealed class UnreadableMemory : MemoryManager<byte>
    {
        public override Memory<byte> Memory => CreateMemory(length: 100);

        public override Span<byte> GetSpan() => throw new InsufficientMemoryException();

        public override MemoryHandle Pin(int elementIndex = 0) => throw new InsufficientMemoryException();

        public override void Unpin() { }

        protected override void Dispose(bool disposing) { }
    }
}
