using Microsoft.Extensions.Logging;

namespace Ottla.Client;

/// <summary>The log messages of producers and consumers.</summary>
internal static partial class ClientLog
{
    [LoggerMessage(EventId = 1, Level = LogLevel.Warning, Message = "{Reason}")]
    public static partial void Waiting(ILogger logger, string reason);

    [LoggerMessage(
        EventId = 2,
        Level = LogLevel.Error,
        Message = "An enqueued record for topic {Topic} was not delivered. Further failures are counted until the next flush"
    )]
    public static partial void DeliveryFailed(ILogger logger, Exception error, string topic);

    [LoggerMessage(
        EventId = 3,
        Level = LogLevel.Warning,
        Message = "Cannot abort the transaction; the broker aborts it after its timeout: {Reason}"
    )]
    public static partial void AbortFailed(ILogger logger, string reason);

    [LoggerMessage(
        EventId = 4,
        Level = LogLevel.Information,
        Message = "Group {Group}: partitions {Change}: {Partitions}"
    )]
    public static partial void Rebalanced(
        ILogger logger,
        string? group,
        string change,
        IEnumerable<KafkaPartition> partitions
    );

    [LoggerMessage(
        EventId = 5,
        Level = LogLevel.Warning,
        Message = "Group {Group}: finished records were not committed and may be delivered again: {Reason}"
    )]
    public static partial void CommitFailed(ILogger logger, string? group, string reason);

    [LoggerMessage(
        EventId = 6,
        Level = LogLevel.Warning,
        Message = "Group {Group}: the locks of records in {Partition} were not renewed ({Reason}), so they may be delivered again. "
            + "If the group does not allow renewals, raise its config share.record.lock.duration.ms"
    )]
    public static partial void RenewalFailed(ILogger logger, string group, KafkaPartition partition, string reason);

    [LoggerMessage(EventId = 7, Level = LogLevel.Warning, Message = "{Problem}", EventName = "IneffectiveSetting")]
    public static partial void IgnoredSetting(ILogger logger, string problem);

    [LoggerMessage(
        EventId = 8,
        Level = LogLevel.Warning,
        Message = "The transaction was committed, although CommitAsync was cancelled or timed out before the broker responded"
    )]
    public static partial void CommittedLate(ILogger logger);

    [LoggerMessage(
        EventId = 9,
        Level = LogLevel.Warning,
        Message = "The commit was sent, and it is unknown whether the transaction was committed: {Reason}"
    )]
    public static partial void CommitUnknown(ILogger logger, string reason);

    [LoggerMessage(
        EventId = 10,
        Level = LogLevel.Warning,
        Message = "Group {Group}: the consumer has lost its membership, for example after a session timeout or after MaxPollInterval. "
            + "Its uncommitted records are delivered again"
    )]
    public static partial void MembershipLost(ILogger logger, string? group);

    [LoggerMessage(
        EventId = 11,
        Level = LogLevel.Warning,
        Message = "Group {Group}: cannot prepare the deserializer for {Partition}@{Offset}; keeping the record and retrying in {Delay}"
    )]
    public static partial void PreparationFailed(
        ILogger logger,
        Exception error,
        string group,
        KafkaPartition partition,
        long offset,
        TimeSpan delay
    );
}
