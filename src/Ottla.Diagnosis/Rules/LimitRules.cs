using Ottla.Configuration.Limits;
using Ottla.Configuration.Settings;
using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Snapshots;
using Ottla.Protocol.Extensions;
using Ottla.Runtime.Capacity;

namespace Ottla.Diagnosis.Rules;

/// <summary>Turns a broker's warnings about its limits into findings, with a remedy for each kind of state.</summary>
internal static class LimitRules
{
    public static IEnumerable<Finding> Check(BrokerSnapshot broker, Commands commands)
    {
        foreach (var usage in broker.Status.Limits.OrderByDescending(usage => usage.IsReached))
        {
            var (severity, state) = usage.IsReached
                ? (Severity.Failure, "has reached a limit and refuses new state")
                : (Severity.Warning, "is near a limit");
            var finding = LimitFinding(severity, broker.Id, $"{state}: {LimitText.Of(usage)}");
            yield return WithRemedy(finding, usage.Config, commands);
        }

        foreach (var cap in broker.Status.CappedLimits)
        {
            var state = $"applies a lower limit than configured: {LimitText.Of(cap)}";
            yield return LimitFinding(Severity.Warning, broker.Id, state);
        }

        foreach (var shortage in broker.Status.MemoryShortages)
            yield return ShortageFinding(broker.Id, shortage);
    }

    private static Finding ShortageFinding(int broker, BrokerStatus.MemoryShortage shortage) =>
        LimitFinding(Severity.Warning, broker, $"is short of memory for {shortage.Use.Describe()}") with
        {
            Effect = EffectOf(shortage.Use),
            Cause = $"The last of {shortage.Count:N0} such shortages was {Phrases.Duration(shortage.AgeMs)} ago.",
            Remedy =
                "Give the broker more memory, or look for a slow disk or a slow peer that holds it. "
                + "This warning ends ten minutes after the last shortage.",
        };

    private static string EffectOf(MemoryUse use) =>
        use switch
        {
            MemoryUse.WaitingFetches =>
                "The broker responds at once and throttles the consumers, so records arrive later.",
            MemoryUse.Connections => "The broker refuses new clients.",
            MemoryUse.UnreadResponses => "The broker disconnects clients, which then retry.",
            _ => $"Some have waited {MemoryShortages.NotableWait.TotalSeconds} s or more.",
        };

    private static Finding LimitFinding(Severity severity, int broker, string state) =>
        new(severity, "broker-limit", $"broker {broker} {state}")
        {
            Subjects = [Subject.Broker(broker)],
            Effect = "At the limit, requests that would create more of this state fail.",
            Remedy = "Give the broker more memory, or change the limit with ottla configs --alter.",
        };

    private static Finding WithRemedy(Finding finding, string config, Commands commands)
    {
        if (StateKind.OfConfig(config) is not { } kind)
            return finding;

        return finding with
        {
            Remedy = $"{HowToUseFewer(kind)} You can also add memory, or raise the limit to NUMBER without a restart.",
            Command = commands.SetBrokerDefault($"{kind.ConfigName}=NUMBER"),
        };
    }

    private static string HowToUseFewer(StateKind kind) =>
        kind.Name switch
        {
            "transactional.ids" => "Make the application reuse its IDs, because they stay until "
                + "transactional.id.expiration.ms has passed. "
                + "In Flink's KafkaSink, set the transaction naming strategy to POOLING (connector 4.0 or later). "
                + "With Flink 1.20, choose a longer checkpoint interval or a lower parallelism for the sink.",
            "producer.ids" => "Make the application reuse its producers. Idle ones are evicted after "
                + $"{LimitSettings.ProducerIdleName}.",
            "groups" or "offsets" => "Reuse group IDs, and delete unused groups with ottla consumer-groups --delete.",
            "members" => "Stop the consumers that you do not need.",
            "share.partitions" => "Delete unused share groups with ottla share-groups --delete.",
            "partitions" => "Delete unused topics with ottla topics --delete.",
            "acls" => "Remove unused ACLs with ottla acls --remove.",
            "schemas" => "Delete unused subjects permanently.",
            "credentials" => "Delete unused users with ottla configs --alter, and expire unused tokens.",
            _ => $"Delete unused {kind.Noun} with ottla configs --alter.",
        };
}
