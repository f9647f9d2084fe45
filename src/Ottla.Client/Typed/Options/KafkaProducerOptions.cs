using Ottla.Client.Producing;
using Ottla.Client.Settings;
using static Ottla.Client.OptionProperties;

namespace Ottla.Client;

/// <summary>Which replicas must have a record before the broker acknowledges it.</summary>
public enum KafkaAcks
{
    /// <summary>All in-sync replicas. Only with this value is the producer idempotent.</summary>
    All,

    /// <summary>The leader only.</summary>
    Leader,

    /// <summary>The broker sends no acknowledgement.</summary>
    None,
}

/// <summary>The compression codec of record batches.</summary>
public enum KafkaCompression
{
    /// <summary>No compression.</summary>
    None,

    /// <summary>gzip.</summary>
    Gzip,

    /// <summary>Snappy.</summary>
    Snappy,

    /// <summary>LZ4.</summary>
    Lz4,

    /// <summary>Zstandard.</summary>
    Zstd,
}

/// <summary>Options of a producer that can be bound from configuration.</summary>
public class KafkaProducerOptions
{
    /// <summary>
    /// Which replicas must have a record before it is acknowledged. The default is all in-sync replicas.
    /// </summary>
    public KafkaAcks Acks { get; set; }

    /// <summary>The compression codec. The default is none.</summary>
    public KafkaCompression Compression { get; set; }

    /// <summary>How long a batch that is not full waits for more records. The default is 5 milliseconds.</summary>
    public TimeSpan Linger { get; set; } = TimeSpan.FromMilliseconds(5);

    /// <summary>The size in bytes at which a batch is sent without lingering. The default is 256 KiB.</summary>
    public int BatchSize { get; set; } = 256 << 10;

    /// <summary>
    /// The bytes of records that may wait for their acknowledgement before sending waits. The default is 32 MiB.
    /// </summary>
    public int BufferSize { get; set; } = 32 << 20;

    /// <summary>The size limit of a request in bytes, and so of a record. The default is 1 MiB.</summary>
    public int MaxRequestSize { get; set; } = 1 << 20;

    /// <summary>How long a queued record is retried before it fails. The default is 2 minutes.</summary>
    public TimeSpan DeliveryTimeout { get; set; } = TimeSpan.FromMinutes(2);

    /// <summary>
    /// How long sending waits for the topic's metadata and for buffer space. The default is 60 seconds.
    /// </summary>
    public TimeSpan MaxBlockTime { get; set; } = TimeSpan.FromSeconds(60);

    /// <summary>Enables transactions. A newer producer with the same ID fences this one.</summary>
    public string? TransactionalId { get; set; }

    /// <summary>How long a transaction may stay open before the broker aborts it. The default is 60 seconds.</summary>
    public TimeSpan TransactionTimeout { get; set; } = TimeSpan.FromSeconds(60);

    /// <summary>Whether a service container owns the producer, so that closing it is part of a shutdown.</summary>
    internal bool ClosesAtShutdown { get; set; }

    /// <summary>Properties of the client that must not override these options.</summary>
    internal string[] IgnoredProperties { get; set; } = [];

    internal T CopyTo<T>(T other)
        where T : KafkaProducerOptions
    {
        other.Acks = Acks;
        other.Compression = Compression;
        other.Linger = Linger;
        other.BatchSize = BatchSize;
        other.BufferSize = BufferSize;
        other.MaxRequestSize = MaxRequestSize;
        other.DeliveryTimeout = DeliveryTimeout;
        other.MaxBlockTime = MaxBlockTime;
        other.TransactionalId = TransactionalId;
        other.TransactionTimeout = TransactionTimeout;
        return other;
    }

    internal OptionProperties ToProperties()
    {
        OptionChecks.NotEmpty(TransactionalId);
        return new OptionProperties
        {
            ["acks"] = NameOfEnumValue(Acks, ["all", "1", "0"]),
            ["compression.type"] = NameOfEnumValue(Compression, ["none", "gzip", "snappy", "lz4", "zstd"]),
            ["linger.ms"] = ValidatedMilliseconds(Linger, least: 0),
            ["batch.size"] = ValidatedNumber(BatchSize, least: 0),
            ["buffer.memory"] = ValidatedNumber(BufferSize, least: 1),
            ["max.request.size"] = ValidatedNumber(MaxRequestSize, least: 1),
            ["delivery.timeout.ms"] = ValidatedMilliseconds(DeliveryTimeout, least: 1),
            ["max.block.ms"] = ValidatedMilliseconds(MaxBlockTime, least: 0),
            ["transactional.id"] = TransactionalId,
            ["transaction.timeout.ms"] = ValidatedMilliseconds(TransactionTimeout, least: 1),
        };
    }

    internal ProducerOptions ToProducerOptions(IDictionary<string, string> overrides)
    {
        var options = ProducerOptions.From(ToProperties().ApplyOverrides(overrides));
        OptionChecks.Require(
            options.LingerMs < options.DeliveryTimeoutMs,
            nameof(Linger),
            Linger,
            "it must be less than DeliveryTimeout"
        );
        options.Validate();
        return options with { BatchSizeBytes = Math.Min(options.BatchSizeBytes, options.MaxRequestSizeBytes) };
    }
}

/// <summary>Options of one producer. They start as a copy of <see cref="KafkaClientOptions.Producer"/>.</summary>
public sealed class KafkaProducerOptions<TKey, TValue> : KafkaProducerOptions
{
    /// <summary>
    /// The serializer of keys. Null uses the built-in one for the type; see <see cref="KafkaSerializers"/>.
    /// </summary>
    public IKafkaSerializer<TKey>? KeySerializer { get; set; }

    /// <summary>The serializer of values. Null uses the built-in one for the type.</summary>
    public IKafkaSerializer<TValue>? ValueSerializer { get; set; }

    /// <summary>
    /// Returns the partition for a message, given the topic's partition count. Null hashes the key as the Java client
    /// does.
    /// </summary>
    /// <remarks>It is not called for a message that names its partition.</remarks>
    public Func<KafkaMessage<TKey, TValue>, int, int>? Partitioner { get; set; }
}
