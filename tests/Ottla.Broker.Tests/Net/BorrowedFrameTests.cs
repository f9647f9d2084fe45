using Ottla.Broker.Net;
using Ottla.Protocol.Messages;
using static Ottla.Broker.Tests.Net.ServedConnection;

namespace Ottla.Broker.Tests.Net;

/// <summary>A request's buffer stays valid until its handler completes, even if the connection fails.</summary>
public sealed class BorrowedFrameTests
{
    private readonly TaskCompletionSource _end = new();
    private readonly FakeProduceHandler _held;
    private ReadOnlyMemory<byte> _borrowed;
    private bool _releasesEarly;

    public BorrowedFrameTests() =>
        _held = new FakeProduceHandler(
            async (records, context) =>
            {
                _borrowed = records;
                if (_releasesEarly)
                    context.ReleaseFrame();
                await _end.Task.ConfigureAwait(false);
                return new ProduceResponse();
            }
        );

    [Fact]
    public async Task A_failed_flush_does_not_release_the_frame_of_a_running_request()
    {
        var records = Enumerable.Range(0, 3_000).Select(i => (byte)(i % 100)).ToArray();
        var stream = new ScriptedStream((byte[])[.. Heartbeat(1), .. Produce(records, 2)]) { IsBroken = true };
        var serving = Serve(stream, _held);
        Assert.False(serving.IsCompleted);
        Assert.Equal(records, _borrowed.ToArray());
        _end.SetResult();
        await serving.WaitAsync(TestWait.Timeout);
    }

    [Fact]
    public async Task A_handler_can_release_its_frame_while_it_waits()
    {
        _releasesEarly = true;
        var memory = Memory.Of(1);
        var stream = new ScriptedStream(Produce(new byte[50_000], 1));
        var serving = Serve(stream, _held, memory: memory);
        Assert.False(serving.IsCompleted);
        Assert.Equal(0, memory.UsedBytes);
        _end.SetResult();
        await serving.WaitAsync(TestWait.Timeout);
        Assert.NotEmpty(stream.Calls);
    }

    [Fact]
    public void A_released_frame_is_overwritten_in_tests()
    {
        _releasesEarly = true;
        _ = Serve(new ScriptedStream(Produce(new byte[100], 1)), _held);
        Assert.Equal(100, _borrowed.Span.Count((byte)0xDB));
        _end.SetResult();
    }

    [Fact]
    public async Task Shutdown_completes_the_running_request_but_not_queued_ones()
    {
        using var stopping = new CancellationTokenSource();
        var served = 0;
        var heartbeat = new FakeHeartbeatHandler(async () =>
        {
            served++;
            await _end.Task.ConfigureAwait(false);
            return new HeartbeatResponse();
        });
        var stream = new ScriptedStream(Heartbeat(1), Heartbeat(2));
        var serving = CreateConnection(stream, UnusedProduceHandler, heartbeat, stopping: stopping.Token).Serve();
        await stopping.CancelAsync();
        _end.SetResult();
        await serving.WaitAsync(TestWait.Timeout);
        Assert.Equal((1, 1), (served, stream.Calls.Count));
    }

    [Fact]
    public async Task A_wait_ends_when_the_client_disconnects_or_the_node_stops()
    {
        using var gone = new CancellationTokenSource();
        using var stopping = new CancellationTokenSource();
        foreach (var end in new[] { gone, stopping })
        {
            using var context = new RequestContext
            {
                ListenerName = "PLAINTEXT",
                ClientHost = "10.0.0.1",
                Stopping = end == stopping ? end.Token : default,
                Stream = new ScriptedStream { PeerClosed = end == gone ? end.Token : default },
            };
            var waiting = context.AwaitOrFallback(new TaskCompletionSource<string>().Task, () => "given up").AsTask();
            Assert.False(waiting.IsCompleted);
            await end.CancelAsync();
            Assert.Equal("given up", await waiting.WaitAsync(TestWait.Timeout));
        }
    }
}
