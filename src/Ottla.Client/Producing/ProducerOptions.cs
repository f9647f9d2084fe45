using Ottla.Client.Settings;
using Ottla.Protocol.Batches;
using static Ottla.Client.Settings.OptionChecks;

namespace Ottla.Client.Producing;

/// <summary>Which replicas must have a record before the broker acknowledges it.</summary>
public enum Acks : short
{
    /// <summary>All in-sync replicas.</summary>
    All = -1,

    /// <summary>The broker sends no acknowledgement, so a delivery has no offset.</summary>
    None = 0,

    /// <summary>The leader only.</summary>
    Leader = 1,
}

/// <summary>The options of a low-level producer. The defaults are Apache Kafka's.</summary>
public sealed record ProducerOptions
{
    /// <summary>Which replicas must have a record before it is acknowledged (<c>acks</c>).</summary>
    public Acks Acks { get; init; } = Acks.All;

    /// <summary>
    /// Whether retries neither duplicate nor reorder records (KIP-98). It needs <see cref="Acks.All"/>.
    /// </summary>
    public bool Idempotent { get; init; } = true;

    /// <summary>Enables transactions (KIP-98). A newer producer with the same ID fences this one.</summary>
    public string? TransactionalId { get; init; }

    /// <summary>How long a transaction may stay open before its coordinator aborts it.</summary>
    public int TransactionTimeoutMs { get; init; } = 60_000;

    /// <summary>The uncompressed size at which a batch is sent. A larger record gets a batch of its own.</summary>
    public int BatchSizeBytes { get; init; } = 16_384;

    /// <summary>How long a batch that is not full waits for more records.</summary>
    public int LingerMs { get; init; } = 5;

    /// <summary>How batches are compressed (<c>compression.type</c>).</summary>
    public CompressionType Compression { get; init; } = CompressionType.None;

    /// <summary>The compression level, or null for the codec's default.</summary>
    public int? CompressionLevel { get; init; }

    /// <summary>Whether records without a key prefer the partitions with the shortest queues (KIP-794).</summary>
    public bool IsAdaptive { get; init; } = true;

    /// <summary>
    /// How long a partition may be stalled before it gets no more records without a key. 0 turns this off.
    /// </summary>
    public int AvailabilityTimeoutMs { get; init; }

    /// <summary>Each record goes to the next partition, whatever its key (<c>RoundRobinPartitioner</c>).</summary>
    public bool IsRoundRobin { get; init; }

    /// <summary>Whether the partitioner ignores keys.</summary>
    public bool IgnoresKeys { get; init; }

    /// <summary>Whether records without a key prefer partitions whose leader is in <see cref="RackId"/>.</summary>
    public bool PrefersRack { get; init; }

    /// <summary>The producer's rack.</summary>
    public string RackId { get; init; } = "";

    /// <summary>The bytes of records that may wait for their acknowledgement before <c>Enqueue</c> waits.</summary>
    public int BufferBytes { get; init; } = 32 << 20;

    /// <summary>How long <c>Enqueue</c> may wait for the topic's metadata and for room in the buffer.</summary>
    public int MaxBlockMs { get; init; } = 60_000;

    /// <summary>How long a record may take until it is acknowledged, including retries.</summary>
    public int DeliveryTimeoutMs { get; init; } = 120_000;

    /// <summary>How often a batch is retried after a retriable error.</summary>
    public int Retries { get; init; } = int.MaxValue;

    /// <summary>The maximum bytes of records in one request.</summary>
    public int MaxRequestSizeBytes { get; init; } = 1 << 20;

    /// <summary>The maximum number of unacknowledged requests to one broker.</summary>
    public int MaxInFlightPerBroker { get; init; } = 5;

    /// <summary>
    /// The metadata of a topic without sends for this long is no longer refreshed (<c>metadata.max.idle.ms</c>).
    /// </summary>
    public int MetadataMaxIdleMs { get; init; } = 300_000;

