using Ottla.Protocol.Primitives;

namespace Ottla.Protocol.Extensions;

/// <summary>Words the faults of a <see cref="BrokerStatus"/>, so that the tools and a broker's log agree.</summary>
public static class StatusText
{
    public static string Describe(this BrokerStatus.Fault fault)
    {
        var (broker, evidence) = (fault.Broker, fault.Evidence);
        var text = fault.Kind switch
        {
            FaultKind.Unspecified => evidence,
            FaultKind.Demoted => $"Broker {broker} was demoted: {evidence}.",
            FaultKind.SlowFollower =>
                $"Broker {broker} was demoted as a follower of broker {fault.Leader}: {evidence}.",
            FaultKind.RequestedFencing => $"Broker {broker} asked to be fenced: {evidence}.",
            FaultKind.FullDirectory => $"Broker {broker} cannot write to {fault.Directory}: the disk is full. "
                + "Enlarge the volume, or delete topics or records. Never delete log files by hand.",
            FaultKind.HungDisk => $"Node {broker} is not ready: {evidence}.",
            FaultKind.Isolated =>
                $"Broker {broker} has reached neither a controller nor another broker for {fault.IsolatedMs} ms. "
                    + $"It has stopped serving {fault.SuspendedPartitions} partitions that may have new leaders. "
                    + "Check its network and the other nodes.",
            _ => $"Broker {broker} is unhealthy: {evidence}.",
        };
        return fault.IsRecovering ? $"{text} It is recovering." : text;
    }

    public static string Describe(this BrokerStatus.LogFault fault)
    {
        var partition = new TopicPartition(fault.Topic, fault.Partition);
        var cause = fault.Description.Length == 0 ? "" : $": {fault.Description}";
        return fault.Kind switch
        {
            LogFaultKind.Unspecified => fault.Description,
            LogFaultKind.Damaged when fault.Obstacle is null => $"{partition} is damaged{cause}. It is being repaired.",
            LogFaultKind.Damaged => $"{partition} is damaged{cause}. It cannot be repaired yet: {fault.Obstacle}.",
            LogFaultKind.AwaitsReplicas or LogFaultKind.AwaitsBetterLog => $"{partition} is unavailable{cause}. "
                + $"{fault.Obstacle ?? "It is being compared with the other replicas"}.",
            LogFaultKind.CopiesBetterLog =>
                $"{partition} is unavailable until it has copied the better log of broker {fault.Donor}.",
            LogFaultKind.CopiesPrefix => $"{partition} lacks old records that its retention now keeps{cause}. "
                + (fault.Obstacle is null ? "They are being copied." : $"They cannot be copied yet: {fault.Obstacle}."),
            _ => $"{partition} is unavailable{cause}.",
        };
    }

    public static string Describe(this BrokerStatus.ClockLead lead)
    {
        var minutes = lead.AheadMs / 60_000;
        return lead.IsStep
            ? $"its clock has jumped ahead by {minutes} minutes"
            : $"its clock is {minutes} minutes ahead of the median of the nodes' clocks";
    }

    public static string Describe(this BrokerStatus.LogEvent logEvent)
    {
        var partition = new TopicPartition(logEvent.Topic, logEvent.Partition);
        return logEvent.Kind switch
        {
            DamageEventKind.Found => $"{partition} was found damaged: {logEvent.Description}",
            DamageEventKind.Repaired => $"{partition} was repaired: {logEvent.Description}",
            _ => $"{partition} has lost records: {logEvent.Description}",
        };
    }
}
