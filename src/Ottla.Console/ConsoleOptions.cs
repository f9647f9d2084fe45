using Ottla.Client;
using Ottla.Configuration.Settings;
using Ottla.Console.Subjects;
using Ottla.Diagnosis.Connectors;
using Ottla.Network;
using Ottla.Security;
using Ottla.Security.Settings;
using Ottla.Security.Tls;

namespace Ottla.Console;

/// <summary>How the console turns a user's name and password into a connection of that Kafka principal.</summary>
/// <param name="BootstrapServers">Addresses of a SASL listener; empty while the node is starting.</param>
/// <param name="Mechanisms">PLAIN and SCRAM mechanisms of that listener, in the order in which they are tried.</param>
/// <param name="Environment">Supplies the random nonces for SCRAM.</param>
/// <param name="Tls">Returns the current context; null for SASL_PLAINTEXT.</param>
public sealed record KafkaLogin(
    Func<IReadOnlyList<NodeAddress>> BootstrapServers,
    IReadOnlyList<string> Mechanisms,
    SecurityEnvironment Environment,
    Func<TlsContext>? Tls
)
{
    /// <summary>Returns why a password alone must not log a user in at present, or null.</summary>
    public Func<Task<string?>>? WhyDisabled { get; init; }

    /// <summary>
    /// Returns whether a user is known to have no credential for a SASL mechanism. The console does not try such a
    /// mechanism first, because the broker would record a failed login.
    /// </summary>
    public Func<string, string, bool>? LacksUser { get; init; }
}

/// <summary>Which cluster a console shows, and what it may do there.</summary>
/// <param name="BootstrapServers">
/// Called for each new client, because a node with an embedded console may not know its port yet. Until then the list
/// is empty.
/// </param>
/// <param name="Platform">The transport, clock and random number generator.</param>
public sealed record ConsoleOptions(Func<IReadOnlyList<NodeAddress>> BootstrapServers, NetworkPlatform Platform)
{
    /// <summary>The client options from `--command-config`. The console overrides their timeouts.</summary>
    public ClientOptions? Connection { get; init; }

    /// <summary>Whether all changes are disabled (`ottla.console.readonly`).</summary>
    public bool IsReadOnly { get; init; }

    /// <summary>The console's own users (`ottla.console.users`), if any.</summary>
    public IReadOnlyList<ConsoleUser> Users { get; init; } = [];

    /// <summary>
    /// Lets users log in as Kafka principals; null disables that. If it is set, every user must log in.
    /// </summary>
    public KafkaLogin? KafkaLogin { get; init; }

    /// <summary>
    /// Lets users log in at an OpenID Connect provider; null disables that. If it is set, every user must log in.
    /// </summary>
    public OidcLogin? OidcLogin { get; init; }

    /// <summary>
    /// Whether the console can connect to the cluster by itself, with <see cref="BootstrapServers"/> and
    /// <see cref="Connection"/>. If not, every user must log in as a Kafka principal.
    /// </summary>
    public bool HasOwnIdentity { get; init; } = true;

    /// <summary>`ottla.http.metrics.token`; null if the nodes require none.</summary>
    public string? MetricsToken { get; init; }

    /// <summary>Verifies nodes that serve HTTPS; null to use the trust store of <see cref="Connection"/>.</summary>
    public Func<Task<TlsContext>>? MetricsTls { get; init; }

    /// <summary>The `/metrics` addresses, by broker ID, of brokers that do not advertise theirs.</summary>
    public IReadOnlyDictionary<int, NodeAddress> Metrics { get; init; } = new Dictionary<int, NodeAddress>();

    /// <summary>Null if there is no schema registry.</summary>
    public ConsoleRegistry? Registry { get; init; }

    /// <summary>Null if no Kafka Connect cluster is configured.</summary>
    public ConnectMonitor? Connect { get; init; }

    /// <summary>Receives logins and changes for the audit log. Any thread.</summary>
    public Action<AuditEvent>? Audit { get; init; }

    /// <summary>
    /// Controls the nodes of a local practice cluster that `ottla lab` started. Null for any other cluster.
    /// </summary>
    public LabControls? Lab { get; init; }
}
