using Ottla.Client.Admin;
using Ottla.Client.Clusters;
using Ottla.Configuration.Limits;
using Ottla.Network;
using Ottla.Network.Links;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Primitives;

namespace Ottla.Diagnosis.Snapshots;

/// <summary>The outcome of connecting and logging in to an address.</summary>
/// <param name="Error">Null if the address responds as a Kafka broker.</param>
internal sealed record AddressProbe(NodeAddress Address, LinkError? Error)
{
    public DateTimeOffset? CertificateExpiry { get; init; }

    public bool UsedTls { get; init; }

    public bool UsedSasl { get; init; }

    public bool HadSlowLookup { get; init; }
}

/// <summary>What a diagnosis has read from one broker.</summary>
public sealed class BrokerSnapshot(BrokerNode node)
{
    public int Id => node.Id;

    public BrokerNode Node => node;

    /// <summary>The probe of its advertised address; null until that has ended.</summary>
    internal AddressProbe? Probe { get; set; }

    public bool IsReachable => Probe is { Error: null };

    internal ConfigValues Configs { get; set; } = ConfigValues.Empty;

    /// <summary>Empty for Apache Kafka, and if it could not be read.</summary>
    internal BrokerStatus Status { get; set; } = new();

    /// <summary>Null if they could not be read.</summary>
    public IReadOnlyList<LogDirDescription>? Directories { get; set; }

    public IReadOnlyDictionary<TopicPartition, long> ReplicaBytes { get; set; } =
        new Dictionary<TopicPartition, long>();

    public IReadOnlyList<string> SlowDirectories { get; set; } = [];

    /// <summary>Null for Apache Kafka.</summary>
    public ActivityReport? Activity { get; set; }

    /// <summary>Null unless <see cref="DiagnosisOptions.KeepsMetrics"/> is set and the page could be read.</summary>
    public ReadOnlyMemory<byte>? MetricsPage { get; set; }

    /// <summary>Ottla's version. Null for Apache Kafka, and if it could not be read.</summary>
    public string? Release => Status.Release;

    public bool IsNearLimit(StateKind kind) => Status.Limits.Exists(usage => usage.Config == kind.ConfigName);
}
