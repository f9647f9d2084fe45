using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Snapshots;
using Ottla.Protocol.Extensions;
using static Ottla.Diagnosis.Findings.Phrases;
using static Ottla.Runtime.Text.Amounts;

namespace Ottla.Diagnosis.Rules;

/// <summary>
/// The checks of `ottla doctor` that explain why a topic's retention or compaction does not do what its configs
/// suggest. Each check returns a finding or null, and a topic gets only the first finding.
/// </summary>
/// <remarks>A config or timestamp that could not be read is null, so every comparison with it is false.</remarks>
/// <param name="log">
/// The oldest and newest timestamp of the topic's largest partition, and the key count of its first records.
/// </param>
internal sealed class CleanupRules(ClusterSnapshot cluster, LogSample log)
{
    private const string CheckIntervalConfig = "log.retention.check.interval.ms";
    private const string DiskEffect =
        "The topic takes more disk space than its configs suggest, and consumers can still read the old records.";

    /// <summary>The smallest <c>segment.bytes</c> that Kafka allows.</summary>
    private const long SegmentBytesMin = 1 << 20;
    private const long DefaultCheckIntervalMs = 5 * 60_000;
    private const long DayMs = 24 * 60 * 60_000;

    /// <summary>A consumer reads a smaller log in a moment, however many duplicates it has.</summary>
    private const long UncompactedBytesMin = 16 << 20;

    /// <summary>Allows for clocks that differ, and for the log cleaner's backoff of 15 s.</summary>
    private const long GraceMs = 30_000;

    private readonly ConfigValues _configs = cluster.ConfigsOf(log.Partition.Topic);

    private string Topic => log.Partition.Topic;

    private long PartitionBytes => cluster.SizeOf(log.Partition);

    private long OldestAgeMs => (cluster.NowMs - log.OldestTimestampMs) ?? 0;

    /// <summary>
    /// Whether the user has named this topic with <c>--topic</c>. Minor findings are reported only then.
    /// </summary>
    private bool IsTopicRequestedByUser => cluster.Options.Topic == Topic;

    /// <summary>Null if there is no such limit.</summary>
    private long? RetentionMs => ReadRetentionLimit("retention.ms");

    /// <summary>Null if there is no such limit.</summary>
    private long? RetentionBytes => ReadRetentionLimit("retention.bytes");

    /// <summary>
    /// Whether the oldest record is more than twice as old as the limit, plus a grace period. Retention deletes whole
    /// segments, so a smaller excess is normal.
    /// </summary>
    private bool ExceedsRetentionMs => (OldestAgeMs - GraceMs) / 2 > RetentionMs;

    /// <summary>Whether the partition is larger than twice the limit plus one segment of the smallest size.</summary>
    private bool ExceedsRetentionBytes => (PartitionBytes - SegmentBytesMin) / 2 > RetentionBytes;

    public static IEnumerable<Finding> FindAll(ClusterSnapshot cluster)
    {
        var uncleanable = cluster
            .Brokers.Values.SelectMany(broker =>
                (broker.Activity?.UncleanableLogs ?? []).Select(failed => UncleanableLogFinding(broker.Id, failed))
            )
            .ToList();

        // A failure of the log cleaner already explains a topic, so the other checks skip that topic.
        var samples = cluster.LogSamples.Values.Where(sample =>
            !uncleanable.Exists(finding => finding.Concerns(Subject.Topic(sample.Partition.Topic)))
        );
        var largestFirst = samples.OrderByDescending(sample => cluster.SizeOf(sample.Partition));
        return uncleanable.Concat(
            largestFirst.Select(sample => new CleanupRules(cluster, sample).Find()).OfType<Finding>()
        );
    }

