using Ottla.Client.Settings;
using static Ottla.Client.Settings.OptionChecks;

namespace Ottla.Client.Consuming;

/// <summary>Where to start in a partition that has no valid committed offset.</summary>
public enum AutoOffsetReset
{
    /// <summary>At the end, so that only new records are read.</summary>
    Latest,

    /// <summary>At the oldest record.</summary>
    Earliest,

    /// <summary>Nowhere: <see cref="Consumer.Poll"/> throws an exception.</summary>
    None,

    /// <summary>
    /// At the first record that is not older than <see cref="ConsumerOptions.ResetDuration"/> (KIP-1106).
    /// </summary>
    ByDuration,
}

/// <summary>The protocol by which a group assigns partitions.</summary>
public enum GroupProtocol
{
    /// <summary>The group's leader assigns them, with an assignor that all members support.</summary>
    Classic,

    /// <summary>The coordinator assigns them incrementally (KIP-848).</summary>
    Consumer,
}

/// <summary>Which records of transactions a consumer reads.</summary>
public enum IsolationLevel : sbyte
{
    /// <summary>All records, including those of open and aborted transactions.</summary>
    ReadUncommitted = 0,

    /// <summary>Only records of committed transactions, and records outside transactions (KIP-98).</summary>
    ReadCommitted = 1,
}

/// <summary>The options of a low-level consumer. The defaults are Apache Kafka's.</summary>
public sealed record ConsumerOptions
{
    private const string KnownAssignors = "range, roundrobin, sticky and cooperative-sticky";

    /// <summary>
    /// The consumer group. With null, the consumer can only read assigned partitions, and commits nothing.
    /// </summary>
    public string? GroupId { get; init; }

    /// <summary>
    /// Makes a static member (KIP-345): after a restart it gets its partitions back without a rebalance.
    /// </summary>
    public string? GroupInstanceId { get; init; }

    /// <summary>Where to begin without a committed offset (<c>auto.offset.reset</c>).</summary>
    public AutoOffsetReset AutoOffsetReset { get; init; } = AutoOffsetReset.Latest;

    /// <summary>The duration for <see cref="AutoOffsetReset.ByDuration"/>.</summary>
    public TimeSpan ResetDuration { get; init; }

    /// <summary>The group protocol (<c>group.protocol</c>).</summary>
    public GroupProtocol GroupProtocol { get; init; }

    /// <summary>
    /// The server-side assignor for <see cref="GroupProtocol.Consumer"/>. Null uses the broker's default.
    /// </summary>
    public string? RemoteAssignor { get; init; }

    /// <summary>Whether positions are committed automatically, during polls and when the consumer closes.</summary>
    public bool AutoCommit { get; init; } = true;

    /// <summary>The minimum interval between automatic commits.</summary>
    public int AutoCommitIntervalMs { get; init; } = 5_000;

    /// <summary>Which records of transactions are read (<c>isolation.level</c>).</summary>
    public IsolationLevel IsolationLevel { get; init; } = IsolationLevel.ReadUncommitted;

    /// <summary>
    /// With <see cref="IsolationLevel.ReadCommitted"/>, also returns aborted records and transaction markers, for
    /// inspecting a log.
    /// </summary>
    public bool ShowsAborted { get; init; }

    /// <summary>If set, a batch that cannot be decoded is reported to this callback and skipped.</summary>
    internal Action<UnreadableBatch>? OnUnreadableBatch { get; init; }

    /// <summary>Whether reading a missing topic creates it, if the broker allows that.</summary>
    public bool AllowAutoCreateTopics { get; init; } = true;

    /// <summary>
    /// The bytes for which a broker waits before it responds, for up to <see cref="FetchMaxWaitMs"/>.
    /// </summary>
    public int FetchMinBytes { get; init; } = 1;

    /// <summary>The maximum size of a fetch response. A single larger batch is still returned.</summary>
    public int FetchMaxBytes { get; init; } = 50 << 20;

    /// <summary>How long a broker waits for <see cref="FetchMinBytes"/>.</summary>
    public int FetchMaxWaitMs { get; init; } = 500;

    /// <summary>The maximum bytes of one partition in a response. A single larger batch is still returned.</summary>
    public int MaxPartitionFetchBytes { get; init; } = 1 << 20;

