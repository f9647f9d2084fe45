using System.Buffers.Binary;
using Ottla.Broker.Net;
using Ottla.Metadata.Quotas;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using static Ottla.Broker.Tests.Net.ServedConnection;

namespace Ottla.Broker.Tests.Net;

public sealed class PipelineTests
{
    private readonly Commit[] _commits = [.. Enumerable.Range(0, 7).Select(_ => new Commit())];
    private readonly TaskCompletionSource _appended = new();
    private readonly List<ProduceRequest> _requests = [];
    private int _started;

    [Fact]
    public async Task Five_requests_are_appended_ahead_and_their_responses_stay_in_order()
    {
        var stream = Requests(7);
        var serving = Serve(stream, Pipelined());
        foreach (var commit in _commits.Skip(1).Reverse())
            commit.SetResult();
        Assert.Equal(5, _started);
        Assert.Empty(stream.Calls);
        _commits[0].SetResult();
        await serving.WaitAsync(TestWait.Timeout);
        Assert.Equal([0, 1, 2, 3, 4, 5, 6], ResponsesOf(stream));
        Assert.InRange(stream.Calls.Count, 1, 3);
    }

    [Fact]
    public void A_request_that_has_only_released_its_frame_is_not_overtaken()
    {
        _ = Serve(Requests(2), Pipelined(blocked: 0));
        Assert.Equal(1, _started);
    }

    [Fact]
    public void Each_waiting_request_watches_for_a_half_close_again()
    {
        var stream = Requests(3);
        _ = Serve(stream, Pipelined());
        Assert.Equal(3, stream.WatchCount);
    }

    [Fact]
    public async Task Another_API_waits_for_the_earlier_responses()
    {
        var stream = new ScriptedStream(Produce([0], 0), Heartbeat(1));
        List<int>? before = null;
        var serving = Serve(
            stream,
            Pipelined(),
            new FakeHeartbeatHandler(() =>
            {
                before = ResponsesOf(stream);
                return new(new HeartbeatResponse());
            })
        );
        _commits[0].SetResult();
        await serving.WaitAsync(TestWait.Timeout);
        Assert.Equal([0], before);
    }

    [Fact]
    public async Task A_throttled_request_gets_its_response_before_the_next_is_appended()
    {
        var stream = Requests(2);
        using var stopping = new CancellationTokenSource();
        var connection = CreateConnection(stream, Pipelined(throttleMs: 600_000), stopping: stopping.Token);
        _ = connection.Serve();
        Assert.Null(connection.MutedBy);
        _commits[0].SetResult();
        await TestWait.Until(() => connection.MutedBy == QuotaKind.Produce);
        Assert.Equal([0], ResponsesOf(stream));
        Assert.Equal(1, _started);
        await stopping.CancelAsync();
    }

    [Fact]
    public async Task An_interrupted_request_gets_its_response_after_the_earlier_one()
    {
        var stream = Requests(2);
        var connection = CreateConnection(stream, Pipelined(blocked: 1));
        var serving = connection.Serve();
        connection.Interrupt(connection.RetainActiveRequests().First(), ErrorCode.NotLeaderOrFollower);
        Assert.Empty(stream.Calls);
        connection.Interrupt(connection.RetainActiveRequests().Last(), ErrorCode.NotLeaderOrFollower);
        await TestWait.Until(() => stream.IsClosed);
        _appended.SetResult();
        await serving.WaitAsync(TestWait.Timeout);
        Assert.Equal([0, 1], ResponsesOf(stream));
    }

    [Fact]
    public async Task A_pending_response_counts_as_work_for_the_idle_check_and_for_a_shutdown()
    {
        var stream = new ScriptedStream(Produce([0], 0)) { StaysOpen = true };
        using var stopping = new CancellationTokenSource();
        var connection = CreateConnection(stream, Pipelined(), stopping: stopping.Token);
        _ = connection.Serve();
        Assert.Equal(TimeSpan.Zero, connection.SampleIdleTime() + connection.SampleIdleTime());
        await stopping.CancelAsync();
        connection.CloseIfNoRequestInProgress();
        Assert.False(stream.IsClosed);
        _commits[0].SetResult();
        await TestWait.Until(() => stream.IsClosed);
        Assert.Equal([0], ResponsesOf(stream));
    }

    [Fact]
    public async Task A_failed_send_ends_the_other_commits()
    {
        var stream = Requests(7);
        stream.IsBroken = true;
        var serving = Serve(stream, Pipelined());
        _commits[0].SetResult();
        await serving.WaitAsync(TestWait.Timeout);
        Assert.All(_commits.Take(_started), commit => Assert.True(commit.Task.IsCompleted));
    }

    [Fact]
    public async Task A_request_is_reused_only_after_its_response()
    {
        var serving = Serve(Requests(5), Pipelined());
        Assert.Equal(5, _requests.Distinct().Count());
        Assert.All(_requests, request => Assert.Single(request.TopicData));

        Array.ForEach(_commits, commit => commit.SetResult());
        await serving.WaitAsync(TestWait.Timeout);
        Assert.All(_requests, request => Assert.Empty(request.TopicData));
    }

    [Fact]
    public async Task Requests_that_another_thread_has_seen_are_not_reused()
    {
        var connection = CreateConnection(Requests(7), Pipelined(blocked: 1));
        var serving = connection.Serve();
        var seen = connection.RetainActiveRequests();
        _appended.SetResult();
        Array.ForEach(_commits, commit => commit.SetResult());
        await serving.WaitAsync(TestWait.Timeout);

        Assert.Equal(2, seen.Length);
        Assert.All(seen.Cast<ProduceRequest>(), request => Assert.Single(request.TopicData));
    }

    [Fact]
    public void A_closed_connection_leaves_room_in_the_pool_but_does_not_return_its_arena()
    {
        var pool = new ArenaPool(arenasMax: 1);
        var context = new RequestContext
        {
            ListenerName = "PLAINTEXT",
            ClientHost = "10.0.0.1",
            Stopping = default,
        };
        var abandoned = context.Arenas.Rent(pool);
        Assert.Null(pool.TryRent());

        context.Dispose();
        context.Arenas.Release(abandoned);
        var next = pool.TryRent();
        Assert.NotNull(next);
        Assert.NotSame(abandoned, next.Value.Arena);
    }

    private static ScriptedStream Requests(int count) => new(Enumerable.Range(0, count).Select(id => Produce([0], id)));

    private static List<int> ResponsesOf(ScriptedStream stream)
    {
        List<int> ids = [];
        for (
            var rest = stream.Sent.ToArray();
            rest.Length > 0;
            rest = rest[(4 + BinaryPrimitives.ReadInt32BigEndian(rest))..]
        )
            ids.Add(BinaryPrimitives.ReadInt32BigEndian(rest.AsSpan(4)));
        return ids;
    }

    private FakeProduceHandler Pipelined(int blocked = -1, int throttleMs = 0) =>
        new(
            async (_, context) =>
            {
                var number = _started++;
                _requests.Add((ProduceRequest)context.Request!);
                context.ReleaseFrame();
                if (number == blocked)
                    await _appended.Task;
                context.Throttle(QuotaKind.Produce, throttleMs);
                return new();
            }
        )
        {
            Commit = () => _commits[_started - 1],
        };

    private sealed class Commit : TaskCompletionSource, IPendingCommit
    {
        public Task Wait() => Task;

        public void Fail(ErrorCode error) => TrySetResult();
    }
}