    private static Finding UncleanableLogFinding(int broker, UncleanableLog failed) =>
        new(
            Severity.Warning,
            "compaction-failed",
            $"broker {broker} has stopped compacting {failed.Topic}-{failed.Partition}"
        )
        {
            Subjects = [Subject.Topic(failed.Topic), Subject.Broker(broker)],
            Effect = DiskEffect,
            CauseKey = failed.Reason,
            Cause = $"The log cleaner failed: {failed.Reason.TrimEnd('.')}.",
            Remedy =
                "Repair damage with ottla scrub. If it finds none, a producer has stored a batch that cannot be "
                + "read: see docs/durability.md#resuming-a-compaction. "
                + "After removing any other cause, restart the broker.",
        };

    private long? ReadRetentionLimit(string config)
    {
        var value = _configs.Number(config);
        return value >= 0 ? value : null;
    }

    private Finding? Find()
    {
        if (_configs.IsEmpty)
            return null;

        var finding = CheckRetention() ?? CheckCompaction();
        return finding is null ? null : finding with { CauseKey = finding.Cause };
    }

    private Finding? CheckRetention()
    {
        if (!_configs.HasCleanupPolicy("delete"))
            return CheckIgnoredRetention();

        return CheckTimestampInSeconds()
            ?? CheckFutureTimestamp()
            ?? CheckSegmentBytes()
            ?? CheckSegmentMs()
            ?? CheckRetentionInterval();
    }

    private Finding RetentionExceededFinding(string rule)
    {
        var excess = ExceedsRetentionBytes
            ? $"holds {Size(PartitionBytes)} despite {_configs.NameAndValue("retention.bytes")}"
            : $"holds records that are {Duration(OldestAgeMs)} old despite {_configs.NameAndValue("retention.ms")}";
        return new Finding(Severity.Warning, rule, $"{log.Partition} {excess}")
        {
            Subjects = [Subject.Topic(Topic)],
            Effect = DiskEffect,
        };
    }

    private Finding? CheckTimestampInSeconds()
    {
        // As seconds, these are the years 2017 to 2096. As milliseconds, they are in early 1970.
        var looksLikeSeconds = log.NewestTimestampMs is > 1_500_000_000 and < 4_000_000_000;
        if (RetentionMs is null || !looksLikeSeconds)
            return null;

        return new Finding(
            Severity.Warning,
            "retention-old-timestamp",
            $"the records of {log.Partition} have timestamps in 1970"
        )
        {
            Subjects = [Subject.Topic(Topic)],
            Effect =
                "Lookups by time miss them. A broker of Apache Kafka would delete them at its next retention check.",
            Cause =
                $"The newest timestamp is {log.NewestTimestampMs}, which looks like seconds instead of milliseconds.",
            Remedy = "Let the producer send milliseconds, or let the broker set the timestamps.",
            Command = cluster.Commands.SetTopicConfigs(Topic, "message.timestamp.type=LogAppendTime"),
        };
    }

    private Finding? CheckFutureTimestamp()
    {
        if (RetentionMs is not { } retentionMs)
            return null;

        // A future timestamp postpones deletion. A delay that is short compared with the retention is tolerated.
        var aheadMs = (log.NewestTimestampMs - cluster.NowMs) ?? 0;
        var toleratedMs = Math.Clamp(retentionMs, DefaultCheckIntervalMs, DayMs);
        if (aheadMs <= toleratedMs)
            return null;

        return new Finding(
            Severity.Warning,
            "retention-future-timestamp",
            $"{log.Partition} has a record whose timestamp is {Duration(aheadMs)} in the future"
        )
        {
            Subjects = [Subject.Topic(Topic)],
            Effect =
                $"Until then, {_configs.NameAndValue("retention.ms")} deletes neither its segment nor any later one.",
            Cause =
                "A producer may have a wrong clock, use another unit than milliseconds, or set such times on purpose.",
            Remedy =
                "Correct the producer, or set message.timestamp.type=LogAppendTime. "
                + "Only if no consumer needs them, delete the records up to the end of that segment "
                + "with ottla delete-records. They cannot be restored.",
        };
    }

