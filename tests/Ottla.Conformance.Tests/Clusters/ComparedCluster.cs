using Ottla.TestSupport.Processes;

namespace Ottla.Conformance.Tests.Clusters;

internal enum Implementation
{
    Kafka,
    Ottla,
}

/// <param name="Release">The release whose feature levels the cluster starts with.</param>
internal sealed record ClusterOptions(string Release, bool HasAuthorizer);

/// <summary>The processes of one side of the comparison. Both sides get the same configs.</summary>
/// <remarks>
/// Node 1 is a broker and the only controller. Broker 2 starts late, so that all coordinators are on node 1.
/// </remarks>
internal sealed class ComparedCluster : IAsyncDisposable
{
    public const string Password = "secret";

    private readonly Implementation _implementation;
    private readonly NodeProcess _first;
    private readonly NodeProcess _second;

    private readonly Dictionary<string, int> _ports = new()
    {
        ["PLAINTEXT"] = ReservedPort.Next(),
        ["USERS"] = ReservedPort.Next(),
        ["CONTROLLER"] = ReservedPort.Next(),
        ["OPERATORS"] = ReservedPort.Next(),
        ["HTTP"] = ReservedPort.Next(),
        ["PLAINTEXT2"] = ReservedPort.Next(),
    };

    public ComparedCluster(Implementation implementation, ClusterOptions options)
    {
        HasAuthorizer = options.HasAuthorizer;
        _implementation = implementation;
        // Kafka needs metadata.version 3.7 for several log directories.
        HasSecondDisk = options.Release != "3.6";
        string[] format = ["--release-version", options.Release];
        _first = new(Path.Combine(Folder, "1"), FirstNodeConfigs()) { FormatArguments = format };
        _second = new(Path.Combine(Folder, "2"), SecondNodeConfigs()) { FormatArguments = format };
    }

    public string Folder { get; } = Directory.CreateTempSubdirectory("ottla-conformance-").FullName;

    /// <summary>The ports by listener name.</summary>
    public IReadOnlyDictionary<string, int> Ports => _ports;

    public bool HasAuthorizer { get; }

    public bool HasSecondDisk { get; }

    public string FirstDisk => Path.Combine(Folder, "1", "data");

    public string SecondDisk => Path.Combine(Folder, "1", "second");

    public string LogTail => string.Join('\n', _first.Running.Output.Split('\n').TakeLast(20));

    public int PortOf(Route route) =>
        route switch
        {
            { Listener: Listener.Broker, User: User.Anonymous } => _ports["PLAINTEXT"],
            { Listener: Listener.Broker } => _ports["USERS"],
            { User: User.Anonymous } => _ports["CONTROLLER"],
            _ => _ports["OPERATORS"],
        };

    public Task Start() => Start(_first);

    public Task StartSecondBroker() => Start(_second);

    public async Task StopSecondBroker()
    {
        var process = _second.Running.Process;
        ChildProcess.Signal(process.Id);
        await process.WaitForExitAsync().WaitAsync(TestWait.Timeout);
    }

    /// <summary>Replaces the directory with a file. The broker notices that when it creates a segment there.</summary>
    public void BreakSecondDisk()
    {
        Directory.Move(SecondDisk, SecondDisk + "-broken");
        File.WriteAllText(SecondDisk, "");
    }

    public async ValueTask DisposeAsync()
    {
        await _second.DisposeAsync();
        await _first.DisposeAsync();
        Directory.Delete(Folder, recursive: true);
    }

    private Task Start(NodeProcess node) =>
        _implementation == Implementation.Ottla
            ? node.StartOttla(BuiltProgram.OttlaCommand)
            : node.StartKafkaWith([], ("KAFKA_OPTS", "-XX:TieredStopAtLevel=1"), ("KAFKA_HEAP_OPTS", "-Xmx512m"));

    private string Endpoints(params string[] names) =>
        string.Join(',', names.Select(name => $"{name}://127.0.0.1:{_ports[name]}"));

