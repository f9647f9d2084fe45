using Ottla.Protocol.Batches;

namespace Ottla.Client.Producing;

/// <summary>A record to send. Key, value and headers are read until the delivery is there; do not change them meanwhile.</summary>
/// <remarks>
/// A null array is sent as null and an empty array as empty. C# converts a null array to <see cref="ReadOnlyMemory{T}.Empty"/>, so that
/// value is sent as null too: use <see cref="Array.Empty{T}"/> for an empty key or value.
/// </remarks>
public sealed record ProducerRecord(string Topic)
{
    /// <summary>The partition; null lets the key decide, or chance where there is no key.</summary>
    public int? Partition { get; init; }

    /// <summary>Records of one key go to one partition; null is none.</summary>
    public ReadOnlyMemory<byte>? Key { get; init => field = NullIfDefault(value); }

    /// <summary>Null is a tombstone: compaction removes the key.</summary>
    public ReadOnlyMemory<byte>? Value { get; init => field = NullIfDefault(value); }

    /// <summary>In their order; a key may come several times.</summary>
    public RecordHeader[] Headers { get; init => field = value ?? []; } = [];

    /// <summary>In ms since 1970; null is now.</summary>
    public long? TimestampMs { get; init; }

    /// <summary>Bytes in a batch before compression, never less than it really takes: lengths and deltas are counted with their longest
    /// form.</summary>
    internal int SizeBytes
    {
        get
        {
            const int Fixed = 5 + 1 + 10 + 5 + 5 + 5 + 5;
            var size = Fixed + (Key?.Length ?? 0) + (Value?.Length ?? 0);
            foreach (var header in Headers) size += 10 + (header.Key.Length * 3) + (header.Value?.Length ?? 0);
            return size;
        }
    }

    /// <exception cref="ArgumentException">The record has no topic, or a header has no key.</exception>
    internal void Validate()
    {
        if (Topic is null) throw new ArgumentException("The topic of a record must not be null.");
        foreach (var header in Headers)
        {
            if (header.Key is null) throw new ArgumentException($"A record for topic {Topic} has a header whose key is null.");
        }
    }

    private static ReadOnlyMemory<byte>? NullIfDefault(ReadOnlyMemory<byte>? bytes) => bytes?.Equals(default) == false ? bytes : default;
}

/// <summary>Where a record ended up.</summary>
/// <param name="Offset">-1 where the broker does not say: with acks=0, or for a retry of what it had already.</param>
/// <param name="TimestampMs">The record's own, or the broker's where the topic takes LogAppendTime.</param>
public readonly record struct Delivery(string Topic, int Partition, Ottla.Protocol.Primitives.Offset Offset, long TimestampMs);
