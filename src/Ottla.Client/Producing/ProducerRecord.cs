using Ottla.Protocol.Batches;

namespace Ottla.Client.Producing;

/// <summary>A record to send. Do not change its key, value or headers until it is delivered.</summary>
/// <remarks>
/// A null array is sent as null and an empty array as empty. C# converts a null array to
/// <see cref="ReadOnlyMemory{T}.Empty"/>, so that value is sent as null too: use <see cref="Array.Empty{T}"/> for an
/// empty key or value.
/// </remarks>
public sealed record ProducerRecord(string Topic)
{
    /// <summary>The partition. Null leaves the choice to the partitioner.</summary>
    public int? Partition { get; init; }

    /// <summary>The key, or null. Records with the same key go to the same partition.</summary>
    public ReadOnlyMemory<byte>? Key
    {
        get;
        init => field = NullIfDefault(value);
    }

    /// <summary>The value, or null for a tombstone.</summary>
    public ReadOnlyMemory<byte>? Value
    {
        get;
        init => field = NullIfDefault(value);
    }

    /// <summary>The headers in their order. A key may occur several times.</summary>
    public RecordHeader[] Headers
    {
        get;
        init => field = value ?? [];
    } = [];

    /// <summary>The timestamp in milliseconds since 1970. Null uses the current time.</summary>
    public long? TimestampMs { get; init; }

    /// <summary>The number of the typed producer's first flush that reports a failure of this record.</summary>
    internal long FlushNumber { get; init; }

    /// <summary>Identifies the caller that has enqueued this record with the typed producer.</summary>
    internal object? Caller { get; init; }

    /// <summary>
    /// An upper bound of the record's uncompressed size in a batch. Lengths and deltas count with their longest
    /// encoding.
    /// </summary>
    internal int SizeBytes
    {
        get
        {
            // Length, attributes, timestamp delta, offset delta, key length, value length and header count.
            const int MaxOverheadBytes = 5 + 1 + 10 + 5 + 5 + 5 + 5;
            var size = MaxOverheadBytes + (Key?.Length ?? 0) + (Value?.Length ?? 0);
            // A header has two lengths of up to 5 bytes, and each character of its key takes up to 3 bytes in UTF-8.
            foreach (var header in Headers)
                size += 10 + (header.Key.Length * 3) + (header.Value?.Length ?? 0);
            return size;
        }
    }

    /// <exception cref="ArgumentException">The record has no topic, or a header has no key.</exception>
    internal void Validate()
    {
        if (Topic is null)
            throw new ArgumentException("The topic of a record must not be null.");
        foreach (var header in Headers)
        {
            if (header.Key is null)
                throw new ArgumentException($"A record for topic {Topic} has a header whose key is null.");
        }
    }

    /// <summary>
    /// Maps the default memory, which a null array converts to, back to null. An empty array stays empty.
    /// </summary>
    private static ReadOnlyMemory<byte>? NullIfDefault(ReadOnlyMemory<byte>? bytes)
    {
        if (bytes is { } memory && memory.Equals(ReadOnlyMemory<byte>.Empty))
            return default;

        return bytes;
    }
}

/// <summary>Where a record was written.</summary>
/// <param name="Offset">
/// The offset, or -1 if the broker did not report it, as with <c>acks=0</c> or for a duplicate.
/// </param>
/// <param name="TimestampMs">
/// The record's timestamp, which the broker sets if the topic uses <c>LogAppendTime</c>.
/// </param>
public readonly record struct Delivery(
    string Topic,
    int Partition,
    Ottla.Protocol.Primitives.Offset Offset,
    long TimestampMs
);
