using System.Buffers.Binary;
using Ottla.Network.Connections;
using Ottla.Network.Links;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Wire;
using Ottla.Runtime.Capacity;
using Ottla.TestSupport.Clients;

namespace Ottla.Network.Tests.Connections;

public sealed class SharedResponseMemoryTests : IResponseMemory
{
    private const int LargeBytes = 10_000;

    private readonly ByteSemaphore _pool = new(LargeBytes);

    [Fact]
    public async Task A_retained_response_keeps_its_memory_after_its_disposal()
    {
        using var connection = await Open(announcedBytes: null);
        var response = await connection.Send(NodeApis.Fetch, new FetchRequest());
        var retention = response.TryRetain()!;

        response.Dispose();
        Assert.Null(_pool.TryTake(1));
        retention.Dispose();

        Assert.NotNull(_pool.TryTake(LargeBytes));
    }

    [Fact]
    public async Task A_closed_connection_stops_waiting_for_memory()
    {
        _pool.TryTake(1);
        using var connection = await Open(announcedBytes: null);
        var fetching = connection.Send(NodeApis.Fetch, new FetchRequest()).AsTask();
        await TestWait.Until(() => _pool.HasWaiters);

        connection.Dispose();

        Assert.False((await fetching).HasMessage);
        await TestWait.Until(() => !_pool.HasWaiters);
    }

    [Fact]
    public async Task A_response_that_the_heap_cannot_hold_fails_only_its_request()
    {
        using var connection = await Open(announcedBytes: int.MaxValue);

        var response = await connection.Send(NodeApis.Fetch, new FetchRequest());

        Assert.Equal(LinkFailure.Reset, response.Error!.Failure);
        Assert.Contains("heap has no room", response.Error.Text);
        Assert.NotNull(_pool.TryTake(LargeBytes));
    }

    async ValueTask<IDisposable?> IResponseMemory.Reserve(int bytes, CancellationToken cancellation) =>
        bytes < LargeBytes ? null : new Reservation(await _pool.Take(bytes, cancellation));

    private async Task<Connection> Open(int? announcedBytes)
    {
        var response = new FetchResponse
        {
            Responses = [new() { Topic = "t", Partitions = [new() { Records = new Records(new byte[LargeBytes]) }] }],
        };
        var peer = ScriptedPeer.Serving(
            (header, _) =>
            {
                var frame = ScriptedPeer.Frame(header, response, header.ApiVersion);
                if (announcedBytes is { } length)
                    BinaryPrimitives.WriteInt32BigEndian(frame, length);
                return frame;
            }
        );
        var options = new LinkOptions
        {
            ClientId = "test",
            Memory = this,
            ResponseBytesMax = int.MaxValue,
        };
        var platform = new NetworkPlatform(peer, TimeProvider.System, new Random(1));
        return (await Connection.Open(new("scripted", 1), options, platform, CancellationToken.None)).Connection!;
    }

    private sealed class Reservation(ByteSemaphore.Lease lease) : IDisposable
    {
        public void Dispose() => lease.Release();
    }
}