    private Dictionary<string, string> FirstNodeConfigs()
    {
        var logins = Enum.GetNames<User>().Select(user => $"user_{user}=\"{Password}\"");
        var jaas = $"org.apache.kafka.common.security.plain.PlainLoginModule required {string.Join(' ', logins)};";
        var configs = new Dictionary<string, string>(CommonConfigs())
        {
            ["node.id"] = "1",
            ["process.roles"] = "broker,controller",
            ["listeners"] = Endpoints("PLAINTEXT", "USERS", "CONTROLLER", "OPERATORS"),
            ["advertised.listeners"] = Endpoints("PLAINTEXT", "USERS"),
            ["controller.listener.names"] = "CONTROLLER,OPERATORS",
            ["log.dirs"] = HasSecondDisk ? $"{FirstDisk},{SecondDisk}" : FirstDisk,
            ["sasl.enabled.mechanisms"] = "PLAIN",
            ["listener.name.users.plain.sasl.jaas.config"] = jaas,
            ["listener.name.operators.plain.sasl.jaas.config"] = jaas,
        };
        // Ottla accepts the metrics of clients only if it exports metrics.
        if (_implementation == Implementation.Ottla)
            configs["ottla.http.listener"] = $"127.0.0.1:{_ports["HTTP"]}";
        return configs;
    }

    /// <summary>This broker lacks the listener USERS, so users on that listener cannot reach its partitions.</summary>
    private Dictionary<string, string> SecondNodeConfigs() =>
        new(CommonConfigs())
        {
            ["node.id"] = "2",
            ["process.roles"] = "broker",
            ["broker.rack"] = "second",
            ["listeners"] = $"PLAINTEXT://127.0.0.1:{_ports["PLAINTEXT2"]}",
        };

    private Dictionary<string, string> CommonConfigs() =>
        new()
        {
            ["controller.quorum.voters"] = $"1@127.0.0.1:{_ports["CONTROLLER"]}",
            ["listener.security.protocol.map"] =
                "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT,OPERATORS:SASL_PLAINTEXT",
            ["inter.broker.listener.name"] = "PLAINTEXT",
            ["authorizer.class.name"] = HasAuthorizer ? "org.apache.kafka.metadata.authorizer.StandardAuthorizer" : "",
            ["super.users"] = "User:ANONYMOUS;User:Admin",
            ["delegation.token.secret.key"] = Password,
            ["offsets.topic.num.partitions"] = "1",
            ["offsets.topic.replication.factor"] = "1",
            ["transaction.state.log.num.partitions"] = "1",
            ["transaction.state.log.replication.factor"] = "1",
            ["transaction.state.log.min.isr"] = "1",
            ["share.coordinator.state.topic.num.partitions"] = "1",
            ["share.coordinator.state.topic.replication.factor"] = "1",
            ["share.coordinator.state.topic.min.isr"] = "1",
            ["log.cleaner.dedupe.buffer.size"] = "4194304",

            // The state must change only through requests, however slow the machine is.
            ["auto.leader.rebalance.enable"] = "false",
            ["broker.session.timeout.ms"] = "120000",
            ["replica.lag.time.max.ms"] = "120000",
            ["log.initial.task.delay.ms"] = "3600000",
            ["group.consumer.assignor.offload.enable"] = "false",
            ["group.share.assignor.offload.enable"] = "false",
            ["group.streams.assignor.offload.enable"] = "false",

            // These remove waits.
            ["broker.heartbeat.interval.ms"] = "200",
            ["controller.quorum.append.linger.ms"] = "0",
            ["group.initial.rebalance.delay.ms"] = "0",
            ["group.streams.initial.rebalance.delay.ms"] = "0",
            ["group.consumer.assignment.interval.ms"] = "0",
            ["group.share.assignment.interval.ms"] = "0",
            ["group.streams.assignment.interval.ms"] = "0",
            ["connection.failed.authentication.delay.ms"] = "0",
        };
}
