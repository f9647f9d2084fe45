using Microsoft.Extensions.Logging;
using Ottla.Protocol.Primitives;

namespace Ottla.Tiering;

internal static partial class TieringMessages
{
    [LoggerMessage(EventId = 2200, Level = LogLevel.Information, Message = "{Partition}: copied offsets {First} to {Last} ({Bytes} bytes) to remote storage")]
    public static partial void Copied(ILogger logger, TopicPartition partition, long first, long last, int bytes);

    [LoggerMessage(EventId = 2201, Level = LogLevel.Information, Message = "{Partition}: deleted {Count} segments from remote storage")]
    public static partial void Deleted(ILogger logger, TopicPartition partition, int count);

    [LoggerMessage(EventId = 2202, Level = LogLevel.Warning, Message = "{Subject}: {Action} failed: {Why}. {Consequence} ({Suppressed} similar messages suppressed)")]
    public static partial void Failed(ILogger logger, string subject, string action, string why, string consequence, int suppressed);

    [LoggerMessage(EventId = 2203, Level = LogLevel.Information, Message =
        "{Partition}: the log start offset moves from {Old} to {New}, because neither this broker nor remote storage has the records before it")]
    public static partial void StartCorrected(ILogger logger, TopicPartition partition, long old, long @new);

    [LoggerMessage(EventId = 2204, Level = LogLevel.Warning, Message = "Cannot write {Path}: {Why}. Nothing is lost; the next start reads more of __remote_log_metadata")]
    public static partial void SnapshotNotSaved(ILogger logger, string path, string why);

    [LoggerMessage(EventId = 2206, Level = LogLevel.Warning, Message =
        "The directory for tiered storage, {Path} (rsm.config.storage.root), does not exist. Segments stay on the local disk until it does")]
    public static partial void RootMissing(ILogger logger, string path);

    [LoggerMessage(EventId = 2205, Level = LogLevel.Warning, Message = "__remote_log_metadata-{Partition}: ignored the invalid record at offset {Offset}: {Why}")]
    public static partial void MetadataRecordIgnored(ILogger logger, int partition, long offset, string why);
}
