using System.Buffers.Binary;

namespace Ottla.Log.State;

/// <summary>
/// Prevents duplicates after a replica has evicted producer state to save memory. The log would not recognize a retry
/// from an evicted producer, so until all such retries have timed out, it refuses every unknown producer whose ID is at
/// most `HighestId`. This is unrelated to Kafka's fencing by producer epoch.
/// </summary>
/// <remarks>A file in the partition's directory holds the ID. After a restart, the time starts again.</remarks>
/// <param name="HighestId">The highest ID that was evicted before it was known to be idle.</param>
/// <param name="UntilMs">When the last retry of such a producer has timed out, by the monotonic clock.</param>
internal sealed record ProducerFence(long HighestId, long UntilMs)
{
    public const string FileName = "ottla-producer-fence";

    /// <summary>
    /// Stores a fence durably. Call it before writing a producer snapshot without the evicted producers, or a crash
    /// could lose both the producers and the fence.
    /// </summary>
    public static ProducerFence Store(LogState log, long highestId)
    {
        Span<byte> bytes = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(bytes, highestId);
        log.Context.Files.Replace(log.Folder.PathOf(FileName), bytes);
        return StartingNow(log, highestId);
    }

    /// <summary>A truncated file fences all unknown producers.</summary>
    public static ProducerFence Load(LogState log)
    {
        var bytes = log.Context.Files.ReadAll(log.Folder.PathOf(FileName), sizeof(long));
        return StartingNow(
            log,
            BinaryPrimitives.TryReadInt64BigEndian(bytes, out var highestId) ? highestId : long.MaxValue
        );
    }

    private static ProducerFence StartingNow(LogState log, long highestId) =>
        new(highestId, log.Context.ElapsedMs + log.Context.ProducerIdleMs);
}
