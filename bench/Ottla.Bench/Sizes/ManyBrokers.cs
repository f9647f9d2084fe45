using System.Diagnostics;
using Ottla.Bench.Brokers;
using Ottla.Bench.Comparing;
using Ottla.Network.Connections;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using static Ottla.Bench.Brokers.BrokerUnderLoad;

namespace Ottla.Bench.Sizes;

/// <summary>
/// Measures what an idle broker without partitions costs in a large cluster, and whether the quorum keeps its leader.
/// </summary>
internal static class ManyBrokers
{
    private const int Controllers = 3;
    private const int Racks = 3;

    /// <summary>The brokers connect to each other and release the memory of their start within this time.</summary>
    private static readonly TimeSpan _settlingTime = TimeSpan.FromSeconds(10);

    /// <param name="ottla">Its executable; null for Apache Kafka.</param>
    public static async Task Run(string? ottla, int brokers, TimeSpan duration)
    {
        await using var cluster = new MeasuredCluster { DedicatedControllers = Controllers, Racks = Racks };
        await cluster.Start(ottla, brokers);
        await Task.Delay(_settlingTime);
        using var client = await cluster.Processes.First().Connect();

        var epochBefore = await QuorumEpoch(client);
        var cpuBefore = cluster.Used().BrokerCpu;
        var clock = Stopwatch.StartNew();
        await Task.Delay(duration);
        var cpuMsPerSecond = (cluster.Used().BrokerCpu - cpuBefore) * 1000 / clock.Elapsed.TotalSeconds;
        var epochAfter = await QuorumEpoch(client);

        var metadata = await client.Call(Requests.Metadata, new MetadataRequest { Topics = [] });
        var rssMib = Results.Median(cluster.Processes.Select(broker => (double)broker.RssMib));
        Print($"{brokers} brokers and {Controllers} controllers; {metadata.Brokers.Count} brokers unfenced at the end");
        Print($"an idle broker: {cpuMsPerSecond / brokers:F1} ms of CPU per second, median RSS {rssMib:F0} MiB");
        Print($"quorum elections: {epochBefore} during the start, {epochAfter - epochBefore} while idle");
    }

    /// <summary>Each election raises the epoch, even one without a winner.</summary>
    private static async Task<int> QuorumEpoch(Connection client)
    {
        var request = new DescribeQuorumRequest
        {
            Topics = [new() { TopicName = "__cluster_metadata", Partitions = [new() { PartitionIndex = 0 }] }],
        };
        var quorum = await Requests.Retry(
            () => client.Call(Requests.DescribeQuorum, request),
            found => found.ErrorCode != ErrorCode.None ? found.ErrorCode : found.Topics[0].Partitions[0].ErrorCode
        );
        return quorum.Topics[0].Partitions[0].LeaderEpoch;
    }
}
