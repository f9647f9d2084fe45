using Ottla.Client.Settings;
using Ottla.Network;
using Ottla.Protocol.Primitives;
using Ottla.Security;
using static Ottla.Client.Settings.OptionChecks;

namespace Ottla.Client;

/// <summary>What every kind of client is told: where the cluster is and how long to wait. Defaults are Apache Kafka's.</summary>
public sealed record ClientOptions
{
    /// <summary>Brokers that are asked first; they name the others.</summary>
    public required IReadOnlyList<NodeAddress> BootstrapServers { get; init; }

    /// <summary>TLS and SASL; null for PLAINTEXT. <see cref="From"/> reads it from `security.protocol`, `ssl.*` and `sasl.*`.</summary>
    public ClientSecurity? Security { get; init; }

    /// <summary>Named to the broker in each request; quotas and logs go by it.</summary>
    public string ClientId { get; init; } = "ottla";

    /// <summary>How long one request waits for its answer before its connection is given up.</summary>
    public int RequestTimeoutMs { get; init; } = 30_000;

    /// <summary>How long one call of a client may take with all its retries (`default.api.timeout.ms`).</summary>
    public int ApiTimeoutMs { get; init; } = 60_000;

    /// <summary>How long a connection may take to open.</summary>
    public int ConnectTimeoutMs { get; init; } = 10_000;

    /// <summary>After each connection attempt that timed out, <see cref="ConnectTimeoutMs"/> doubles up to this; 0 keeps it constant.</summary>
    public int ConnectTimeoutMaxMs { get; init; }

    /// <summary>A connection without requests for this long is closed (`connections.max.idle.ms`); -1 keeps it open.</summary>
    public int ConnectionsMaxIdleMs { get; init; } = 540_000;

    /// <summary>The size of the TCP send buffer (`send.buffer.bytes`); -1 lets the operating system tune it.</summary>
    public int SendBufferBytes { get; init; } = -1;

    /// <summary>The size of the TCP receive buffer (`receive.buffer.bytes`); -1 lets the operating system tune it.</summary>
    public int ReceiveBufferBytes { get; init; } = -1;

    /// <summary>Wait before the first retry; doubles with each up to <see cref="RetryBackoffMaxMs"/>, give or take a fifth.</summary>
    public int RetryBackoffMs { get; init; } = 100;

    /// <summary>The longest wait before a retry.</summary>
    public int RetryBackoffMaxMs { get; init; } = 1_000;

    /// <summary>Wait before a broker is connected to again; doubles up to <see cref="ReconnectBackoffMaxMs"/>.</summary>
    public int ReconnectBackoffMs { get; init; } = 50;

    /// <summary>The longest wait before a broker is connected to again.</summary>
    public int ReconnectBackoffMaxMs { get; init; } = 1_000;

    /// <summary>Metadata older than this is asked for again.</summary>
    public int MetadataMaxAgeMs { get; init; } = 300_000;

    /// <summary>Whether the bootstrap servers are asked again when the brokers that they named give no metadata
    /// (`metadata.recovery.strategy`).</summary>
    public bool Rebootstraps { get; init; } = true;

    /// <summary>How long the known brokers may give no metadata, though they take connections, before they are forgotten.</summary>
    public int RebootstrapTriggerMs { get; init; } = 300_000;

    /// <summary>How long names of the bootstrap servers may have no address before a client gives up; 0 is at once.</summary>
    public int ResolveTimeoutMs { get; init; }

    /// <summary>Whether a node is told who it is to be, by cluster and id (`metadata.cluster.check.enable`, KIP-1242): one that is somebody else refuses, and the
    /// bootstrap servers are asked again.</summary>
    public bool ChecksNodes { get; init; } = true;

    /// <summary>Whether producers and consumers send their metrics to brokers that ask for them (`enable.metrics.push`, KIP-714).</summary>
    public bool PushesMetrics { get; init; } = true;

    /// <summary>The bootstrap servers are controllers' listeners (`bootstrap.controllers`): only an admin client can be told so.</summary>
    public bool ToControllers { get; init; }

    /// <summary>Told once, after a second, what a call still waits for. Null: nobody wants to know.</summary>
    public Action<string>? Waiting { get; init; }

