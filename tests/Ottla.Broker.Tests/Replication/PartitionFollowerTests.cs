using Ottla.Broker.Replication.Following;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;

namespace Ottla.Broker.Tests.Replication;

public sealed class PartitionFollowerTests
{
    private readonly ReplicaScene _scene = new(new MemoryFileSystem());

    [Fact]
    public void A_follower_obeys_orders_of_its_own_epoch_alone()
    {
        var partition = _scene.Host("weather", [1, 2]);
        ReplicaScene.Append(partition, "a", "b");
        _scene.Apply(partition, [1, 2], [1, 2], leader: 2, epoch: 3, partitionEpoch: 1);
        var key = new FollowKey(ReplicaScene.Id, 0);
        foreach (var epoch in (int[])[2, 4])
        {
            var order = new FollowerOrder(key, new LeaderEpoch(epoch), FollowerAction.TruncateTo, Offset.Zero);
            Assert.Equal(ErrorCode.NotLeaderOrFollower, partition.Follower.Obey(order, []).Error);
            Assert.Null(ReplicaScene.PositionOf(partition, epoch));
        }

        Assert.Equal(2, partition.Log!.LogEndOffset.Value);
        var own = new FollowerOrder(key, new LeaderEpoch(3), FollowerAction.TruncateTo, Offset.Zero);
        Assert.Equal(ErrorCode.None, partition.Follower.Obey(own, []).Error);
        Assert.Equal(0, partition.Log!.LogEndOffset.Value);
    }
}
