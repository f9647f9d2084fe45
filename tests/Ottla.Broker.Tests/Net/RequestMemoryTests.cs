using Ottla.Broker.Net;
using Ottla.Runtime;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Net;

public sealed class RequestMemoryTests : IDisposable
{
    private const int KiB = 1 << 10;
    private const int MiB = 1 << 20;
    private const int Limit = 8 * MiB;

    private readonly ManualTime _time = new();
    private readonly RequestMemory _memory;

    /// <summary>Connections whose previous large request was slow.</summary>
    private readonly Queue<Uploader> _slowClients = [];

    public RequestMemoryTests()
    {
        _memory = Memory.Of(Limit, _time);
        while (_slowClients.Count < 200)
            _slowClients.Enqueue(new Uploader(_memory).Begin(5 * KiB, arrivedBytes: 0));
        _time.Advance(TimeSpan.FromSeconds(1));
        foreach (var client in _slowClients)
        {
            client.Arrive(5 * KiB);
            client.Release();
        }
    }

    public void Dispose() => _memory.Dispose();

    [Theory]
    [InlineData("-1", 24L << 30, 3L << 30)]
    [InlineData("-1", 192 * MiB, 24 * MiB)]
    [InlineData("200000000", 24L << 30, 200_000_000)]
    [InlineData("200000000", 192 * MiB, 24 * MiB)]
    public void The_limit_follows_the_heap_and_the_config(string configured, long heapBytes, long expected)
    {
        var network = TestNode.Settings(("queued.max.request.bytes", configured)).Network;
        Assert.Equal(expected, ConnectionLimits.RequestBytesMax(network, new MemoryBudget(heapBytes)));
    }

    [Fact]
    public async Task Very_large_requests_arrive_together_if_the_node_has_the_memory()
    {
        using var memory = Memory.Of(3L << 30, _time);
        var uploads = Enumerable.Range(0, 2).Select(_ => new Uploader(memory).Begin(20 * MiB, 17 * MiB)).ToList();
        Assert.DoesNotContain(uploads, upload => upload.WaitsForMemory);
        foreach (var upload in uploads)
            await upload.Finish();
    }

    [Fact]
    public void Announced_lengths_reserve_nothing_while_memory_is_plentiful()
    {
        for (var count = 0; count < 12; count++)
            Assert.False(Begin(2 * MiB, arrivedBytes: 40 * KiB).WaitsForMemory);
        Assert.Equal(12 * 256 * KiB, _memory.UsedBytes);
    }

    [Fact]
    public async Task Uploads_stay_within_the_limit_and_all_of_them_finish()
    {
        var uploads = Enumerable.Range(0, 200).Select(_ => Begin(MiB, arrivedBytes: MiB / 2)).ToList();
        Assert.InRange(_memory.UsedBytes, Limit / 2, Limit);

        await Task.WhenAll(uploads.Select(upload => upload.Finish()));
        Assert.Equal(0, _memory.UsedBytes);
        Assert.NotNull(_memory.GrowingBuffers.TryTake(Limit / 2));
        Assert.NotNull(_memory.Reservations.TryTake(Limit / 2));
    }

    [Fact]
    public async Task A_request_that_has_arrived_passes_the_waiting_uploads()
    {
        Exhaust();
        var near = Begin(100 * KiB, arrivedBytes: 100 * KiB);
        Assert.True(near.Reading.IsCompleted);
        await near.Finish();
    }

    [Fact]
    public async Task A_waiting_request_passes_once_it_has_arrived()
    {
        Exhaust();
        var near = Begin(100 * KiB, arrivedBytes: 50 * KiB);
        near.Arrive(50 * KiB);
        Assert.True(near.WaitsForMemory);

        _time.Advance(TimeSpan.FromMilliseconds(1));
        await near.Finish();
    }

    [Theory]
    [InlineData(10, false)]
    [InlineData(2_000, true)]
    public async Task An_incomplete_request_passes_if_the_previous_one_was_quick(int previousMs, bool waits)
    {
        var client = Begin(MiB, arrivedBytes: MiB / 2);
        _time.Advance(TimeSpan.FromMilliseconds(previousMs));
        await client.Finish();

        Exhaust();
        Assert.Equal(waits, client.Begin(MiB, arrivedBytes: 100 * KiB).WaitsForMemory);
    }

    [Theory]
    [InlineData(64 * KiB, false)]
    [InlineData(14 * KiB, true)]
    public void The_first_request_of_a_connection_passes_if_it_starts_quickly(int arrivedBytes, bool waits)
    {
        Exhaust();
        Assert.Equal(waits, new Uploader(_memory).Begin(MiB, arrivedBytes).WaitsForMemory);
    }

