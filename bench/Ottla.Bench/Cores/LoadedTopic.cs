using System.Net;
using Ottla.Bench.Brokers;
using Ottla.Network;
using Ottla.Network.Connections;
using Ottla.Network.Links;
using Ottla.Protocol.Messages;
using Ottla.Runtime.Platform;
using Ottla.Security;

namespace Ottla.Bench.Cores;

/// <summary>The topic of a workload, and the connections to the leaders of its partitions.</summary>
internal sealed class LoadedTopic(string[] servers, int partitions, ClientSecurity? security) : IDisposable
{
    public const string Name = "load";

    private static readonly LinkOptions _options = new()
    {
        ClientId = "bench",
        RequestTimeoutMs = 600_000,
        ContinuesInline = true,
    };

    private readonly OsTransport _transport = new();
    private readonly List<Connection> _connections = [];

    public int Partitions => partitions;

    /// <summary>Every broker gets a replica of each partition, and the brokers take turns as leaders.</summary>
    public async Task Create()
    {
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = Name,
            NumPartitions = -1,
            ReplicationFactor = -1,
        };
        for (var partition = 0; partition < partitions; partition++)
        {
            var brokerIds = Enumerable.Range(partition, servers.Length).Select(index => (index % servers.Length) + 1);
            topic.Assignments.Add(new() { PartitionIndex = partition, BrokerIds = [.. brokerIds] });
        }

        var admin = await ConnectToLeader(partition: 0);
        while ((await admin.Call(Requests.Metadata, new MetadataRequest())).Brokers.Count < servers.Length)
            await Task.Delay(TimeSpan.FromMilliseconds(100));
        await Requests.Retry(
            () => admin.Call(Requests.CreateTopics, new CreateTopicsRequest { Topics = [topic], TimeoutMs = 60_000 }),
            response => response.Topics[0].ErrorCode
        );
    }

    public async Task<Connection> ConnectToLeader(int partition)
    {
        var leader = IPEndPoint.Parse(servers[partition % servers.Length]);
        var platform = new NetworkPlatform(_transport, TimeProvider.System, Random.Shared) { Security = security };
        var opened = await Connection.Open(
            new NodeAddress($"{leader.Address}", leader.Port),
            _options,
            platform,
            default
        );
        _connections.Add(opened.Connection ?? throw new IOException(opened.Error!.Text));
        return opened.Connection;
    }

    public void Dispose()
    {
        _connections.ForEach(static connection => connection.Dispose());
        _transport.Dispose();
    }
}