    /// <summary>The maximum number of records that <see cref="Consumer.Poll"/> returns.</summary>
    public int MaxPollRecords { get; init; } = 500;

    /// <summary>The maximum time between polls, after which the consumer leaves its group.</summary>
    public int MaxPollIntervalMs { get; init; } = 300_000;

    /// <summary>How long a classic group waits for a heartbeat before it removes the consumer.</summary>
    public int SessionTimeoutMs { get; init; } = 45_000;

    /// <summary>How often the consumer sends a heartbeat to a classic group.</summary>
    public int HeartbeatIntervalMs { get; init; } = 3_000;

    /// <summary>
    /// The assignors in order of preference: <c>range</c>, <c>roundrobin</c>, <c>sticky</c> or
    /// <c>cooperative-sticky</c>.
    /// </summary>
    public IReadOnlyList<string> Assignors { get; init; } = ["range", "cooperative-sticky"];

    /// <summary>The consumer's rack, so that it can fetch from a nearby replica (KIP-392).</summary>
    public string RackId { get; init; } = "";

    /// <summary>Whether pattern subscriptions exclude internal topics.</summary>
    public bool ExcludeInternalTopics { get; init; } = true;

    /// <summary>Whether the checksums of fetched batches are verified.</summary>
    public bool CheckCrcs { get; init; } = true;

    /// <inheritdoc cref="RecordMemory.UsesOwnArrays"/>
    internal bool UsesOwnArrays { get; init; }

    /// <summary>
    /// Reads the consumer's settings by their Kafka names (<c>group.id</c>, <c>auto.offset.reset</c>, ...).
    /// </summary>
    /// <exception cref="SettingException">A value is invalid.</exception>
    public static ConsumerOptions From(ClientSettings settings)
    {
        var (reset, duration) = ParseAutoOffsetReset(settings);
        return new()
        {
            GroupId = settings.TextOrNull("group.id"),
            GroupInstanceId = settings.TextOrNull("group.instance.id"),
            AutoOffsetReset = reset,
            ResetDuration = duration,
            GroupProtocol = ParseGroupProtocol(settings),
            RemoteAssignor = settings.TextOrNull("group.remote.assignor"),
            AutoCommit = settings.Bool("enable.auto.commit", true),
            AutoCommitIntervalMs = settings.Int("auto.commit.interval.ms", byDefault: 5_000, least: 0),
            IsolationLevel =
                settings.OneOf("isolation.level", byDefault: "read_uncommitted", "read_committed", "read_uncommitted")
                == "read_committed"
                    ? IsolationLevel.ReadCommitted
                    : IsolationLevel.ReadUncommitted,
            AllowAutoCreateTopics = settings.Bool("allow.auto.create.topics", true),
            FetchMinBytes = settings.Int("fetch.min.bytes", byDefault: 1, least: 0),
            FetchMaxBytes = settings.Int("fetch.max.bytes", byDefault: 50 << 20, least: 0),
            FetchMaxWaitMs = settings.Int("fetch.max.wait.ms", byDefault: 500, least: 0),
            MaxPartitionFetchBytes = settings.Int("max.partition.fetch.bytes", byDefault: 1 << 20, least: 0),
            MaxPollRecords = settings.Int("max.poll.records", byDefault: 500, least: 1),
            MaxPollIntervalMs = settings.Int("max.poll.interval.ms", byDefault: 300_000, least: 1),
            SessionTimeoutMs = settings.Int("session.timeout.ms", byDefault: 45_000, least: 0),
            HeartbeatIntervalMs = settings.Int("heartbeat.interval.ms", byDefault: 3_000, least: 1),
            Assignors = ParseAssignors(settings.Text("partition.assignment.strategy", "range,cooperative-sticky")),
            RackId = settings.Text("client.rack", ""),
            ExcludeInternalTopics = settings.Bool("exclude.internal.topics", true),
            CheckCrcs = settings.Bool("check.crcs", true),
        };
    }

