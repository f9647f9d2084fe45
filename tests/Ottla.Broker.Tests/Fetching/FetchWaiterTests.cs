using Ottla.Broker.Replication.Waiting;

namespace Ottla.Broker.Tests.Fetching;

public sealed class FetchWaiterTests
{
    private readonly ManualTime _time = new();

    private readonly FetchWatch _watch = new();

    [Fact]
    public async Task An_append_wakes_the_waiter_and_it_can_wait_again()
    {
        using var waiter = AttachWaiter();
        var waiters = new PartitionFetchSubscriptions();
        var entry = Entry(0);
        waiters.Wake(FetchSignal.HighWatermark);
        waiters.Add(_watch, entry, FetchSignal.HighWatermark);
        Assert.False(waiter.IsCompleted);
        waiters.Wake(FetchSignal.HighWatermark);
        await Wait(waiter).WaitAsync(TestWait.Timeout);
        waiter.Reset();
        Assert.Equal([entry], _watch.TakeChangedPartitions());
        Assert.False(waiter.IsCompleted);
        Assert.False(waiter.IsExpired);
        waiters.Remove(entry);
        waiters.Wake(FetchSignal.HighWatermark);
        Assert.False(waiter.IsCompleted);
    }

    [Fact]
    public void Each_woken_partition_is_reported_once_and_only_for_its_subscribed_signals()
    {
        using var waiter = AttachWaiter();
        var (first, third) = (new PartitionFetchSubscriptions(), new PartitionFetchSubscriptions());
        var (one, three) = (Entry(0), Entry(2));
        first.Add(_watch, one, FetchSignal.HighWatermark);
        third.Add(_watch, three, FetchSignal.LogEndAndHighWatermark);
        first.Wake(FetchSignal.LogEnd);
        Assert.Empty(_watch.TakeChangedPartitions());
        Assert.False(waiter.IsCompleted);
        third.Wake(FetchSignal.LogEnd);
        third.Wake(FetchSignal.LogEnd);
        first.Wake(FetchSignal.LogEndAndHighWatermark);
        Assert.Equal([three, one], _watch.TakeChangedPartitions());
        Assert.Empty(_watch.TakeChangedPartitions());
    }

    [Fact]
    public void A_wake_before_the_wait_is_not_missed()
    {
        _watch.MarkChanged(Entry(0));
        using var waiter = AttachWaiter();
        Assert.True(waiter.IsCompleted);
    }

    [Fact]
    public async Task A_timeout_ends_the_wait_permanently()
    {
        using var waiter = new FetchWaiter(_time, TimeSpan.FromSeconds(1), CancellationToken.None);
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.True(waiter.IsExpired);
        await Wait(waiter).WaitAsync(TestWait.Timeout);
        waiter.Reset();
        await Wait(waiter).WaitAsync(TestWait.Timeout);
    }

    [Fact]
    public async Task The_stop_of_the_node_ends_the_wait_even_before_it_begins()
    {
        using var stopping = new CancellationTokenSource();
        using var waiter = new FetchWaiter(_time, TimeSpan.FromSeconds(1), stopping.Token);
        await stopping.CancelAsync();
        Assert.True(waiter.IsExpired);
        using var late = new FetchWaiter(_time, TimeSpan.FromSeconds(1), stopping.Token);
        Assert.True(late.IsExpired);
        await Wait(late).WaitAsync(TestWait.Timeout);
    }

    [Fact]
    public async Task No_wake_is_lost_between_checking_and_waiting()
    {
        var appended = 0;
        using var waiter = AttachWaiter();
        var waiters = new PartitionFetchSubscriptions();
        waiters.Add(_watch, Entry(0), FetchSignal.HighWatermark);
        const int Appends = 20_000;
        var writer = Task.Run(
            () =>
            {
                for (var i = 0; i < Appends; i++)
                {
                    Interlocked.Increment(ref appended);
                    waiters.Wake(FetchSignal.HighWatermark);
                }
            },
            TestContext.Current.CancellationToken
        );
        var seen = 0;
        while (seen < Appends)
        {
            waiter.Reset();
            _watch.TakeChangedPartitions();
            var now = Volatile.Read(ref appended);
            if (now == seen)
                await Wait(waiter).WaitAsync(TestWait.Timeout, TestContext.Current.CancellationToken);
            seen = now;
        }

        await writer;
    }

    [Theory]
    [InlineData(900)]
    [InlineData(1_000)]
    public void The_next_fetch_reuses_the_waiter_with_its_own_deadline(int firstWaitMs)
    {
        using var first = AttachWaiter();
        _time.Advance(TimeSpan.FromMilliseconds(firstWaitMs));
        _watch.EndWait(first);

        Assert.Same(first, AttachWaiter());
        _time.Advance(TimeSpan.FromMilliseconds(900));
        Assert.False(first.IsCompleted);
        _time.Advance(TimeSpan.FromMilliseconds(100));
        Assert.True(first.IsExpired);
    }

    private static FetchEntry Entry(int partition) => new() { Key = new(default, "t", partition) };

    private FetchWaiter AttachWaiter() => _watch.BeginWait(_time, TimeSpan.FromSeconds(1), CancellationToken.None);

    private static async Task Wait(FetchWaiter waiter) => await waiter;
}
