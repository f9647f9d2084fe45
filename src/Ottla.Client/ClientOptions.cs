using Ottla.Client.Settings;
using Ottla.Network;
using Ottla.Network.Links;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Security;
using static Ottla.Client.Settings.OptionChecks;

namespace Ottla.Client;

/// <summary>The options that all low-level clients share. The defaults are Apache Kafka's.</summary>
public sealed record ClientOptions
{
    /// <summary>The brokers to connect to first, from which the client discovers the others.</summary>
    public required IReadOnlyList<NodeAddress> BootstrapServers { get; init; }

    /// <summary>
    /// TLS and SASL; null for PLAINTEXT. <see cref="From"/> reads it from <c>security.protocol</c>, <c>ssl.*</c> and
    /// <c>sasl.*</c>.
    /// </summary>
    public ClientSecurity? Security { get; init; }

    /// <summary>The client's name in the brokers' logs, metrics and quotas.</summary>
    public string ClientId { get; init; } = "ottla";

    /// <summary>How long a request waits for its response before the connection is closed.</summary>
    public int RequestTimeoutMs { get; init; } = 30_000;

    /// <summary>How long one call of a client may take with all its retries (<c>default.api.timeout.ms</c>).</summary>
    public int ApiTimeoutMs { get; init; } = 60_000;

    /// <summary>How long a connection may take to open.</summary>
    public int ConnectTimeoutMs { get; init; } = 10_000;

    /// <summary>
    /// After each connection attempt that timed out, <see cref="ConnectTimeoutMs"/> doubles up to this; 0 keeps it
    /// constant.
    /// </summary>
    public int ConnectTimeoutMaxMs { get; init; }

    /// <summary>
    /// A connection without requests for this long is closed (<c>connections.max.idle.ms</c>); -1 keeps it open.
    /// </summary>
    public int ConnectionsMaxIdleMs { get; init; } = 540_000;

    /// <summary>
    /// The size of the TCP send buffer (<c>send.buffer.bytes</c>); -1 lets the operating system tune it.
    /// </summary>
    public int SendBufferBytes { get; init; } = -1;

    /// <summary>
    /// The size of the TCP receive buffer (<c>receive.buffer.bytes</c>); -1 lets the operating system tune it.
    /// </summary>
    public int ReceiveBufferBytes { get; init; } = -1;

    /// <summary>
    /// The delay before the first retry. It doubles up to <see cref="RetryBackoffMaxMs"/>, with 20% jitter.
    /// </summary>
    public int RetryBackoffMs { get; init; } = 100;

    /// <summary>The longest wait before a retry.</summary>
    public int RetryBackoffMaxMs { get; init; } = 1_000;

    /// <summary>
    /// The delay before reconnecting to a broker. It doubles up to <see cref="ReconnectBackoffMaxMs"/>.
    /// </summary>
    public int ReconnectBackoffMs { get; init; } = 50;

    /// <summary>The longest delay before reconnecting to a broker.</summary>
    public int ReconnectBackoffMaxMs { get; init; } = 1_000;

    /// <summary>The age at which metadata is refreshed.</summary>
    public int MetadataMaxAgeMs { get; init; } = 300_000;

    /// <summary>
    /// Whether to return to the bootstrap servers when no known broker provides metadata
    /// (<c>metadata.recovery.strategy</c>).
    /// </summary>
    public bool Rebootstraps { get; init; } = true;

    /// <summary>How long metadata requests may fail before the client returns to the bootstrap servers.</summary>
    public int RebootstrapTriggerMs { get; init; } = 300_000;

    /// <summary>
    /// How long to retry if the names of the bootstrap servers cannot be resolved. With 0, the client fails
    /// immediately.
    /// </summary>
    public int ResolveTimeoutMs { get; init; }

    /// <summary>
    /// Whether connections verify the cluster ID and the node ID (<c>metadata.cluster.check.enable</c>, KIP-1242).
    /// After a mismatch, the client returns to the bootstrap servers.
    /// </summary>
    public bool ChecksNodes { get; init; } = true;

    /// <summary>
    /// Whether producers and consumers push their metrics to brokers that subscribe to them
    /// (<c>enable.metrics.push</c>, KIP-714).
    /// </summary>
    public bool PushesMetrics { get; init; } = true;

    /// <summary>
    /// Whether the bootstrap servers are controllers (<c>bootstrap.controllers</c>). Only an admin client supports
    /// this.
    /// </summary>
    public bool ToControllers { get; init; }

    /// <summary>
    /// Receives warnings, such as why a call has been waiting for a second, or that a topic is missing or was created
    /// again.
    /// </summary>
    public Action<string>? Waiting { get; init; }

    /// <summary>Called before each request of an admin client, with its API and its destination.</summary>
    public Action<ApiKey, NodeAddress>? Asking { get; init; }

