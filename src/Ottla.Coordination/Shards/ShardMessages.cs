using Microsoft.Extensions.Logging;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Coordination.Shards;

/// <summary>What the hosts of shards tell in the log.</summary>
internal static partial class ShardMessages
{
    [LoggerMessage(4001, LogLevel.Information, "{Topic}-{Partition}: loaded {What} from {Records} records in {TookMs} ms.")]
    public static partial void Loaded(ILogger logger, string topic, int partition, string what, long records, long tookMs);

    [LoggerMessage(4002, LogLevel.Error,
        "{Topic}-{Partition} can't be replayed: {Reason}. Its {Keys} are not served by this node until it is elected again or restarted; "
        + "nothing was changed.")]
    public static partial void LoadFailed(ILogger logger, string topic, int partition, string keys, string reason);

    [LoggerMessage(4003, LogLevel.Warning,
        "{Topic}-{Partition} refused {Records} records ({Error}); its {Keys} stay as they were and their clients are told to try again.")]
    public static partial void AppendRefused(ILogger logger, string topic, int partition, string keys, int records, ErrorCode error);

    [LoggerMessage(4006, LogLevel.Warning,
        "{Topic}-{Partition} can't be read for the moment: {Reason}. It is tried again each second; until then clients of its {Keys} are told to wait.")]
    public static partial void LoadPaused(ILogger logger, string topic, int partition, string keys, string reason);

    [LoggerMessage(4005, LogLevel.Warning,
        "{Topic}-{Partition}: whether records in the log are committed can't be known any more ({Error}). The requests behind them are told "
        + "NOT_COORDINATOR, and its {Keys} are loaded anew.")]
    public static partial void NotCommitted(ILogger logger, string topic, int partition, string keys, ErrorCode error);
}
