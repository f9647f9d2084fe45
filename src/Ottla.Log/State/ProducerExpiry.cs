using Ottla.Log.Producers;

namespace Ottla.Log.State;

/// <summary>Decides which producers have expired at one moment.</summary>
/// <remarks>
/// Kafka expires a producer by its record timestamps alone. It can therefore drop an active producer that writes old
/// timestamps, and then append that producer's retries as duplicates. Here, the producer's last append must also be old
/// by the broker's monotonic clock.
/// </remarks>
internal readonly struct ProducerExpiry(LogState log)
{
    /// <summary>The latest record timestamp with which a producer counts as expired.</summary>
    private readonly long _timestampMax = log.Context.NowMs - log.Settings.ProducerIdExpirationMs;

    /// <summary>The latest append time, on the monotonic clock, with which a producer counts as expired.</summary>
    private readonly long _appendedMsMax =
        log.Context.ElapsedMs - Math.Min(log.Settings.ProducerIdExpirationMs, log.Context.ProducerIdleMs);

    public bool IsExpired(ProducerEntry entry) =>
        !entry.HasOpenTransaction && entry.LastTimestamp <= _timestampMax && entry.AppendedMs <= _appendedMsMax;
}
