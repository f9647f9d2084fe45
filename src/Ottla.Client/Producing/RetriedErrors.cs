using Ottla.Protocol.Primitives;
using Ottla.Runtime;

namespace Ottla.Client.Producing;

/// <summary>
/// Reports the errors that a producer keeps retrying, and remembers them so that a timeout can name its cause.
/// </summary>
/// <remarks>Thread-safe. It holds at most one entry for each partition and one for each error code.</remarks>
internal sealed class RetriedErrors(Action<string>? warn, TimeProvider time)
{
    /// <summary>Retries that end sooner, as after a leader change, are routine and get no warning.</summary>
    private static readonly TimeSpan _warningDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _warningInterval = TimeSpan.FromMinutes(1);

    private readonly SharedTable<TopicPartition, Failure> _lastFailures = new();

    /// <summary>The timestamp of the last warning about each error code. It is its own lock.</summary>
    private readonly Dictionary<ErrorCode, long> _warnedAt = [];

    public void Record(ProducerBatch batch, BrokerException error)
    {
        var text = error.Message == error.ErrorName ? error.Message : $"{error.ErrorName}: {error.Message}";
        _lastFailures[batch.Partition] = new(text, time.GetTimestamp());
        if (warn is null)
            return;
        var isRoutineRetry = time.GetElapsedTime(batch.CreatedAt) < _warningDelay;
        if (isRoutineRetry || !TryClaimWarning(error.Code))
            return;
        try
        {
            warn($"Retrying records for {batch.Partition} after {text}");
        }
#pragma warning disable CA1031 // The application's callback may throw anything.
        catch (Exception)
#pragma warning restore CA1031
        {
            // The batch must still be retried, or its sender would wait forever.
        }
    }

    /// <summary>Forgets a partition's error after a successful write.</summary>
    public void Clear(TopicPartition partition) => _lastFailures.TryRemove(partition, out _);

    /// <summary>
    /// Returns the partition's last error since the batch was created, or null. The error may belong to an earlier
    /// batch that this one was queued behind.
    /// </summary>
    public string? LastErrorOf(ProducerBatch batch) =>
        _lastFailures.TryGetValue(batch.Partition, out var last) && last.Timestamp >= batch.CreatedAt
            ? last.Text
            : null;

    /// <summary>Returns true, and records the time, unless this error was reported in the last minute.</summary>
    private bool TryClaimWarning(ErrorCode code)
    {
        lock (_warnedAt)
        {
            if (_warnedAt.TryGetValue(code, out var last) && time.GetElapsedTime(last) < _warningInterval)
                return false;
            _warnedAt[code] = time.GetTimestamp();
            return true;
        }
    }

    private sealed record Failure(string Text, long Timestamp);
}
