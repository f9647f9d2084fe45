using Ottla.Protocol.Primitives;

namespace Ottla.Configuration.Settings;

/// <summary>A controller that votes, from `controller.quorum.voters`.</summary>
public sealed record StaticVoter(BrokerId Id, string Host, int Port);

/// <summary>`HOST:PORT` of `controller.quorum.bootstrap.servers` or of `ottla.http.listener`.</summary>
public sealed record HostAndPort(string Host, int Port)
{
    public override string ToString() => $"{(Host.Contains(':') ? $"[{Host}]" : Host)}:{Port}";
}

/// <summary>A node's identity, listeners and directories.</summary>
public sealed record NodeSettings
{
    public required BrokerId Id { get; init; }

    public string? Rack { get; init; }

    public required bool IsBroker { get; init; }

    public required bool IsController { get; init; }

    /// <summary>All listeners to bind, including controller listeners.</summary>
    public required IReadOnlyList<ListenerAddress> Listeners { get; init; }

    /// <summary>The upper-case names of the listeners that serve only controller APIs.</summary>
    public required IReadOnlyList<string> ControllerListenerNames { get; init; }

    /// <summary>
    /// The endpoints that the broker registers for clients and other brokers, without controller listeners. See
    /// <see cref="ListenerAddress"/> for the meaning of an empty host and port 0.
    /// </summary>
    public required IReadOnlyList<ListenerAddress> AdvertisedListeners { get; init; }

    /// <summary>The controller endpoints that this node advertises to other nodes.</summary>
    public required IReadOnlyList<ListenerAddress> AdvertisedControllerListeners { get; init; }

    public required string InterBrokerListenerName { get; init; }

    /// <summary>The protocol of the first controller listener, by which this node connects to controllers.</summary>
    public SecurityProtocol ControllerProtocol { get; init; }

    /// <summary>Empty in a cluster that finds its controllers by <see cref="BootstrapServers"/> (KIP-853).</summary>
    public required IReadOnlyList<StaticVoter> Voters { get; init; }

    public required IReadOnlyList<HostAndPort> BootstrapServers { get; init; }

    public required IReadOnlyList<string> LogDirs { get; init; }

    /// <summary>Whether the node would store data in Kafka's default directory, which no config has named.</summary>
    public bool UsesDefaultLogDir { get; init; }

    /// <summary>The directory that holds `__cluster_metadata-0`; the first log directory unless set.</summary>
    public required string MetadataLogDir { get; init; }

    /// <summary>
    /// `ottla.http.listener`: the address for the web console, metrics and health checks, or null if it is disabled.
    /// </summary>
    public HostAndPort? HttpListener { get; init; }

    /// <summary>Whether `ottla.http.listener` starts with `https://`.</summary>
    public bool HttpUsesTls { get; init; }

    /// <summary>
    /// Whether `ottla.http.listener` was set explicitly, in which case startup fails if it cannot be bound.
    /// </summary>
    public bool NeedsHttpListener { get; init; }

    /// <summary>Null if no reverse proxy is configured.</summary>
    public ReverseProxy? HttpProxy { get; init; }

    public MetricsSettings Metrics { get; init; } = new();

    public HistorySettings History { get; init; } = new();

    public LimitSettings Limits { get; init; } = new();

    public ScrubSettings Scrub { get; init; } = ScrubSettings.Default;

    public ConsoleSettings Console { get; init; } = new();

    public RegistrySettings Registry { get; init; } = new();

    public BalancerSettings Balancer { get; init; } = new();

    /// <summary>
    /// `ottla.log.dir`: the directory for the node's server.log. If it is null, the node logs only to standard output.
    /// </summary>
    public string? OwnLogDir { get; init; }

    public IEnumerable<ListenerAddress> BrokerListeners =>
        Listeners.Where(listener => !IsControllerListener(listener.Name));

    public IEnumerable<ListenerAddress> ControllerListeners =>
        Listeners.Where(listener => IsControllerListener(listener.Name));

    public bool IsControllerListener(string name) => ControllerListenerNames.Contains(name);
}