    /// <summary>Told of each request of an admin client before it leaves, within the call that it is for: which, and to whom. Null: nobody wants to know.</summary>
    public Action<ApiKey, NodeAddress>? Asking { get; init; }

    /// <summary>For clients that share a bound on memory: asked with the bytes of each answer before it is received. One that is refused counts as a broken
    /// connection, and is asked for again. Called on any thread; must not block. Null takes all.</summary>
    public Func<int, bool>? AdmitsAnswer { get; init; }

    /// <summary>Reads the settings that all clients share by their Kafka names (`bootstrap.servers`, `client.id`, ...).</summary>
    /// <exception cref="SettingException">A value is not allowed, or asks for what this client cannot do.</exception>
    public static ClientOptions From(ClientSettings settings)
    {
        // all addresses of a name are tried either way; what differs is whose name a login is for
        _ = settings.OneOf("client.dns.lookup", "use_all_dns_ips", "use_all_dns_ips", "resolve_canonical_bootstrap_servers_only");
        return new ClientOptions
        {
            BootstrapServers = Settings.BootstrapServers.Parse(settings.Text("bootstrap.controllers", settings.Text("bootstrap.servers", ""))),
            ToControllers = settings.Has("bootstrap.controllers"),
            Security = settings.ReadSecurity(),
            ClientId = settings.Text("client.id", "ottla"),
            RequestTimeoutMs = settings.Int("request.timeout.ms", 30_000, 0),
            ApiTimeoutMs = settings.Int("default.api.timeout.ms", 60_000, 0),
            ConnectTimeoutMs = settings.Int("socket.connection.setup.timeout.ms", 10_000, 0),
            ConnectTimeoutMaxMs = settings.LongAsInt("socket.connection.setup.timeout.max.ms", 0, 0),
            ConnectionsMaxIdleMs = settings.LongAsInt("connections.max.idle.ms", 540_000, -1),
            SendBufferBytes = settings.Int("send.buffer.bytes", -1, -1),
            ReceiveBufferBytes = settings.Int("receive.buffer.bytes", -1, -1),
            RetryBackoffMs = settings.Int("retry.backoff.ms", 100, 0),
            RetryBackoffMaxMs = settings.Int("retry.backoff.max.ms", 1_000, 0),
            ReconnectBackoffMs = settings.Int("reconnect.backoff.ms", 50, 0),
            ReconnectBackoffMaxMs = settings.Int("reconnect.backoff.max.ms", 1_000, 0),
            MetadataMaxAgeMs = settings.Int("metadata.max.age.ms", 300_000, 0),
            Rebootstraps = settings.OneOfAnyCase("metadata.recovery.strategy", "rebootstrap", "rebootstrap", "none") == "rebootstrap",
            RebootstrapTriggerMs = settings.Int("metadata.recovery.rebootstrap.trigger.ms", 300_000, 0),
            ResolveTimeoutMs = settings.Int("bootstrap.resolve.timeout.ms", 0, 0),
            ChecksNodes = settings.Bool("metadata.cluster.check.enable", true),
            PushesMetrics = settings.Bool("enable.metrics.push", true),
        };
    }

    /// <exception cref="SettingException">An option is invalid.</exception>
    internal void Validate()
    {
        NotNull(BootstrapServers);
        Require(BootstrapServers.Count > 0 && BootstrapServers.All(server => server is { Host: not null, Port: > 0 and <= 65_535 }),
            nameof(BootstrapServers), string.Join(',', BootstrapServers), "it needs at least one broker, each with a port from 1 to 65535");
        AtLeast(RequestTimeoutMs, 0);
        AtLeast(ApiTimeoutMs, 0);
        AtLeast(ConnectTimeoutMs, 0);
        AtLeast(ConnectTimeoutMaxMs, 0);
        AtLeast(RetryBackoffMs, 0);
        AtLeast(RetryBackoffMaxMs, 0);
        AtLeast(ReconnectBackoffMs, 0);
        AtLeast(ReconnectBackoffMaxMs, 0);
        AtLeast(MetadataMaxAgeMs, 0);
        AtLeast(RebootstrapTriggerMs, 0);
        AtLeast(ResolveTimeoutMs, 0);
        AtLeast(ConnectionsMaxIdleMs, -1);
        AtLeast(SendBufferBytes, -1);
        AtLeast(ReceiveBufferBytes, -1);
    }
}
