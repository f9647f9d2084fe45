using Ottla.Diagnosis.Findings;
using Ottla.Protocol.Extensions;

namespace Ottla.Diagnosis.Snapshots;

/// <summary>What the user has requested of a diagnosis.</summary>
public sealed record DiagnosisOptions(Commands Commands)
{
    public const long DefaultLagMax = 100_000;

    /// <summary>
    /// Reports every lag above this. By default, a large lag is reported only if it is old and not shrinking.
    /// </summary>
    public long? LagMax { get; init; }

    /// <summary>The time limit of a run. By default, it depends on the size of the cluster.</summary>
    public int? TimeoutMs { get; init; }

    /// <summary>Leaves time to examine the other brokers after one has not responded.</summary>
    public int ProbeTimeoutMs => TimeoutMs / 3 ?? 4_000;

    /// <summary>The topic to explain in full.</summary>
    public string? Topic { get; init; }

    /// <summary>The group to explain in full.</summary>
    public string? Group { get; init; }

    /// <summary>The bearer token for the brokers' /metrics, which show slow disks.</summary>
    public string? MetricsToken { get; init; }

    /// <summary>Whether the snapshot keeps the metrics that it has read.</summary>
    public bool KeepsMetrics { get; init; }

    /// <summary>The Kafka Connect cluster to check. By default, the brokers report those that they know.</summary>
    public IConnectReporter? Connect { get; init; }

    /// <summary>
    /// Set by a caller that examines the cluster every few seconds. A run then measures progress against an earlier
    /// run, instead of waiting for a second sample of the offsets.
    /// </summary>
    public bool IsRepeated { get; init; }
}
