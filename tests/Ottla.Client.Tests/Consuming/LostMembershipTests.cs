using System.Threading.Channels;
using Ottla.Client.Clusters;
using Ottla.Client.Consuming;
using Ottla.Client.Consuming.Groups;
using Ottla.Client.Tests.Clusters;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Tests.Consuming;

/// <summary>
/// Tests a KIP-848 group member whose heartbeats fail while the application processes records. Each join increments its
/// epoch.
/// </summary>
public sealed class LostMembershipTests : IAsyncLifetime
{
    private static readonly Dictionary<string, int> Topics = new() { ["t"] = 1 };
    private readonly Channel<ConsumerGroupHeartbeatRequest> _afterError =
        Channel.CreateUnbounded<ConsumerGroupHeartbeatRequest>();
    private readonly ScriptedCluster _brokers;
    private readonly Cluster _cluster;
    private readonly ConsumerMembership _member;
    private volatile ErrorCode _error;
    private bool _hasFailed;
    private int _epoch;

    public LostMembershipTests()
    {
        _brokers = new ScriptedCluster((_, _) => RespondToHeartbeat());
        _cluster = new Cluster(
            new ClientOptions { BootstrapServers = [new("scripted", 1)] },
            new(_brokers, TimeProvider.System, new Random(1))
        );
        _member = new ConsumerMembership(
            _cluster,
            new ConsumerOptions { GroupId = "g" },
            new CoordinatorLocator(_cluster, "g")
        );
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() =>
        _member.OnAssignmentApplied(await _member.RequestAssignment(Topics, [], Token), hasRevokedPartitions: false);

    [Fact]
    public async Task A_fenced_member_that_rejoined_commits_with_its_old_epoch_until_it_releases_its_partitions()
    {
        _error = ErrorCode.UnknownMemberId;
        Assert.Equal(0, (await _afterError.Reader.ReadAsync(Token)).MemberEpoch);
        Assert.Equal(2, (await _afterError.Reader.ReadAsync(Token)).MemberEpoch);
        Assert.Equal((true, 1), (_member.HasLostPartitions, _member.Identity.Generation));
        await _member.RequestAssignment(Topics, [], Token);
        Assert.Equal((false, 2), (_member.HasLostPartitions, _member.Identity.Generation));
    }

    [Fact]
    public async Task A_failed_heartbeat_is_followed_by_a_full_heartbeat_so_that_the_assignment_is_resent()
    {
        _error = ErrorCode.CoordinatorNotAvailable;
        var next = await _afterError.Reader.ReadAsync(Token);
        Assert.Equal(1, next.MemberEpoch);
        Assert.NotEqual(-1, next.RebalanceTimeoutMs);
        Assert.Equal(["t"], next.SubscribedTopicNames);
        Assert.Equal([0], Assert.Single(next.TopicPartitions!).Partitions);
        Assert.Null((await _afterError.Reader.ReadAsync(Token)).SubscribedTopicNames);
    }

    public async ValueTask DisposeAsync()
    {
        await _member.Leave(Token);
        _member.Dispose();
        _cluster.Dispose();
    }

    private ConsumerGroupHeartbeatResponse RespondToHeartbeat()
    {
        var request = _brokers.Heartbeat!;
        if (_hasFailed)
            _afterError.Writer.TryWrite(request);
        else if (_hasFailed = _error != ErrorCode.None)
            return new() { ErrorCode = _error };
        if (request.MemberEpoch == 0)
            _epoch++;
        return new()
        {
            MemberEpoch = _epoch,
            HeartbeatIntervalMs = 10,
            Assignment = new() { TopicPartitions = [new() { TopicId = ScriptedCluster.TopicId, Partitions = [0] }] },
        };
    }
}