    [Fact]
    public void One_user_cannot_fill_the_overflow()
    {
        Exhaust();
        var greedy = Enumerable.Range(0, 16).Select(_ => Begin(256 * KiB, 10 * KiB, user: "greedy")).ToList();
        Assert.Equal(6, greedy.Count(upload => !upload.WaitsForMemory));
        Assert.False(Begin(256 * KiB, 10 * KiB, user: "other").WaitsForMemory);
        Assert.True(Begin(256 * KiB, 256 * KiB).Reading.IsCompleted);
    }

    [Fact]
    public void Requests_that_pass_are_bounded_too()
    {
        Exhaust();
        var arrived = Enumerable.Range(0, 5).Select(_ => Begin(MiB, arrivedBytes: MiB)).ToList();
        Assert.Equal(2, arrived.Count(upload => upload.Reading.IsCompleted));
    }

    [Fact]
    public async Task A_large_request_gets_its_turn_before_later_ones()
    {
        var holders = Enumerable.Range(0, 7).Select(_ => Begin(MiB, arrivedBytes: MiB / 2)).ToList();
        var large = Begin(2 * MiB, arrivedBytes: MiB);
        var later = Begin(MiB, arrivedBytes: MiB / 2);
        Assert.True(large.WaitsForMemory && later.WaitsForMemory);

        await holders[^1].Finish();
        Assert.True(later.WaitsForMemory);
        await holders[^2].Finish();
        await TestWait.Until(() => !large.WaitsForMemory);
        Assert.True(later.WaitsForMemory);
    }

    [Theory]
    [InlineData(MiB / 2, 0, true)]
    [InlineData(1, 0, true)]
    [InlineData(5, 1, true)]
    [InlineData(MiB / 2, 5_000, true)]
    [InlineData(MiB / 2, 20_000, false)]
    [InlineData(MiB / 2, 100_000, false)]
    public void Only_a_stalled_or_dripping_upload_is_closed_while_others_wait(
        int missingBytes,
        int bytesPerSecond,
        bool isClosed
    )
    {
        var upload = Begin(MiB, arrivedBytes: MiB - missingBytes);
        Exhaust();
        upload.Arrive(bytesPerSecond * (int)UploadMonitor.CheckInterval.TotalSeconds);
        _time.Advance(UploadMonitor.CheckInterval);
        Assert.Equal(isClosed, upload.IsClosed);
    }

    [Fact]
    public void One_check_closes_all_stalled_uploads_but_no_request_that_waits_for_memory()
    {
        var uploads = Exhaust();
        var stalled = uploads.FindAll(upload => !upload.WaitsForMemory);
        _time.Advance(UploadMonitor.CheckInterval);
        Assert.True(stalled.Count > 1);
        Assert.Equal(stalled, uploads.FindAll(upload => upload.IsClosed));
    }

    [Fact]
    public async Task A_stalled_upload_is_not_closed_while_no_request_waits()
    {
        var upload = Begin(MiB, arrivedBytes: MiB / 2);
        _time.Advance(100 * UploadMonitor.CheckInterval);
        await upload.Finish();
    }

    [Fact]
    public async Task One_request_exceeds_its_share_and_is_closed_for_the_next_if_it_stalls()
    {
        var small = Begin(MiB, arrivedBytes: MiB / 2);
        var first = Begin(5 * MiB, arrivedBytes: (5 * MiB) - 1);
        var second = Begin(5 * MiB, arrivedBytes: 4 * MiB);
        Assert.Equal((false, true), (first.WaitsForMemory, second.WaitsForMemory));

        _time.Advance(UploadMonitor.CheckInterval);
        Assert.Equal((true, false), (first.IsClosed, small.IsClosed));
        await second.Finish();
    }

    [Fact]
    public void A_large_buffer_is_reused_while_needed_and_dropped_when_idle()
    {
        var buffers = _memory.Buffers;
        var first = buffers.Rent(3 * MiB);
        Assert.Equal(4 * MiB, first.Bytes.Length);
        buffers.Return(first);
        for (var round = 0; round < 5; round++)
        {
            var again = buffers.Rent(4 * MiB);
            Assert.Same(first.Bytes, again.Bytes);
            buffers.Return(again);
            _time.Advance(TimeSpan.FromSeconds(10));
        }

        _time.Advance(TimeSpan.FromSeconds(10));
        Assert.NotSame(first.Bytes, buffers.Rent(4 * MiB).Bytes);
        Assert.Equal(0, _time.PendingTimers);
    }

    [Fact]
    public void An_oversized_buffer_is_not_rounded_up() =>
        Assert.Equal(20 * MiB, _memory.Buffers.Rent(20 * MiB).Bytes.Length);

    private Uploader Begin(int length, int arrivedBytes, string? user = null) =>
        _slowClients.Dequeue().Begin(length, arrivedBytes, user);

    /// <summary>Begins uploads until one cannot even get its first buffer.</summary>
    private List<Uploader> Exhaust()
    {
        List<Uploader> uploads = [];
        while (!_memory.GrowingBuffers.HasWaiters)
            uploads.Add(Begin(MiB, arrivedBytes: MiB / 2));
        return uploads;
    }
}
