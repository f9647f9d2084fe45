using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;

namespace Ottla.Testing;

/// <summary>
/// Options of an <see cref="EmbeddedKafka"/>. The defaults give one broker that keeps its data in memory.
/// </summary>
public sealed class EmbeddedKafkaOptions
{
    private const int BrokersMax = 32;

    /// <summary>The number of brokers, from 1 to 32. Their IDs start at 1.</summary>
    /// <remarks>
    /// Several brokers get a separate controller, so any of them can be killed. Topics then have up to three replicas
    /// by default.
    /// </remarks>
    public int Brokers { get; set; } = 1;

    /// <summary>
    /// The name or IPv4 address that the brokers advertise to clients, such as <c>host.docker.internal</c>.
    /// </summary>
    /// <remarks>
    /// The default is 127.0.0.1. The helpers of <see cref="EmbeddedKafka"/> work even if this process cannot resolve
    /// it.
    /// </remarks>
    public string Host { get; set; } = ClusterNetwork.Host;

    /// <summary>The IPv4 address on which the brokers and the schema registry accept clients.</summary>
    /// <remarks>
    /// Null uses <see cref="Host"/> if that is an address or <c>localhost</c>, and all interfaces for any other name.
    /// </remarks>
    public IPAddress? ListenAddress { get; set; }

    /// <summary>
    /// The port of the first broker. Further brokers use the following ports. The default, 0, picks free ports.
    /// </summary>
    public int Port { get; set; }

    /// <summary>The port of the first broker's schema registry, in the same way as <see cref="Port"/>.</summary>
    public int SchemaRegistryPort { get; set; }

    /// <summary>Stores the data in a temporary folder instead of in memory. Disposing deletes the folder.</summary>
    public bool UseTemporaryDirectory { get; set; }

    /// <summary>
    /// Stores the data in this folder and keeps it, so that a later cluster with the same number of brokers can
    /// continue with it.
    /// </summary>
    public string? DataDirectory { get; set; }

    /// <summary>
    /// A directory that <c>ottla backup</c> has written. The cluster starts with its records, offsets, groups and
    /// schemas.
    /// </summary>
    /// <remarks>The directory is only read. The restore must end within <see cref="Timeout"/>.</remarks>
    public string? BackupDirectory { get; set; }

    /// <summary>The backup in <see cref="BackupDirectory"/> to start from. The default is the newest.</summary>
    public string? BackupId { get; set; }

    /// <summary>Broker configs by their Kafka names, such as <c>num.partitions</c>.</summary>
    public IDictionary<string, string> Config { get; } = new Dictionary<string, string>();

    /// <summary>
    /// Turns on TLS or authentication for clients, with generated certificates and a user <c>admin</c>.
    /// </summary>
    /// <remarks>
    /// <see cref="EmbeddedKafka.GetClientConfig"/> and
    /// <see cref="EmbeddedKafka.CreateClient(Action{Client.KafkaClientOptions}?)"/> supply the matching client
    /// settings.
    /// </remarks>
    public EmbeddedSecurity Security { get; set; }

    /// <summary>
    /// The users and their passwords, for a <see cref="Security"/> with authentication. It initially contains
    /// <c>admin</c>.
    /// </summary>
    public IDictionary<string, string> Users { get; } =
        new Dictionary<string, string> { [ClusterSecurity.Admin] = "admin-secret" };

    /// <summary>
    /// Enables the authorizer, so that users other than <c>admin</c> may do only what an ACL allows. It needs a
    /// <see cref="Security"/> with authentication.
    /// </summary>
    public bool EnforceAcls { get; set; }

    /// <summary>
    /// How long starting, stopping and each helper wait before they throw a <see cref="TimeoutException"/>. The default
    /// is 30 seconds.
    /// </summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>Receives the brokers' logs, in categories such as <c>Ottla.Node1.Log</c>.</summary>
    public ILoggerFactory? LoggerFactory { get; set; }

    /// <summary>
    /// Receives the brokers' logs as lines, for example <c>output.WriteLine</c> of xUnit. It is an alternative to
    /// <see cref="LoggerFactory"/>.
    /// </summary>
    public Action<string>? Output { get; set; }

    /// <summary>The lowest level that <see cref="Output"/> receives. The default is Information.</summary>
    public LogLevel OutputLevel { get; set; } = LogLevel.Information;

    /// <summary>Whether the nodes collect metrics, for Ottla's own tests.</summary>
    internal bool CollectsMetrics { get; set; }

    internal IPAddress ResolveListenAddress()
    {
        if (ListenAddress is not null)
            return ListenAddress;
        if (IPAddress.TryParse(Host, out var address))
            return address;
        return Host.Equals("localhost", StringComparison.OrdinalIgnoreCase) ? IPAddress.Loopback : IPAddress.Any;
    }

    internal void Validate()
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(Brokers, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(Brokers, BrokersMax);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(Timeout, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(Timeout, TimeSpan.FromDays(1));
        ValidateAddresses();
        ValidateDirectories();
        if (LoggerFactory is not null && Output is not null)
            throw new ArgumentException("Set either LoggerFactory or Output.");
    }

    private void ValidateAddresses()
    {
        // The brokers use consecutive ports, so both ranges must end within the valid ports and must not overlap.
        ArgumentOutOfRangeException.ThrowIfNegative(Port);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(Port, IPEndPoint.MaxPort + 1 - Brokers);
        ArgumentOutOfRangeException.ThrowIfNegative(SchemaRegistryPort);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(SchemaRegistryPort, IPEndPoint.MaxPort + 1 - Brokers);
        if (Port != 0 && SchemaRegistryPort != 0 && Math.Abs(Port - SchemaRegistryPort) < Brokers)
            throw new ArgumentException($"Port and SchemaRegistryPort must be at least {Brokers} apart.");
        if (Host is "0.0.0.0" || Uri.CheckHostName(Host) is not (UriHostNameType.Dns or UriHostNameType.IPv4))
            throw new ArgumentException(
                $"Host must be a name or IPv4 address that clients can reach, not '{Host}'. See ListenAddress."
            );
        if (ListenAddress is { AddressFamily: not AddressFamily.InterNetwork })
            throw new ArgumentException("ListenAddress must be IPv4.");
    }

    private void ValidateDirectories()
    {
        if (DataDirectory is not null)
            ArgumentException.ThrowIfNullOrWhiteSpace(DataDirectory);
        if (DataDirectory is not null && UseTemporaryDirectory)
            throw new ArgumentException("Set either DataDirectory or UseTemporaryDirectory.");
        if (BackupDirectory is not null)
            ArgumentException.ThrowIfNullOrWhiteSpace(BackupDirectory);
        if (BackupId is not null && BackupDirectory is null)
            throw new ArgumentException("BackupId needs a BackupDirectory.");
    }
}
