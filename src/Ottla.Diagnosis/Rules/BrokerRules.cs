using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Snapshots;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Primitives;

namespace Ottla.Diagnosis.Rules;

/// <summary>
/// Turns the status that Ottla's brokers report into findings of `ottla doctor`: demotions, damaged logs and limits.
/// </summary>
/// <remarks>A demotion moves leadership away from a broker that is running but unhealthy.</remarks>
public sealed class BrokerRules(ClusterSnapshot cluster)
{
    public const string DemotionRule = "broker-demoted";
    public const string DamageRule = "log-damaged";
    public const string DamageHistoryRule = "damage-history";

    /// <summary>Each leader knows its own slow followers, so the faults that all brokers report are combined.</summary>
    public static IEnumerable<BrokerStatus.Fault> Faults(ClusterSnapshot cluster) =>
        cluster
            .Brokers.Values.SelectMany(broker => broker.Status.Faults)
            .DistinctBy(StatusText.Describe)
            .OrderBy(StatusText.Describe, StringComparer.Ordinal);

    public static bool ReportsFullDirectory(BrokerSnapshot broker, string directory) =>
        broker.Status.Faults.Exists(fault => fault.Kind == FaultKind.FullDirectory && fault.Directory == directory);

    public IEnumerable<Finding> Find() =>
        [
            .. Faults(cluster).Where(fault => !IsReportedAsFullDirectory(fault)).Select(HealthFinding),
            .. cluster.Brokers.Values.SelectMany(CheckBroker),
        ];

    /// <summary>Such a fault is left to <see cref="DiskRules"/>, so that a full disk is reported only once.</summary>
    private bool IsReportedAsFullDirectory(BrokerStatus.Fault fault) =>
        fault.Cause == FaultCause.FullDisk
        && cluster.Brokers.GetValueOrDefault(fault.Broker) is { Directories: { } directories } broker
        && directories.Any(directory => ReportsFullDirectory(broker, directory.Path));

    private static string Describe(BrokerStatus.Pause pause) =>
        $"A garbage collection stopped it for {pause.DurationMs} ms, "
        + $"{pause.AgeMs / 1000.0:0} s ago, with a heap of {pause.HeapBytes >> 20} MiB.";

    private Finding HealthFinding(BrokerStatus.Fault fault)
    {
        var mayHaveBeenSilent = fault is { Kind: FaultKind.Demoted, Cause: FaultCause.Silence or FaultCause.Unknown };
        var pause = mayHaveBeenSilent ? cluster.Brokers.GetValueOrDefault(fault.Broker)?.Status.RecentPause : null;

        var action = "Check that broker's disk and network.";
        if (pause is not null)
            action = "If the heap is near its limit, give that broker more memory. Otherwise check for swapping.";
        else if (fault.Cause == FaultCause.FullDisk)
            action = "Free space on that disk, or enlarge the volume.";

        return new Finding(Severity.Failure, DemotionRule, fault.Describe())
        {
            Subjects = [Subject.Broker(fault.Broker)],
            Effect = "Other replicas take over its work where they can.",
            Cause = pause is null ? null : Describe(pause),
            Remedy = $"{action} The broker returns by itself once it has been healthy for a while.",
        };
    }

    /// <summary>
    /// Reports a broker's current and past log damage, the limits that it has reached or is near, the partitions that
    /// its coordinators cannot load, slow DNS, and a wait after its restart. Scrubbing is the broker's check of its
    /// logs for damage.
    /// </summary>
    private IEnumerable<Finding> CheckBroker(BrokerSnapshot broker)
    {
        foreach (var fault in broker.Status.LogFaults)
            yield return DamageFinding(broker.Id, fault);
        foreach (var logEvent in broker.Status.LogEvents)
            yield return HistoryFinding(broker.Id, logEvent);
        foreach (var finding in LimitRules.Check(broker, cluster.Commands))
            yield return finding;
        foreach (var finding in CoordinatorRules.Check(broker, cluster.Commands))
            yield return finding;
        foreach (var finding in LookupRules.Check(broker))
            yield return finding;
        if (broker.Status.WrongClock is { } lead)
            yield return ClockFinding(broker.Id, lead);
        if (broker.Activity?.RestartWait is { } reason)
            yield return RestartWaitFinding(broker.Id, reason);
    }

    private static Finding ClockFinding(int broker, BrokerStatus.ClockLead lead) =>
        new(
            Severity.Warning,
            "retention-paused",
            $"retention by time is paused on broker {broker}, because {lead.Describe()}"
        )
        {
            Subjects = [Subject.Broker(broker)],
            Effect =
                "The broker deletes no records because of their age, and compacts no log, so its disks can fill up.",
            Remedy = lead.IsStep
                ? "Correct its clock if that is wrong. Otherwise the pause ends an hour after the jump, or when the broker restarts."
                : "Synchronize the clocks of all nodes with NTP.",
        };

    private static Finding RestartWaitFinding(int broker, string reason) =>
        new(Severity.Warning, "broker-restart-wait", $"broker {broker} has started, and waits until its peers reach it")
        {
            Subjects = [Subject.Broker(broker)],
            Effect = "A rolling restart does not continue with the next node yet.",
            Cause = reason,
            Remedy =
                "The wait ends by itself within a minute. If it takes that long, check DNS and advertised.listeners.",
        };

    private static Finding HistoryFinding(int broker, BrokerStatus.LogEvent logEvent)
    {
        var at = DateTimeOffset.FromUnixTimeMilliseconds(logEvent.UnixTimeMs);
        return new(Severity.Warning, DamageHistoryRule, $"on broker {broker}, {logEvent.Describe()} (at {at:u}).")
        {
            Subjects = [Subject.Topic(logEvent.Topic), Subject.Broker(broker)],
        };
    }

    private Finding DamageFinding(int broker, BrokerStatus.LogFault fault) =>
        new(Severity.Failure, DamageRule, $"on broker {broker}, {fault.Describe()}")
        {
            Subjects = [Subject.Topic(fault.Topic), Subject.Broker(broker)],
            Effect = "This replica cannot serve the affected records.",
            Explains = [ErrorCode.CorruptMessage, ErrorCode.KafkaStorageError],
            Remedy = fault.Kind switch
            {
                LogFaultKind.Damaged => "Check the broker's disk, and look for further damage.",
                LogFaultKind.AwaitsBetterLog or LogFaultKind.CopiesBetterLog =>
                    "Keep the broker with the better log running, and accept no loss.",
                LogFaultKind.CopiesPrefix => "Keep the other replicas running until the copy has ended.",
                LogFaultKind.AwaitsReplicas =>
                    "Start the brokers that it waits for, and accept the loss only if they are gone for good.",
                _ => "Run the doctor of that broker's release for a remedy.",
            },
            Command = fault.Kind == LogFaultKind.Damaged ? cluster.Commands.Of("scrub") : null,
        };
}
