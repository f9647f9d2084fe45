namespace Ottla.Protocol.Extensions;

// The values of these enums are part of the wire format of BrokerStatus.

/// <summary>Why a broker must not be relied on. That holds for every kind, also for one of a later release.</summary>
public enum FaultKind
{
    /// <summary>The evidence is the whole message.</summary>
    Unspecified,

    /// <summary>The controller has moved leadership away from the broker.</summary>
    Demoted,

    /// <summary>One leader keeps the broker out of its ISRs.</summary>
    SlowFollower,
    RequestedFencing,
    FullDirectory,
    HungDisk,

    /// <summary>The broker reaches no other node.</summary>
    Isolated,
}

public enum FaultCause
{
    /// <summary>For example, the stored demotion of a recovering broker no longer has its cause.</summary>
    Unknown,

    /// <summary>Other nodes get no response from the broker.</summary>
    Silence,
    Disk,
    FullDisk,
}

/// <summary>Why a replica must not be relied on. That holds for every kind, also for one of a later release.</summary>
public enum LogFaultKind
{
    /// <summary>The description is the whole message.</summary>
    Unspecified,
    Damaged,

    /// <summary>The elected replica waits to compare its log with the others, as after a power loss.</summary>
    AwaitsReplicas,

    /// <summary>Another replica has a better log, but has neither been elected nor been copied.</summary>
    AwaitsBetterLog,

    /// <summary>The controller cannot hand the leadership over, so the elected replica copies a better log.</summary>
    CopiesBetterLog,

    /// <summary>The replica copies back its first offsets, which it had deleted under a shorter retention.</summary>
    CopiesPrefix,
}

public enum DamageEventKind
{
    Found,
    Repaired,

    /// <summary>Records are gone from all replicas.</summary>
    Lost,
}