    /// <summary>
    /// Reads the producer's settings by their Kafka names (<c>acks</c>, <c>linger.ms</c>, <c>compression.type</c>,
    /// ...).
    /// </summary>
    /// <exception cref="SettingException">A value is invalid or not supported.</exception>
    public static ProducerOptions From(ClientSettings settings)
    {
        var transactionalId = settings.TextOrNull("transactional.id");
        var acksSetting = settings.OneOf("acks", byDefault: "all", "all", "-1", "0", "1");
        var acks = acksSetting switch
        {
            "0" => Acks.None,
            "1" => Acks.Leader,
            _ => Acks.All,
        };
        var idempotent = settings.Bool("enable.idempotence", acks == Acks.All);
        if (idempotent && acks != Acks.All)
            throw new SettingException(
                "Must set acks to all in order to use the idempotent producer. Otherwise we cannot guarantee idempotence."
            );
        if (transactionalId is not null && !idempotent)
            throw new SettingException(
                "Cannot set a transactional.id without also enabling idempotence: set acks=all and enable.idempotence=true."
            );
        if (settings.Bool("transaction.two.phase.commit.enable", false))
            throw new SettingException(
                "This producer does not support two-phase commit: remove transaction.two.phase.commit.enable."
            );
        var compression = settings.OneOf(
            "compression.type",
            byDefault: "none",
            "none",
            "gzip",
            "snappy",
            "lz4",
            "zstd"
        );
        return new ProducerOptions
        {
            CompressionLevel = ParseCompressionLevel(compression, settings),
            IsAdaptive = settings.Bool("partitioner.adaptive.partitioning.enable", true),
            AvailabilityTimeoutMs = settings.Int("partitioner.availability.timeout.ms", byDefault: 0, least: 0),
            IsRoundRobin = UsesRoundRobinPartitioner(settings),
            IgnoresKeys = settings.Bool("partitioner.ignore.keys", false),
            PrefersRack = settings.Bool("partitioner.rack.aware", false),
            RackId = settings.Text("client.rack", ""),
            TransactionalId = transactionalId,
            TransactionTimeoutMs = settings.Int("transaction.timeout.ms", byDefault: 60_000, least: 1),
            Acks = acks,
            Idempotent = idempotent,
            BatchSizeBytes = settings.Int("batch.size", byDefault: 16_384, least: 0),
            LingerMs = settings.Int("linger.ms", byDefault: 5, least: 0),
            Compression = ParseCompressionType(compression),
            BufferBytes = settings.Int("buffer.memory", byDefault: 32 << 20, least: 0),
            MaxBlockMs = settings.Int("max.block.ms", byDefault: 60_000, least: 0),
            DeliveryTimeoutMs = settings.Int("delivery.timeout.ms", byDefault: 120_000, least: 0),
            Retries = settings.Int("retries", byDefault: int.MaxValue, least: 0),
            MaxRequestSizeBytes = settings.Int("max.request.size", byDefault: 1 << 20, least: 0),
            MaxInFlightPerBroker = settings.Int("max.in.flight.requests.per.connection", byDefault: 5, least: 1),
            MetadataMaxIdleMs = settings.LongAsInt("metadata.max.idle.ms", byDefault: 300_000, least: 0),
        };
    }

    /// <exception cref="SettingException">An option is invalid.</exception>
    internal void Validate()
    {
        Defined(Acks);
        Defined(Compression);
        NotEmpty(TransactionalId);
        NotNull(RackId);
        AtLeast(TransactionTimeoutMs, 1);
        AtLeast(BatchSizeBytes, 0);
        AtLeast(LingerMs, 0);
        AtLeast(AvailabilityTimeoutMs, 0);
        AtLeast(BufferBytes, 0);
        AtLeast(MaxBlockMs, 0);
        AtLeast(DeliveryTimeoutMs, 0);
        AtLeast(Retries, 0);
        AtLeast(MaxRequestSizeBytes, 0);
        AtLeast(MaxInFlightPerBroker, 1);
        AtLeast(MetadataMaxIdleMs, 0);
        Require(
            TransactionalId is null || (Idempotent && Acks == Acks.All),
            nameof(TransactionalId),
            TransactionalId,
            "transactions need Idempotent = true and Acks = Acks.All"
        );
        var (lowest, highest) = Compression switch
        {
            CompressionType.Gzip => (-1, 9),
            CompressionType.Lz4 => (1, 17),
            CompressionType.Zstd => (-131_072, 22),
            _ => (int.MinValue, int.MaxValue),
        };
        var isLevelValid = CompressionLevel is null || (CompressionLevel >= lowest && CompressionLevel <= highest);
        Require(
            isLevelValid,
            nameof(CompressionLevel),
            CompressionLevel,
            $"the levels of {Compression} are {lowest} to {highest}"
        );
    }

    private static bool UsesRoundRobinPartitioner(ClientSettings settings) =>
        settings.TextOrNull("partitioner.class") switch
        {
            null => false,
            "org.apache.kafka.clients.producer.RoundRobinPartitioner" or "RoundRobinPartitioner" => true,
            var other => throw new SettingException(
                $"Invalid value {other} for configuration partitioner.class: this client has org.apache.kafka.clients.producer.RoundRobinPartitioner, and its own where none is set"
            ),
        };

    private static int? ParseCompressionLevel(string codec, ClientSettings settings) =>
        codec switch
        {
            "gzip" when settings.Has("compression.gzip.level") => settings.Int(
                "compression.gzip.level",
                byDefault: -1,
                least: -1
            ),
            "lz4" when settings.Has("compression.lz4.level") => settings.Int(
                "compression.lz4.level",
                byDefault: 9,
                least: 1
            ),
            "zstd" when settings.Has("compression.zstd.level") => settings.Int(
                "compression.zstd.level",
                byDefault: 3,
                least: -131_072
            ),
            _ => null,
        };

    private static CompressionType ParseCompressionType(string name) =>
        name switch
        {
            "gzip" => CompressionType.Gzip,
            "snappy" => CompressionType.Snappy,
            "lz4" => CompressionType.Lz4,
            "zstd" => CompressionType.Zstd,
            _ => CompressionType.None,
        };
}
