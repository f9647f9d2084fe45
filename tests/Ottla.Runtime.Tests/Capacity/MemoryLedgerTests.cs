using Ottla.Protocol.Extensions;
using Ottla.Runtime.Capacity;

namespace Ottla.Runtime.Tests.Capacity;

/// <summary>The heap has 960 bytes, so the budget has 640, and loans take turns above 480.</summary>
public sealed class MemoryLedgerTests
{
    private readonly ManualTime _time = new();
    private readonly MemoryLedger _memory;

    public MemoryLedgerTests() => _memory = Ledgers.OfHeap(960, _time);

    [Fact]
    public async Task A_loan_waits_for_others_if_connections_and_shares_have_left_too_little()
    {
        _memory.AddHeldBytes(100);
        var lease = await _memory.CreateShare(120).Take(100);
        var request = await Borrow(240, MemoryUse.LargeRequests);

        var lookup = Borrow(240, MemoryUse.TimeLookups);

        Assert.False(lookup.IsCompleted);
        Assert.False(_memory.HasRoomFor(201));
        lease.Release();
        Assert.True(_memory.HasRoomFor(300));
        request.Dispose();
        (await lookup.WaitAsync(TestWait.Timeout)).Dispose();
        Assert.True(_memory.HasRoomFor(540));
        Assert.Empty(_memory.Shortages.FindRecent());
    }

    [Fact]
    public async Task The_largest_buffer_works_alone_in_a_used_up_budget_and_replication_goes_first()
    {
        _memory.AddHeldBytes(640);
        var first = await Borrow(240, MemoryUse.LargeRequests);
        var lookup = Borrow(120, MemoryUse.TimeLookups);
        var batch = Borrow(480, MemoryUse.ReplicatedBatches);

        Assert.True(Borrow(30, MemoryUse.ReplicatedBatches).IsCompleted);
        first.Dispose();

        using (await batch.WaitAsync(TestWait.Timeout))
            Assert.False(lookup.IsCompleted);
        await lookup.WaitAsync(TestWait.Timeout);
    }

    [Fact]
    public async Task A_loan_that_never_ends_delays_others_only_for_its_term_and_the_wait_is_reported()
    {
        await Borrow(480, MemoryUse.LargeRequests);
        var batch = Borrow(480, MemoryUse.ReplicatedBatches);

        _time.Advance(MemoryLedger.LoanTerm);

        await batch.WaitAsync(TestWait.Timeout);
        Assert.Equal(MemoryUse.ReplicatedBatches, Assert.Single(_memory.Shortages.FindRecent()).Use);
        _time.Advance(MemoryShortages.ReportedFor);
        Assert.Empty(_memory.Shortages.FindRecent());
    }

    [Fact]
    public async Task A_cancelled_wait_takes_nothing_and_lets_the_next_one_pass()
    {
        using var cancellation = new CancellationTokenSource();
        await Borrow(400, MemoryUse.LargeRequests);
        var cancelled = _memory.Borrow(400, MemoryUse.TimeLookups, cancellation.Token).AsTask();
        var next = Borrow(80, MemoryUse.TimeLookups);

        await cancellation.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        await next.WaitAsync(TestWait.Timeout);
        Assert.True(_memory.HasRoomFor(160));
    }

    [Fact]
    public async Task Only_lasting_use_refuses_a_connection()
    {
        await Borrow(480, MemoryUse.ReplicatedBatches);
        _memory.Count(() => 830);

        Assert.True(_memory.HasRoomForConnection(10));
        Assert.False(_memory.HasRoomForConnection(11));
    }

    private Task<IDisposable> Borrow(long bytes, MemoryUse work) => _memory.Borrow(bytes, work, default).AsTask();
}
