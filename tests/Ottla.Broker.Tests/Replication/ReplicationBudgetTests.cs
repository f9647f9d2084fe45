using Ottla.TestSupport.Counting;
using Ottla.TestSupport.Processes;

namespace Ottla.Broker.Tests.Replication;

/// <summary>Holds the counts of the benchmark `counts`. It needs Linux and strace.</summary>
[Long]
public sealed class ReplicationBudgetTests
{
    private const int Batches = 100;
    private const int RecordBytes = 16_000;

    /// <summary>
    /// Heartbeats and the pauses of a busy machine only add work, so the lowest of several counts is used.
    /// </summary>
    private const int CountsMax = 30;

    [Fact]
    public async Task A_replicated_batch_stays_within_its_system_calls_and_allocations()
    {
        Assert.SkipUnless(File.Exists("/usr/bin/strace"), "strace is not installed.");
        await using var cluster = new CountedCluster();
        await cluster.Start(BuiltProgram.OttlaCommand);
        await cluster.Produce(Batches, RecordBytes);
        await AssertWithin(new(Leader: 10.9, Follower: 3.9), cluster, node =>
            node.SystemCalls(CountedNode.InputAndOutput)
        );
        await AssertWithin(new(Leader: 3_200, Follower: 2_400), cluster, node => node.AllocatedBytes());
    }

    private static async Task AssertWithin(
        PerBatch budget,
        CountedCluster cluster,
        Func<CountedNode, Task<EndCount>> begin
    )
    {
        var (leader, follower) = (double.MaxValue, double.MaxValue);
        for (var i = 0; i < CountsMax && (leader > budget.Leader || follower > budget.Follower); i++)
        {
            var count = await cluster.Count(begin, Batches, RecordBytes);
            leader = Math.Min(leader, count.Leader);
            follower = Math.Min(follower, count.Follower);
        }

        Assert.InRange(leader, 1, budget.Leader);
        Assert.InRange(follower, 1, budget.Follower);
    }
}
