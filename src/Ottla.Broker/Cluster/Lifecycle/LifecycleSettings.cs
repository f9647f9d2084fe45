using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Broker.Cluster.Lifecycle;

/// <summary>A broker's registration data, heartbeat interval and timeouts.</summary>
internal sealed record LifecycleSettings
{
    /// <summary>The registration request, without the directories and the previous epoch.</summary>
    public required BrokerRegistrationRequest Registration { get; init; }

    /// <summary>The ids of the log directories that are online at the start.</summary>
    public required IReadOnlyList<Uuid> Directories { get; init; }

    /// <summary>The broker epoch from the clean shutdown marker, or None if there is no marker.</summary>
    public BrokerEpoch EpochAtCleanStop { get; init; } = BrokerEpoch.None;

    /// <summary>Tagged fields that every heartbeat carries.</summary>
    public IReadOnlyList<UnknownTag> HeartbeatTags { get; init; } = [];

    /// <summary>`broker.heartbeat.interval.ms`.</summary>
    public int HeartbeatIntervalMs { get; init; } = 2_000;

    /// <summary>
    /// `broker.session.timeout.ms`: the controller fences a broker that sends no heartbeat for this long.
    /// </summary>
    public int SessionTimeoutMs { get; init; } = 9_000;

    /// <summary>
    /// `initial.broker.registration.timeout.ms`: how long registration may take before a warning is logged.
    /// </summary>
    public int RegistrationTimeoutMs { get; init; } = 60_000;

    /// <summary>`log.dir.failure.timeout.ms`.</summary>
    public long DirectoryFailureTimeoutMs { get; init; } = 30_000;

    /// <summary>`controlled.shutdown.enable`.</summary>
    public bool IsControlledShutdownEnabled { get; init; } = true;

    public BrokerId Id => new(Registration.BrokerId);
}
