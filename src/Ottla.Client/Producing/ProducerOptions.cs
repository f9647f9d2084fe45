using Ottla.Client.Settings;
using Ottla.Protocol.Batches;
using static Ottla.Client.Settings.OptionChecks;

namespace Ottla.Client.Producing;

/// <summary>How many copies must be written before the broker answers.</summary>
public enum Acks : short
{
    /// <summary>Those of all replicas that are in sync.</summary>
    All = -1,

    /// <summary>The broker does not answer at all; a delivery has no offset.</summary>
    None = 0,

    /// <summary>The leader's alone.</summary>
    Leader = 1,
}

/// <summary>How a producer sends. Defaults are Apache Kafka's.</summary>
public sealed record ProducerOptions
{
    /// <summary>How many copies are written before a record counts as sent (`acks`).</summary>
    public Acks Acks { get; init; } = Acks.All;

    /// <summary>The broker drops what a retry sends twice and keeps the order (KIP-98). Needs <see cref="Acks.All"/>.</summary>
    public bool Idempotent { get; init; } = true;

    /// <summary>Makes the producer one of transactions (KIP-98): records are seen together or not at all. One producer at a time has the id.</summary>
    public string? TransactionalId { get; init; }

    /// <summary>An open transaction that is as old is aborted by its coordinator.</summary>
    public int TransactionTimeoutMs { get; init; } = 60_000;

    /// <summary>A batch is sent once it has this many bytes, uncompressed; a single larger record goes alone.</summary>
    public int BatchSizeBytes { get; init; } = 16_384;

    /// <summary>How long a batch that is not full waits for more records.</summary>
    public int LingerMs { get; init; } = 5;

    /// <summary>How batches are compressed (`compression.type`).</summary>
    public CompressionType Compression { get; init; } = CompressionType.None;

    /// <summary>Null is the codec's own default.</summary>
    public int? CompressionLevel { get; init; }

    /// <summary>Records without key go where least waits, not to every partition alike (KIP-794).</summary>
    public bool IsAdaptive { get; init; } = true;

    /// <summary>A partition whose records have waited for so long to be sent gets no more without key; 0 is never.</summary>
    public int AvailabilityTimeoutMs { get; init; }

    /// <summary>Each record goes to the next partition, whatever its key (`RoundRobinPartitioner`).</summary>
    public bool IsRoundRobin { get; init; }

    /// <summary>Keys do not choose the partition.</summary>
    public bool IgnoresKeys { get; init; }

    /// <summary>Records without key go to leaders in <see cref="RackId"/>, as long as there are any.</summary>
    public bool PrefersRack { get; init; }

    /// <summary>Where this producer is.</summary>
    public string RackId { get; init; } = "";

    /// <summary>Records that wait to be sent or answered take at most this many bytes; then `Enqueue` waits.</summary>
    public int BufferBytes { get; init; } = 32 << 20;

    /// <summary>How long `Enqueue` may wait for the topic's metadata and for room in the buffer.</summary>
    public int MaxBlockMs { get; init; } = 60_000;

    /// <summary>How long a record may take from the call to its answer, with all retries.</summary>
    public int DeliveryTimeoutMs { get; init; } = 120_000;

    /// <summary>How often a batch is sent again after an error that may pass.</summary>
    public int Retries { get; init; } = int.MaxValue;

    /// <summary>One request takes at most this many bytes of records.</summary>
    public int MaxRequestSizeBytes { get; init; } = 1 << 20;

    /// <summary>Requests under way to one broker.</summary>
    public int MaxInFlightPerBroker { get; init; } = 5;

    /// <summary>The metadata of a topic without sends for this long is no longer refreshed (`metadata.max.idle.ms`).</summary>
    public int MetadataMaxIdleMs { get; init; } = 300_000;

