namespace Ottla.Diagnosis.Findings;

/// <summary>The rules whose warnings can be silenced, with the harm that their findings usually have.</summary>
internal static class RuleCatalog
{
    public static bool CanBeSilenced(string rule) => HarmOfWarning(rule) is not null;

    public static Harm UsualHarmOf(Severity severity, string rule) =>
        severity switch
        {
            Severity.Ok => Harm.None,
            Severity.Warning => HarmOfWarning(rule) ?? Harm.Risk,
            _ => HarmOfFailure(rule),
        };

    private static Harm HarmOfFailure(string rule) =>
        rule switch
        {
            "voter-stalled" or "reassignment" or "broker-demoted" or "dead-letters" or "not-checked" => Harm.Risk,
            "disk-slow" or "internal-topic-missing" or "mirror" => Harm.Stall,
            _ => Harm.Loss,
        };

    private static Harm? HarmOfWarning(string rule) =>
        rule switch
        {
            "group-overtaken" or "retention-old-timestamp" or "share-deliveries-failing" or "transaction-timeouts" =>
                Harm.Loss,
            "client-connection-refused"
            or "client-denied"
            or "client-error"
            or "client-invalid-request"
            or "client-login"
            or "client-throttled"
            or "group-abandoned"
            or "group-beyond-end"
            or "group-lag"
            or "group-rebalance-loop"
            or "group-rebalancing"
            or "group-restart-loop"
            or "group-slow"
            or "group-stuck"
            or "group-topic-missing"
            or "group-unassigned"
            or "topic-name-typo"
            or "transaction-open" => Harm.Stall,
            "advertised-loopback"
            or "broker-limit"
            or "broker-restart-wait"
            or "certificate-expiry"
            or "client-connection-leak"
            or "client-more"
            or "client-new-producers"
            or "clock-skew"
            or "compaction-failed"
            or "config-not-applied"
            or "damage-history"
            or "disk-nearly-full"
            or "group-no-commits"
            or "group-offsets-expired"
            or "internal-topic-redundancy"
            or "keys-in-several-partitions"
            or "min-isr-overridden"
            or "min-isr-without-margin"
            or "mirror"
            or "retention-future-timestamp"
            or "single-replica"
            or "tombstones-kept" => Harm.Risk,
            "broker-idle"
            or "client-new-connections"
            or "compaction-waits"
            or "group-idle-members"
            or "group-mixed-subscriptions"
            or "partition-hot"
            or "retention-ignored"
            or "retention-large-segments"
            or "retention-long-segments"
            or "retention-rare-checks"
            or "topic-policy" => Harm.Advice,
            _ => null,
        };
}