    /// <summary>
    /// Intercepts admin requests. It receives each request and a function that sends one, and returns the response.
    /// </summary>
    internal Func<IMessage, Func<IMessage, Task<IMessage>>, Task<IMessage>>? AdminFilter { get; init; }

    /// <summary>
    /// Decides by its size in bytes whether a response is received, so that clients can share a memory limit. Null
    /// accepts all.
    /// </summary>
    /// <remarks>
    /// A refused response closes the connection, and the request is retried. It is called on any thread, and must not
    /// block.
    /// </remarks>
    public Func<int, bool>? AdmitsAnswer { get; init; }

    /// <summary>
    /// Bounds the responses on the connections for records. Each of those responses must be disposed.
    /// </summary>
    internal IResponseMemory? RecordMemory { get; init; }

    /// <summary>
    /// Reads the settings that all clients share by their Kafka names (<c>bootstrap.servers</c>, <c>client.id</c>,
    /// ...).
    /// </summary>
    /// <exception cref="SettingException">A value is invalid or not supported.</exception>
    public static ClientOptions From(ClientSettings settings)
    {
        const string CanonicalDnsLookup = "resolve_canonical_bootstrap_servers_only";
        var dnsLookup = settings.OneOf(
            "client.dns.lookup",
            byDefault: "use_all_dns_ips",
            "use_all_dns_ips",
            CanonicalDnsLookup
        );
        return new ClientOptions
        {
            BootstrapServers = Settings.BootstrapServers.Parse(
                settings.Text("bootstrap.controllers", settings.Text("bootstrap.servers", ""))
            ),
            UsesCanonicalBootstrapNames = dnsLookup == CanonicalDnsLookup,
            ToControllers = settings.Has("bootstrap.controllers"),
            Security = settings.ReadSecurity(),
            ClientId = settings.Text("client.id", "ottla"),
            RequestTimeoutMs = settings.Int("request.timeout.ms", byDefault: 30_000, least: 0),
            ApiTimeoutMs = settings.Int("default.api.timeout.ms", byDefault: 60_000, least: 0),
            ConnectTimeoutMs = settings.Int("socket.connection.setup.timeout.ms", byDefault: 10_000, least: 0),
            ConnectTimeoutMaxMs = settings.LongAsInt("socket.connection.setup.timeout.max.ms", byDefault: 0, least: 0),
            ConnectionsMaxIdleMs = settings.LongAsInt("connections.max.idle.ms", byDefault: 540_000, least: -1),
            SendBufferBytes = settings.Int("send.buffer.bytes", byDefault: -1, least: -1),
            ReceiveBufferBytes = settings.Int("receive.buffer.bytes", byDefault: -1, least: -1),
            RetryBackoffMs = settings.Int("retry.backoff.ms", byDefault: 100, least: 0),
            RetryBackoffMaxMs = settings.Int("retry.backoff.max.ms", byDefault: 1_000, least: 0),
            ReconnectBackoffMs = settings.Int("reconnect.backoff.ms", byDefault: 50, least: 0),
            ReconnectBackoffMaxMs = settings.Int("reconnect.backoff.max.ms", byDefault: 1_000, least: 0),
            MetadataMaxAgeMs = settings.Int("metadata.max.age.ms", byDefault: 300_000, least: 0),
            Rebootstraps =
                settings.OneOfAnyCase("metadata.recovery.strategy", byDefault: "rebootstrap", "rebootstrap", "none")
                == "rebootstrap",
            RebootstrapTriggerMs = settings.Int(
                "metadata.recovery.rebootstrap.trigger.ms",
                byDefault: 300_000,
                least: 0
            ),
            ResolveTimeoutMs = settings.Int("bootstrap.resolve.timeout.ms", byDefault: 0, least: 0),
            ChecksNodes = settings.Bool("metadata.cluster.check.enable", true),
            PushesMetrics = settings.Bool("enable.metrics.push", true),
        };
    }

    /// <summary>
    /// Whether each bootstrap server is replaced with the canonical names of its addresses, which TLS and Kerberos then
    /// verify (KIP-235).
    /// </summary>
    internal bool UsesCanonicalBootstrapNames { get; init; }

    /// <summary>
    /// A check that runs before the client connects to a broker of its choice. It can prevent the connection by
    /// throwing a <see cref="BrokerException"/>.
    /// </summary>
    internal Func<CancellationToken, Task>? BeforeConnecting { get; init; }

    /// <exception cref="SettingException">An option is invalid.</exception>
    internal void Validate()
    {
        NotNull(BootstrapServers);
        Require(
            BootstrapServers.Count > 0
                && BootstrapServers.All(server => server is { Host: not null, Port: > 0 and <= 65_535 }),
            nameof(BootstrapServers),
            string.Join(',', BootstrapServers),
            "it needs at least one broker, each with a port from 1 to 65535"
        );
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
