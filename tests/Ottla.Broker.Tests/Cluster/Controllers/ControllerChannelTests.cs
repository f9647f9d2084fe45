using Ottla.Broker.Cluster.Controllers;
using Ottla.Network.Connections;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using static Ottla.Broker.Tests.Cluster.Controllers.ScriptedControllers;

namespace Ottla.Broker.Tests.Cluster.Controllers;

public sealed class ControllerChannelTests
{
    private const int DefaultTimeoutMs = 60_000;
    private readonly ActiveController _active = new();

    [Fact]
    public async Task Requests_go_to_the_active_controller()
    {
        var controllers = new ScriptedControllers((id, _, _) => Block(id));
        using var channel = controllers.Channel(_active, TimeProvider.System);
        _active.Set(LocationOf(2));
        Assert.Equal(2, (await Call(channel)).Response?.ProducerIdStart);
        _active.Set(LocationOf(3));
        Assert.Equal(3, (await Call(channel)).Response?.ProducerIdStart);
    }

    [Fact]
    public async Task A_request_is_retried_on_the_new_leader_after_NOT_CONTROLLER()
    {
        var controllers = new ScriptedControllers(
            (id, _, _) =>
            {
                if (id == 3)
                    return Block(id);
                _active.Set(LocationOf(3, epoch: 2));
                return new AllocateProducerIdsResponse { ErrorCode = ErrorCode.NotController };
            }
        );
        using var channel = controllers.Channel(_active, TimeProvider.System);
        _active.Set(LocationOf(2));
        Assert.Equal(3, (await Call(channel)).Response?.ProducerIdStart);
        Assert.Equal([2, 3], controllers.RequestTargets);
    }

    [Fact]
    public async Task A_request_to_a_stopped_controller_moves_to_the_new_leader()
    {
        var controllers = new ScriptedControllers((id, _, _) => Block(id)) { Down = { 2 } };
        using var channel = controllers.Channel(_active, TimeProvider.System);
        _active.Set(LocationOf(2));
        var waiting = Call(channel);
        Assert.False(waiting.IsCompleted);
        _active.Set(LocationOf(3, epoch: 2));
        Assert.Equal(3, (await waiting).Response?.ProducerIdStart);
    }

    [Fact]
    public async Task A_request_to_an_unresponsive_controller_moves_to_the_new_leader()
    {
        var received = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var controllers = new ScriptedControllers(
            (id, _, _) =>
            {
                if (id == 3)
                    return Block(id);
                received.SetResult();
                return null;
            }
        );
        using var channel = controllers.Channel(_active, TimeProvider.System);
        _active.Set(LocationOf(2));
        var waiting = Call(channel);
        await received.Task;
        _active.Set(LocationOf(3, epoch: 2));
        Assert.Equal(3, (await waiting.WaitAsync(TimeSpan.FromSeconds(20))).Response?.ProducerIdStart);
    }

    [Fact]
    public async Task A_request_is_not_resent_because_the_leader_was_briefly_unknown()
    {
        var received = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var controllers = new ScriptedControllers(
            (id, _, _) =>
            {
                if (id == 3)
                    return Block(id);
                received.TrySetResult();
                return null;
            }
        );
        var hasWaitedForDeposed = false;
        using var channel = controllers.Channel(
            _active,
            new HeldTimers(due =>
            {
                hasWaitedForDeposed |= due.TotalMilliseconds == ControllerChannel.FormerLeaderGraceMs;
                return false;
            })
        );
        _active.Set(LocationOf(2));
        var waiting = Call(channel);
        await received.Task;
        _active.Set(null);
        // No leader is known until another request has timed out.
        Assert.Equal(ErrorCode.RequestTimedOut, (await Call(channel, timeoutMs: 100)).Error);
        _active.Set(LocationOf(2));
        Assert.False(hasWaitedForDeposed);
        _active.Set(LocationOf(3, epoch: 2));
        Assert.Equal(3, (await waiting.WaitAsync(TimeSpan.FromSeconds(20))).Response?.ProducerIdStart);
        Assert.Equal([2, 3], controllers.RequestTargets);
    }