    /// <summary>Reads the producer's settings by their Kafka names (`acks`, `linger.ms`, `compression.type`, ...).</summary>
    /// <exception cref="SettingException">A value is not allowed, or asks for what this client cannot do.</exception>
    public static ProducerOptions From(ClientSettings settings)
    {
        var transactionalId = settings.TextOrNull("transactional.id");
        var acks = settings.OneOf("acks", "all", "all", "-1", "0", "1") switch { "0" => Acks.None, "1" => Acks.Leader, _ => Acks.All };
        var idempotent = settings.Bool("enable.idempotence", acks == Acks.All);
        if (idempotent && acks != Acks.All)
            throw new SettingException(
                "Must set acks to all in order to use the idempotent producer. Otherwise we cannot guarantee idempotence.");
        if (transactionalId is not null && !idempotent)
            throw new SettingException("Cannot set a transactional.id without also enabling idempotence: set acks=all and enable.idempotence=true.");
        if (settings.Bool("transaction.two.phase.commit.enable", false))
            throw new SettingException("This producer does not support two-phase commit: remove transaction.two.phase.commit.enable.");
        var compression = settings.OneOf("compression.type", "none", "none", "gzip", "snappy", "lz4", "zstd");
        return new ProducerOptions
        {
            CompressionLevel = LevelOf(compression, settings),
            IsAdaptive = settings.Bool("partitioner.adaptive.partitioning.enable", true),
            AvailabilityTimeoutMs = settings.Int("partitioner.availability.timeout.ms", 0, 0),
            IsRoundRobin = IsRoundRobinIn(settings),
            IgnoresKeys = settings.Bool("partitioner.ignore.keys", false),
            PrefersRack = settings.Bool("partitioner.rack.aware", false),
            RackId = settings.Text("client.rack", ""),
            TransactionalId = transactionalId,
            TransactionTimeoutMs = settings.Int("transaction.timeout.ms", 60_000, 1),
            Acks = acks,
            Idempotent = idempotent,
            BatchSizeBytes = settings.Int("batch.size", 16_384, 0),
            LingerMs = settings.Int("linger.ms", 5, 0),
            Compression = CompressionOf(compression),
            BufferBytes = settings.Int("buffer.memory", 32 << 20, 0),
            MaxBlockMs = settings.Int("max.block.ms", 60_000, 0),
            DeliveryTimeoutMs = settings.Int("delivery.timeout.ms", 120_000, 0),
            Retries = settings.Int("retries", int.MaxValue, 0),
            MaxRequestSizeBytes = settings.Int("max.request.size", 1 << 20, 0),
            MaxInFlightPerBroker = settings.Int("max.in.flight.requests.per.connection", 5, 1),
            MetadataMaxIdleMs = settings.LongAsInt("metadata.max.idle.ms", 300_000, 0),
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
        Require(TransactionalId is null || (Idempotent && Acks == Acks.All), nameof(TransactionalId), TransactionalId,
            "transactions need Idempotent = true and Acks = Acks.All");
        var (lowest, highest) = Compression switch
        {
            CompressionType.Gzip => (-1, 9),
            CompressionType.Lz4 => (1, 17),
            CompressionType.Zstd => (-131_072, 22),
            _ => (int.MinValue, int.MaxValue),
        };
        Require(!(CompressionLevel < lowest || CompressionLevel > highest), nameof(CompressionLevel), CompressionLevel,
            $"the levels of {Compression} are {lowest} to {highest}");
    }

    private static bool IsRoundRobinIn(ClientSettings settings) => settings.TextOrNull("partitioner.class") switch
    {
        null => false,
        "org.apache.kafka.clients.producer.RoundRobinPartitioner" or "RoundRobinPartitioner" => true,
        var other => throw new SettingException(
            $"Invalid value {other} for configuration partitioner.class: this client has org.apache.kafka.clients.producer.RoundRobinPartitioner, and its own where none is set"),
    };

    private static int? LevelOf(string codec, ClientSettings settings) => codec switch
    {
        "gzip" => settings.Has("compression.gzip.level") ? settings.Int("compression.gzip.level", -1, -1) : null,
        "lz4" => settings.Has("compression.lz4.level") ? settings.Int("compression.lz4.level", 9, 1) : null,
        "zstd" => settings.Has("compression.zstd.level") ? settings.Int("compression.zstd.level", 3, -131_072) : null,
        _ => null,
    };

    private static CompressionType CompressionOf(string name) => name switch
    {
        "gzip" => CompressionType.Gzip,
        "snappy" => CompressionType.Snappy,
        "lz4" => CompressionType.Lz4,
        "zstd" => CompressionType.Zstd,
        _ => CompressionType.None,
    };
}
