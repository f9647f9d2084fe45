using Microsoft.Extensions.Logging;

namespace Ottla.Client;

/// <summary>The log messages of producers and consumers.</summary>
internal static partial class ClientLog
{
    [LoggerMessage(EventId = 1, Level = LogLevel.Warning, Message = "{Reason}")]
    public static partial void Waiting(ILogger logger, string reason);

    [LoggerMessage(EventId = 2, Level = LogLevel.Error, Message =
        "An enqueued record for topic {Topic} was not delivered. Further failures are counted until the next flush")]
    public static partial void DeliveryFailed(ILogger logger, Exception error, string topic);

    [LoggerMessage(EventId = 3, Level = LogLevel.Warning, Message = "Cannot abort the transaction; the broker aborts it after its timeout: {Reason}")]
    public static partial void AbortFailed(ILogger logger, string reason);

    [LoggerMessage(EventId = 4, Level = LogLevel.Information, Message = "Group {Group}: partitions {Change}: {Partitions}")]
    public static partial void Rebalanced(ILogger logger, string? group, string change, IEnumerable<KafkaPartition> partitions);

    [LoggerMessage(EventId = 5, Level = LogLevel.Warning, Message =
        "Group {Group}: finished records were not committed and may be delivered again: {Reason}")]
    public static partial void CommitFailed(ILogger logger, string? group, string reason);
}