    [Fact]
    public async Task A_request_waits_while_there_is_no_leader()
    {
        var controllers = new ScriptedControllers((id, _, _) => Block(id));
        using var channel = controllers.Channel(_active, TimeProvider.System);
        var waiting = Call(channel);
        Assert.False(waiting.IsCompleted);
        _active.Set(LocationOf(2));
        Assert.Equal(2, (await waiting).Response?.ProducerIdStart);
    }

    [Fact]
    public async Task Request_level_errors_are_returned_to_the_caller()
    {
        var controllers = new ScriptedControllers(
            (_, _, _) => new AllocateProducerIdsResponse { ErrorCode = ErrorCode.StaleBrokerEpoch }
        );
        using var channel = controllers.Channel(_active, TimeProvider.System);
        _active.Set(LocationOf(2));
        Assert.Equal(ErrorCode.StaleBrokerEpoch, (await Call(channel)).Response?.ErrorCode);
    }

    [Fact]
    public async Task A_request_timeout_names_the_controller_that_was_tried()
    {
        var controllers = new ScriptedControllers((_, _, _) => null) { Down = { 2 } };
        using var channel = controllers.Channel(_active, TimeProvider.System);
        _active.Set(LocationOf(2));
        var reply = await Call(channel, timeoutMs: 5_000);
        Assert.Equal(ErrorCode.RequestTimedOut, reply.Error);
        Assert.Contains("controller 2 is down", reply.ErrorMessage);
    }

    [Fact]
    public async Task An_unsupported_API_is_not_retried()
    {
        var controllers = new ScriptedControllers((id, _, _) => Block(id))
        {
            SupportedVersions = key => key == ApiKey.AllocateProducerIds ? null : new VersionRange(0, 1),
        };
        using var channel = controllers.Channel(_active, TimeProvider.System);
        _active.Set(LocationOf(2));
        Assert.Equal(ErrorCode.UnsupportedVersion, (await Call(channel)).Error);
    }

    [Fact]
    public async Task The_active_controllers_versions_are_known_after_the_first_request()
    {
        var controllers = new ScriptedControllers((id, _, _) => Block(id))
        {
            SupportedVersions = key => key == ApiKey.CreateTopics ? new VersionRange(2, 5) : new VersionRange(0, 0),
        };
        using var channel = controllers.Channel(_active, TimeProvider.System);
        _active.Set(LocationOf(2));
        Assert.Null(channel.VersionsOf(ApiKey.CreateTopics));
        await Call(channel);
        Assert.Equal(new VersionRange(2, 5), channel.VersionsOf(ApiKey.CreateTopics));
        _active.Set(LocationOf(3, epoch: 2));
        Assert.Null(channel.VersionsOf(ApiKey.CreateTopics));
    }

    [Fact]
    public void An_outage_is_logged_at_growing_intervals_and_once_more_when_it_ends()
    {
        var outage = new ControllerOutageTracker("heartbeats", [new("one", 9093)]);
        var reportedAt = new List<long>();
        for (var now = 0; now < 200_000; now += 100)
        {
            if (outage.RecordFailure(LocationOf(2), "refused", now) is not { } text)
                continue;
            reportedAt.Add(now);
            Assert.Contains("heartbeats", text);
            Assert.Contains("one:9093", text);
        }

        Assert.Equal([5_000, 15_000, 35_000, 75_000, 135_000, 195_000], reportedAt);
        Assert.Contains("200 s", outage.RecordSuccess(LocationOf(2), 200_000));
        Assert.Null(outage.RecordSuccess(LocationOf(2), 200_001));
    }

    private static AllocateProducerIdsResponse Block(int start) => new() { ProducerIdStart = start, ProducerIdLen = 1 };

    private static Task<ControllerReply<AllocateProducerIdsResponse>> Call(
        ControllerChannel channel,
        int timeoutMs = DefaultTimeoutMs
    ) => channel.Send(NodeApis.AllocateProducerIds, _ => new AllocateProducerIdsRequest(), a => a.ErrorCode, timeoutMs);
}