    private Finding? CheckSegmentBytes()
    {
        // With segments of a quarter of the limit, the partition exceeds the limit by about a quarter at most.
        var suggestedSegmentBytes = Math.Max(SegmentBytesMin, (RetentionBytes ?? 0) / 4);
        var isExcessWithinOneSegment = PartitionBytes - RetentionBytes <= _configs.Number("segment.bytes");
        if (!ExceedsRetentionBytes || !isExcessWithinOneSegment)
            return null;

        return RetentionExceededFinding("retention-large-segments") with
        {
            Cause =
                "Retention deletes only whole segments, "
                + $"and the active segment grows up to {_configs.NameAndValue("segment.bytes")}.",
            Remedy =
                $"Use smaller segments. The large one is deleted once {Size(RetentionBytes!.Value)} of "
                + "newer records follow it.",
            Command = cluster.Commands.SetTopicConfigs(Topic, $"segment.bytes={suggestedSegmentBytes}"),
        };
    }

    private Finding? CheckSegmentMs()
    {
        // If the newest record has expired too, the next retention check deletes everything.
        var hasUnexpiredRecord = cluster.NowMs - log.NewestTimestampMs <= RetentionMs;
        var hasLongSegments = _configs.Number("segment.ms") > RetentionMs;
        if (!ExceedsRetentionMs || !hasUnexpiredRecord || !hasLongSegments)
            return null;

        // Rule out that the old records are in a closed segment that only awaits the next retention check.
        var hasSurvivedRetentionCheck = OldestAgeMs - RetentionMs > cluster.BrokerConfigs.Number(CheckIntervalConfig);
        var fitsInOneSegment = PartitionBytes < _configs.Number("segment.bytes");
        if (!hasSurvivedRetentionCheck && !fitsInOneSegment)
            return null;

        return RetentionExceededFinding("retention-long-segments") with
        {
            Cause =
                "A segment is deleted only when its newest record has expired, "
                + $"and the active segment takes new records for {_configs.NameAndValue("segment.ms")}.",
            Remedy = "Close segments sooner. Retention then deletes the expired records.",
            Command = cluster.Commands.SetTopicConfigs(Topic, $"segment.ms={Math.Max(1_000, RetentionMs!.Value / 2)}"),
        };
    }

    private Finding? CheckRetentionInterval()
    {
        // The default interval ends soon enough that it is only mentioned to a user who asks about the topic.
        var intervalMs = cluster.BrokerConfigs.Number(CheckIntervalConfig) ?? 0;
        var isWorthMentioning = intervalMs > DefaultCheckIntervalMs || (IsTopicRequestedByUser && intervalMs > GraceMs);
        if (!(ExceedsRetentionMs || ExceedsRetentionBytes) || !isWorthMentioning)
            return null;

        return RetentionExceededFinding("retention-rare-checks") with
        {
            Cause = $"The brokers apply retention only every {Duration(intervalMs)} ({CheckIntervalConfig}).",
            Remedy = "Wait for the next check, or lower that interval in the brokers' properties and restart them.",
        };
    }

    /// <summary>Reports a retention limit that was set on a topic whose cleanup policy lacks <c>delete</c>.</summary>
    private Finding? CheckIgnoredRetention()
    {
        var exceedsExplicitLimit =
            (ExceedsRetentionMs && _configs.IsSetOnTopic("retention.ms"))
            || (ExceedsRetentionBytes && _configs.IsSetOnTopic("retention.bytes"));
        if (!exceedsExplicitLimit)
            return null;

        return RetentionExceededFinding("retention-ignored") with
        {
            Cause = $"Retention has no effect with {_configs.NameAndValue("cleanup.policy")}.",
            Remedy = "Remove that config. If old keys should disappear entirely, add delete to cleanup.policy instead.",
            Command = cluster.Commands.Of(
                "configs",
                "--alter",
                "--topic",
                Topic,
                "--delete-config",
                ExceedsRetentionBytes ? "retention.bytes" : "retention.ms"
            ),
        };
    }

