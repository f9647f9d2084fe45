using System.Text.Json.Nodes;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.TestSupport.Nodes;
using Ottla.TestSupport.Processes;

namespace Ottla.OlderKafka.Tests.Elections;

public enum VoterKind
{
    Ottla,
    Kafka3,
}

public enum Outage
{
    /// <summary>The process ends, and its port refuses connections.</summary>
    Killed,

    /// <summary>The process is stopped. Its connections stay open, and its port accepts new ones.</summary>
    Hung,
}

/// <summary>One controller of a <see cref="MixedQuorum"/>. It keeps its directory and port across restarts.</summary>
internal sealed class VoterProcess : IAsyncDisposable
{
    private const string MetadataTopic = "__cluster_metadata";

    private readonly Dictionary<string, string> _configs;
    private readonly NodeProcess _node;
    private readonly int _port;

    public VoterProcess(string folder, int id, IReadOnlyList<int> ports)
    {
        Id = id;
        _port = ports[id - 1];
        _configs = new()
        {
            ["node.id"] = $"{id}",
            ["process.roles"] = "controller",
            ["listeners"] = $"CONTROLLER://127.0.0.1:{_port}",
            ["controller.quorum.voters"] = string.Join(',', ports.Select((port, at) => $"{at + 1}@127.0.0.1:{port}")),
        };
        _node = new(Path.Combine(folder, $"{id}"), _configs) { FormatArguments = ["--release-version", "3.9"] };
    }

    public int Id { get; }

    /// <summary>What the next start runs.</summary>
    public required VoterKind Kind { get; set; }

    /// <summary>The epoch in the file `quorum-state`, which a voter writes before it requests votes.</summary>
    public int StoredEpoch
    {
        get
        {
            var file = Path.Combine(_node.DataDirectory, $"{MetadataTopic}-0", "quorum-state");
            return (int)JsonNode.Parse(File.ReadAllText(file))!["leaderEpoch"]!;
        }
    }

    /// <summary>The output of the running process.</summary>
    public string Log => _node.Running?.Output ?? "";

    public string LogTail => string.Join('\n', Log.Split('\n').TakeLast(20));

    /// <summary>Sets `controller.quorum.NAME.timeout.ms` for the next start.</summary>
    public void SetTimeout(string name, TimeSpan timeout) =>
        _configs[$"controller.quorum.{name}.timeout.ms"] = $"{timeout.TotalMilliseconds}";

    public Task Start() =>
        Kind == VoterKind.Ottla
            ? _node.StartOttla(BuiltProgram.OttlaCommand)
            : _node.StartKafkaWith([], OlderCluster.JvmVariables(_node.DataDirectory + "-logs"));

    public async Task Fail(Outage outage)
    {
        if (outage == Outage.Killed)
            await Kill();
        else
            ChildProcess.Signal(_node.Running.Process.Id, "STOP");
    }

    public async Task RecoverFrom(Outage outage)
    {
        if (outage == Outage.Killed)
            await Start();
        else
            ChildProcess.Signal(_node.Running.Process.Id, "CONT");
    }

    public ValueTask Kill() => _node.Kill();

    public ValueTask DisposeAsync() => _node.DisposeAsync();

    /// <summary>Returns null unless this voter is the leader.</summary>
    public async Task<DescribeQuorumResponse.PartitionData?> DescribeQuorum()
    {
        using var connection = await WireClient.Connect(_port);
        var request = new DescribeQuorumRequest
        {
            Topics = [new() { TopicName = MetadataTopic, Partitions = [new()] }],
        };
        var response = await connection.Call<DescribeQuorumResponse>(request, 1);
        return response
            .Topics.SelectMany(topic => topic.Partitions)
            .FirstOrDefault(state => state.ErrorCode == ErrorCode.None);
    }
}
