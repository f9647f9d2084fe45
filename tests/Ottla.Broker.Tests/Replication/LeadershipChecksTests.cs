using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;

namespace Ottla.Broker.Tests.Replication;

public sealed class LeadershipChecksTests
{
    private readonly ReplicaFixture _fixture = new(new MemoryFileSystem());

    [Fact]
    public async Task A_check_needs_a_fetch_that_the_follower_sent_after_it_began()
    {
        var checks = _fixture.Host("weather", [1, 2]).Leader.LeadershipChecks;
        var confirmed = checks.Confirm(LeaderEpoch.None);
        Assert.True(checks.RecordFetchForCheck(2, isFirstRead: true));
        Assert.False(confirmed.IsCompleted);
        Assert.False(checks.RecordFetchForCheck(2, isFirstRead: true));
        Assert.Equal(ErrorCode.None, await confirmed.WaitAsync(TestWait.Timeout));
    }

    [Fact]
    public async Task A_check_fails_when_another_broker_leads()
    {
        var partition = _fixture.Host("weather", [1, 2]);
        var confirmed = partition.Leader.LeadershipChecks.Confirm(LeaderEpoch.None);
        _fixture.Apply(partition, [1, 2], [1, 2], leader: 2, epoch: 1, partitionEpoch: 1);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, await confirmed.WaitAsync(TestWait.Timeout));
    }
}