    /// <summary>Duplicate keys at the very start of a log show that the cleaner has never compacted it.</summary>
    private Finding? CheckCompaction()
    {
        if (!HasEnoughDuplicatesToReport() || OldestAgeMs < GraceMs)
            return null;

        var finding = new Finding(
            Severity.Warning,
            "compaction-waits",
            $"{log.Partition} has not been compacted: its first {log.SampledRecords:N0} records have only "
                + $"{Count(log.SampledKeys, "key")}"
        )
        {
            Subjects = [Subject.Topic(Topic)],
            Effect = DiskEffect,
        };
        return AddCompactionCause(finding);
    }

    /// <summary>
    /// Adds the reason why the log has not been compacted. Returns null if there is none that the user needs to act on.
    /// </summary>
    private Finding? AddCompactionCause(Finding finding)
    {
        var leaderConfigs = cluster.LeaderOf(log.Partition)?.Configs ?? ConfigValues.Empty;
        if (leaderConfigs.Text("log.cleaner.enable") == "false" || leaderConfigs.Number("log.cleaner.threads") == 0)
            return finding with
            {
                Cause = "The log cleaner is disabled.",
                Remedy =
                    "Set log.cleaner.enable=true and at least one of log.cleaner.threads, and restart the brokers.",
            };
        if (OldestAgeMs < _configs.Number("min.compaction.lag.ms"))
            return finding with
            {
                Cause = $"The records are younger than {_configs.NameAndValue("min.compaction.lag.ms")}.",
                Remedy = "Wait, or lower that config.",
            };

        var hasShortMaxLag = _configs.Number("max.compaction.lag.ms") <= DayMs;
        if (hasShortMaxLag && IsTopicRequestedByUser)
            return finding with
            {
                Cause = $"Compaction may wait for {_configs.NameAndValue("max.compaction.lag.ms")}.",
                Remedy = "Wait, or lower that config.",
            };

        // The cleaner gets to the log by itself when the short maximum lag expires, or if the log has a closed segment.
        var spanMs = log.NewestTimestampMs - log.OldestTimestampMs;
        var hasOnlyActiveSegment =
            PartitionBytes < _configs.Number("segment.bytes") && spanMs < _configs.Number("segment.ms");
        if (hasShortMaxLag || !hasOnlyActiveSegment)
            return null;

        return finding with
        {
            Cause =
                "The active segment is never compacted. "
                + $"It is closed only by a write beyond {_configs.NameAndValue("segment.bytes")} or "
                + $"{_configs.NameAndValue("segment.ms")}.",
            Remedy = "Limit how long a record may stay uncompacted, here to an hour.",
            Command = cluster.Commands.SetTopicConfigs(Topic, "max.compaction.lag.ms=3600000"),
        };
    }

    /// <summary>
    /// Every young compacted log has some duplicate keys. Any duplicate is reported if the user asked about the topic.
    /// Otherwise it takes 2 records per key if the topic's compaction was tuned, and 20 if it was not.
    /// </summary>
    private bool HasEnoughDuplicatesToReport()
    {
        if (!_configs.HasCleanupPolicy("compact") || log.SampledRecords == log.SampledKeys)
            return false;
        if (IsTopicRequestedByUser)
            return true;
        if (_configs.IsSetOnTopic("min.cleanable.dirty.ratio") || _configs.IsSetOnTopic("segment.ms"))
            return log.SampledRecords >= 2 * log.SampledKeys;

        // Kafka Streams and Connect manage these topics, and rewrite a few keys all the time.
        var isFrameworkTopic =
            Topic.StartsWith('_')
            || Topic.EndsWith("-changelog", StringComparison.Ordinal)
            || Topic.Contains("connect", StringComparison.Ordinal);
        return !isFrameworkTopic && PartitionBytes >= UncompactedBytesMin && log.SampledRecords >= 20 * log.SampledKeys;
    }
}
