using System.Globalization;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.TestSupport.Nodes;
using Ottla.TestSupport.Processes;

namespace Ottla.Broker.Tests.Soak;

/// <summary>
/// Two processes with the heap that a container of a given size allows. Clients use the first, which is also the
/// controller, and each node follows the other. Linux only.
/// </summary>
internal sealed class LimitedCluster : IAsyncDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("ottla-soak-").FullName;
    private readonly List<NodeProcess> _nodes = [];
    private readonly int[] _plainPorts = [ReservedPort.Next(), ReservedPort.Next()];
    private readonly int[] _tlsPorts = [ReservedPort.Next(), ReservedPort.Next()];
    private string _certificateHash = "";

    public string Output => string.Join("\n---\n", _nodes.Select(node => node.Running.Output));

    public static async Task<LimitedCluster> Start(int containerMiB)
    {
        var cluster = new LimitedCluster();
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=node", key, HashAlgorithmName.SHA256).CreateSelfSigned(
            DateTimeOffset.UnixEpoch,
            DateTimeOffset.UnixEpoch.AddYears(200)
        );
        cluster._certificateHash = certificate.GetCertHashString();
        var keyStore = Path.Combine(cluster._folder, "node.pem");
        await File.WriteAllLinesAsync(keyStore, [key.ExportPkcs8PrivateKeyPem(), certificate.ExportCertificatePem()]);

        var controller = $"127.0.0.1:{ReservedPort.Next()}";
        var heapBytes = ((long)containerMiB << 20) / 4 * 3;
        foreach (var id in (int[])[1, 2])
        {
            var listeners =
                $"PLAINTEXT://127.0.0.1:{cluster._plainPorts[id - 1]},SSL://127.0.0.1:{cluster._tlsPorts[id - 1]}";
            var configs = new Dictionary<string, string>
            {
                ["process.roles"] = id == 1 ? "broker,controller" : "broker",
                ["node.id"] = $"{id}",
                ["listeners"] = id == 1 ? $"{listeners},CONTROLLER://{controller}" : listeners,
                ["controller.quorum.voters"] = $"1@{controller}",
                ["ssl.keystore.type"] = "PEM",
                ["ssl.keystore.location"] = keyStore,
                ["message.max.bytes"] = $"{100 << 20}",
                ["num.replica.fetchers"] = "8",
                ["min.insync.replicas"] = "1",

                // On a busy machine, a large write can look like a hung disk, and the clients follow no new leader.
                ["ottla.health.enable"] = "false",
            };
            cluster._nodes.Add(new NodeProcess(Path.Combine(cluster._folder, $"{id}"), configs));
            await cluster
                ._nodes[^1]
                .StartOttla(BuiltProgram.OttlaCommand, ("DOTNET_GCHeapHardLimit", $"{heapBytes:X}"));
        }

        using var client = await cluster.Admin();
        await TestWait.Until(
            () => client.Call<MetadataResponse>(new MetadataRequest(), 12),
            found => found.Brokers.Count == 2
        );
        return cluster;
    }

    public Task<WireClient> Admin() => WireClient.Connect(_plainPorts[0]);

    public Task<SoakClient> Connect(bool usesTls, int node = 1) =>
        usesTls
            ? SoakClient.Connect(_tlsPorts[node - 1], _certificateHash)
            : SoakClient.Connect(_plainPorts[node - 1], null);

    /// <summary>Returns once the leader, which is the first of the replicas, serves the topic.</summary>
    public async Task<Topic> CreateTopic(
        string name,
        int partitions,
        int[] replicas,
        params (string Name, string Value)[] configs
    )
    {
        var creatable = new CreateTopicsRequest.CreatableTopic
        {
            Name = name,
            NumPartitions = -1,
            ReplicationFactor = -1,
            Assignments =
            [
                .. Enumerable
                    .Range(0, partitions)
                    .Select(index => new CreateTopicsRequest.CreatableReplicaAssignment
                    {
                        PartitionIndex = index,
                        BrokerIds = [.. replicas],
                    }),
            ],
            Configs =
            [
                .. configs.Select(config => new CreateTopicsRequest.CreatableTopicConfig
                {
                    Name = config.Name,
                    Value = config.Value,
                }),
            ],
        };
        using var client = await WireClient.Connect(_plainPorts[replicas[0] - 1]);
        var request = new CreateTopicsRequest { Topics = [creatable], TimeoutMs = 60_000 };
        var created = (await client.Call<CreateTopicsResponse>(request, 7)).Topics[0];
        Assert.Equal(ErrorCode.None, created.ErrorCode);
        var topic = new Topic(name, created.TopicId);
        for (var partition = 0; partition < partitions; partition++)
        {
            var fetch = TopicClient.FetchOf(topic, offset: 0, partition);
            await TestWait.Until(
                () => client.Call<FetchResponse>(fetch, 13),
                fetched => fetched.Responses[0].Partitions[0].ErrorCode == ErrorCode.None
            );
        }

        return topic;
    }

    /// <summary>The bytes of a topic's segments on a node.</summary>
    public long LogBytes(int node, Topic topic) =>
        Directory
            .EnumerateDirectories(_nodes[node - 1].DataDirectory, $"{topic.Name}-*")
            .SelectMany(folder => new DirectoryInfo(folder).EnumerateFiles("*.log"))
            .Sum(file => file.Length);

    /// <summary>The memory for which the kernel would kill a container. The node must be running.</summary>
    public long PrivateBytes(int node)
    {
        var process = _nodes[node - 1].Running.Process;
        Assert.False(process.HasExited, $"Node {node} has exited.\n{Output}");
        var line = File.ReadLines($"/proc/{process.Id}/status").First(entry => entry.StartsWith("RssAnon:"));
        return long.Parse(
                line.Split(' ', '\t').First(word => word.Length > 0 && char.IsDigit(word[0])),
                CultureInfo.InvariantCulture
            ) << 10;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var node in _nodes)
            await node.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }
}
