using System.Collections.Concurrent;
using Ottla.Client.Clusters;
using Ottla.Client.Consuming.Shares;
using Ottla.Client.Tests.Clusters;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Tests.Consuming;

public sealed class ShareMembershipTests
{
    /// <summary>Apache Kafka sends an unchanged assignment again only if the heartbeat lists the topics.</summary>
    [Fact]
    public async Task Only_the_join_and_the_heartbeat_after_a_failed_one_list_the_topics()
    {
        const int FailedHeartbeat = 3;
        var listsTopics = new ConcurrentQueue<bool>();
        ScriptedCluster brokers = null!;
        brokers = new ScriptedCluster(
            (_, _) =>
            {
                listsTopics.Enqueue(brokers.ShareHeartbeat!.SubscribedTopicNames is ["t"]);
                return listsTopics.Count == FailedHeartbeat
                    ? new ShareGroupHeartbeatResponse { ErrorCode = ErrorCode.RequestTimedOut }
                    : new ShareGroupHeartbeatResponse { MemberEpoch = 1, HeartbeatIntervalMs = 1 };
            }
        );
        using var cluster = new Cluster(
            new() { BootstrapServers = [new("scripted", 1)] },
            new(brokers, TimeProvider.System, new Random(1))
        );
        using var member = new ShareMembership(cluster, new ShareConsumerOptions("g"));
        member.Subscribe(["t"]);
        await TestWait.Until(() => listsTopics.Count >= 5);
        await member.Leave(TestContext.Current.CancellationToken);
        Assert.Equal([true, false, false, true, false], listsTopics.Take(5));
    }
}
