using Microsoft.Extensions.Logging;

namespace Ottla.Extensions.Hosting;

/// <summary>The log messages of hosted consumers.</summary>
internal static partial class HostingLog
{
    [LoggerMessage(
        EventId = 1,
        Level = LogLevel.Warning,
        Message = "Group {Group}: attempt {Attempt} of {MaxAttempts} at {Record} failed; retrying in {Delay}"
    )]
    public static partial void LogRetry(
        ILogger logger,
        Exception error,
        string group,
        string record,
        int attempt,
        int maxAttempts,
        TimeSpan delay
    );

    [LoggerMessage(
        EventId = 2,
        Level = LogLevel.Error,
        Message = "Group {Group}: {Record} could not be processed and was written to {DeadLetterTopic}"
    )]
    public static partial void LogDeadLetter(
        ILogger logger,
        Exception error,
        string group,
        string record,
        string deadLetterTopic
    );

    [LoggerMessage(
        EventId = 3,
        Level = LogLevel.Warning,
        Message = "Group {Group}: cannot write {Record} to {DeadLetterTopic}; retrying: {Reason}"
    )]
    public static partial void LogDeadLetterFailed(
        ILogger logger,
        string group,
        string record,
        string deadLetterTopic,
        string reason
    );

    [LoggerMessage(
        EventId = 4,
        Level = LogLevel.Warning,
        Message = "Group {Group}: {Record} failed and was written to {RetryTopic}"
    )]
    public static partial void LogRetryTopic(
        ILogger logger,
        Exception error,
        string group,
        string record,
        string retryTopic
    );

    [LoggerMessage(
        EventId = 5,
        Level = LogLevel.Error,
        Message = "Group {Group}: delivery {Delivery} of {Record} failed; it is {Outcome}"
    )]
    public static partial void LogJobFailed(
        ILogger logger,
        Exception error,
        string group,
        int? delivery,
        string record,
        string outcome
    );

    [LoggerMessage(
        EventId = 6,
        Level = LogLevel.Warning,
        Message = "Group {Group}: AutoCommit = false and enable.auto.commit=false have no effect on a hosted consumer, which commits a record "
            + "after its handler has succeeded. Remove the setting, or use IKafkaClient.CreateConsumer to commit manually"
    )]
    public static partial void LogAutoCommitIgnored(ILogger logger, string group);

    [LoggerMessage(
        EventId = 8,
        Level = LogLevel.Warning,
        Message = "Group {Group}: the host starts before the queue worker is ready: {Reason}. A new queue skips the jobs that are sent before its "
            + "first fetch, unless the group's config share.auto.offset.reset is earliest"
    )]
    public static partial void LogJobsMayBeSkipped(ILogger logger, string group, string reason);

    [LoggerMessage(
        EventId = 9,
        Level = LogLevel.Warning,
        Message = "Group {Group}: {Record} is too large for {Topic}, so {Outcome}. Raise the topic's max.message.bytes"
    )]
    public static partial void LogTooLarge(ILogger logger, string group, string record, string topic, string outcome);

    [LoggerMessage(
        EventId = 10,
        Level = LogLevel.Warning,
        Message = "Group {Group}: {Record} waits for an unavailable dependency; retrying in {Delay}"
    )]
    public static partial void LogOutage(ILogger logger, Exception error, string group, string record, TimeSpan delay);

    [LoggerMessage(
        EventId = 11,
        Level = LogLevel.Warning,
        Message = "Group {Group}: the worker stops during the last delivery of {Record}, so it has written a copy to {Topic}"
    )]
    public static partial void LogJobSaved(ILogger logger, string group, string record, string topic);

    [LoggerMessage(
        EventId = 12,
        Level = LogLevel.Error,
        Message = "Group {Group}: the broker may drop {Record} because the worker stops during its last delivery, and cannot write a copy "
            + "to {Topic}: {Reason} Send the job again, and give the group a dead-letter topic"
    )]
    public static partial void LogJobNotSaved(ILogger logger, string group, string record, string topic, string reason);
}