    /// <exception cref="SettingException">An option is invalid.</exception>
    internal void Validate()
    {
        NotEmpty(GroupId);
        NotEmpty(GroupInstanceId);
        NotNull(RackId);
        Defined(AutoOffsetReset);
        Defined(GroupProtocol);
        Defined(IsolationLevel);
        AtLeast(AutoCommitIntervalMs, 0);
        AtLeast(FetchMinBytes, 0);
        AtLeast(FetchMaxBytes, 0);
        AtLeast(FetchMaxWaitMs, 0);
        AtLeast(MaxPartitionFetchBytes, 0);
        AtLeast(MaxPollRecords, 1);
        AtLeast(MaxPollIntervalMs, 1);
        AtLeast(SessionTimeoutMs, 0);
        AtLeast(HeartbeatIntervalMs, 1);
        Require(ResetDuration >= TimeSpan.Zero, nameof(ResetDuration), ResetDuration, "it must not be negative");
        NotNull(Assignors);
        // An unknown name resolves to a default assignor, whose name then differs.
        var areKnown = Assignors.All(name => Groups.Assignors.Named(name).Name == name);
        Require(
            GroupProtocol == GroupProtocol.Consumer || (Assignors.Count > 0 && areKnown),
            nameof(Assignors),
            string.Join(',', Assignors),
            $"this client has {KnownAssignors}"
        );
    }

    private static (AutoOffsetReset Reset, TimeSpan Duration) ParseAutoOffsetReset(ClientSettings settings)
    {
        const string ByDuration = "by_duration:";
        var text = settings.Text("auto.offset.reset", "latest");
        if (text.StartsWith(ByDuration, StringComparison.Ordinal))
        {
            if (IsoDuration.TryParse(text[ByDuration.Length..], out var duration) && duration >= TimeSpan.Zero)
                return (AutoOffsetReset.ByDuration, duration);
            throw new SettingException(
                $"Invalid value {text} for configuration auto.offset.reset: by_duration takes a duration like PT1H30M, not below zero"
            );
        }

        return settings.OneOf("auto.offset.reset", byDefault: "latest", "latest", "earliest", "none") switch
        {
            "earliest" => (AutoOffsetReset.Earliest, TimeSpan.Zero),
            "none" => (AutoOffsetReset.None, TimeSpan.Zero),
            _ => (AutoOffsetReset.Latest, TimeSpan.Zero),
        };
    }

    /// <summary>
    /// Parses <c>group.protocol</c>. As in Apache Kafka, settings that apply only to the other protocol are rejected
    /// rather than ignored silently.
    /// </summary>
    private static GroupProtocol ParseGroupProtocol(ClientSettings settings)
    {
        var protocol = settings.OneOfAnyCase("group.protocol", byDefault: "classic", "classic", "consumer");
        if (!protocol.Equals("consumer", StringComparison.OrdinalIgnoreCase))
        {
            if (settings.TextOrNull("group.remote.assignor") is not null)
                throw new SettingException("group.remote.assignor cannot be set when group.protocol=CLASSIC");
            return GroupProtocol.Classic;
        }

        string[] classicOnlySettings = ["partition.assignment.strategy", "session.timeout.ms", "heartbeat.interval.ms"];
        foreach (var name in classicOnlySettings)
        {
            if (settings.Has(name))
                throw new SettingException($"{name} cannot be set when group.protocol=CONSUMER");
        }

        return GroupProtocol.Consumer;
    }

    private static string[] ParseAssignors(string text)
    {
        var names = new List<string>();
        foreach (var name in text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            names.Add(
                name switch
                {
                    "range" or "org.apache.kafka.clients.consumer.RangeAssignor" => "range",
                    "roundrobin" or "org.apache.kafka.clients.consumer.RoundRobinAssignor" => "roundrobin",
                    "sticky" or "org.apache.kafka.clients.consumer.StickyAssignor" => "sticky",
                    "cooperative-sticky" or "org.apache.kafka.clients.consumer.CooperativeStickyAssignor" =>
                        "cooperative-sticky",
                    _ => throw new SettingException(
                        $"Invalid value {name} for configuration partition.assignment.strategy: this client has {KnownAssignors}"
                    ),
                }
            );
        }

        return names.Count > 0
            ? [.. names]
            : throw new SettingException($"partition.assignment.strategy is empty: this client has {KnownAssignors}");
    }
}
