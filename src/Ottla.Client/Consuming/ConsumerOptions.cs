using Ottla.Client.Settings;
using static Ottla.Client.Settings.OptionChecks;

namespace Ottla.Client.Consuming;

/// <summary>Where to begin in a partition without a committed offset, or whose offset is gone.</summary>
public enum AutoOffsetReset
{
    /// <summary>At the end: only what comes from now on.</summary>
    Latest,

    /// <summary>At the first record that is still there.</summary>
    Earliest,

    /// <summary>Do not begin: <see cref="Consumer.Poll"/> throws.</summary>
    None,

    /// <summary>At the first record that is not older than <see cref="ConsumerOptions.ResetDuration"/> (KIP-1106).</summary>
    ByDuration,
}

/// <summary>Who deals out a group's partitions.</summary>
public enum GroupProtocol
{
    /// <summary>One of its members, by an assignor that all know.</summary>
    Classic,

    /// <summary>The coordinator (KIP-848): only who loses or gets partitions takes part in a rebalance.</summary>
    Consumer,
}

/// <summary>What is read of transactions.</summary>
public enum IsolationLevel : sbyte
{
    /// <summary>Everything, as soon as it is replicated.</summary>
    ReadUncommitted = 0,

    /// <summary>Records of open transactions are not read yet, those of aborted ones never (KIP-98).</summary>
    ReadCommitted = 1,
}

/// <summary>How a consumer reads. Defaults are Apache Kafka's.</summary>
public sealed record ConsumerOptions
{
    private const string KnownAssignors = "range, roundrobin, sticky and cooperative-sticky";

    /// <summary>Null for a consumer that belongs to no group: it takes the partitions that it is told and commits nothing.</summary>
    public string? GroupId { get; init; }

    /// <summary>Makes a static member (KIP-345): after a restart it gets its partitions back without a rebalance.</summary>
    public string? GroupInstanceId { get; init; }

    /// <summary>Where to begin without a committed offset (`auto.offset.reset`).</summary>
    public AutoOffsetReset AutoOffsetReset { get; init; } = AutoOffsetReset.Latest;

    /// <summary>How far back, for <see cref="AutoOffsetReset.ByDuration"/>.</summary>
    public TimeSpan ResetDuration { get; init; }

    /// <summary>Who deals out partitions (`group.protocol`).</summary>
    public GroupProtocol GroupProtocol { get; init; }

    /// <summary>The coordinator's assignor, for <see cref="GroupProtocol.Consumer"/>; null is the broker's first.</summary>
    public string? RemoteAssignor { get; init; }

    /// <summary>Whether positions are committed by themselves, within polls and at the end.</summary>
    public bool AutoCommit { get; init; } = true;

    /// <summary>How long at least from one such commit to the next.</summary>
    public int AutoCommitIntervalMs { get; init; } = 5_000;

    /// <summary>What is read of transactions (`isolation.level`).</summary>
    public IsolationLevel IsolationLevel { get; init; } = IsolationLevel.ReadUncommitted;

    /// <summary>With <see cref="IsolationLevel.ReadCommitted"/>, hands out what others pass over as well: records of aborted transactions and the markers, each named so. For
    /// people who look into a log.</summary>
    public bool ShowsAborted { get; init; }

    /// <summary>Reading an unknown topic makes it, where the broker allows.</summary>
    public bool AllowAutoCreateTopics { get; init; } = true;

    /// <summary>A broker that has less waits for more, up to <see cref="FetchMaxWaitMs"/>.</summary>
    public int FetchMinBytes { get; init; } = 1;

    /// <summary>Bytes of an answer at most; a single larger batch comes alone.</summary>
    public int FetchMaxBytes { get; init; } = 50 << 20;

    /// <summary>How long a broker waits for <see cref="FetchMinBytes"/>.</summary>
    public int FetchMaxWaitMs { get; init; } = 500;

    /// <summary>Bytes of one partition in an answer at most; a single larger batch comes whole.</summary>
    public int MaxPartitionFetchBytes { get; init; } = 1 << 20;

    /// <summary>Records that one call of <see cref="Consumer.Poll"/> returns at most.</summary>
    public int MaxPollRecords { get; init; } = 500;

    /// <summary>A member that does not poll for so long leaves its group.</summary>
    public int MaxPollIntervalMs { get; init; } = 300_000;

    /// <summary>A member of a classic group that is silent for so long loses its partitions.</summary>
    public int SessionTimeoutMs { get; init; } = 45_000;

    /// <summary>How often a member of a classic group says that it lives.</summary>
    public int HeartbeatIntervalMs { get; init; } = 3_000;

    /// <summary>How the group's leader deals out partitions, by preference: `range`, `roundrobin`, `sticky`, `cooperative-sticky`.</summary>
    public IReadOnlyList<string> Assignors { get; init; } = ["range", "cooperative-sticky"];

    /// <summary>Where this consumer is: it may read from a replica there (KIP-392).</summary>
    public string RackId { get; init; } = "";

    /// <summary>Topics of the cluster itself are not matched by a pattern.</summary>
    public bool ExcludeInternalTopics { get; init; } = true;

    /// <summary>The fetched bytes are checked against their checksums.</summary>
    public bool CheckCrcs { get; init; } = true;

    /// <inheritdoc cref="RecordMemory.UsesOwnArrays"/>
    internal bool UsesOwnArrays { get; init; }

    /// <summary>Reads the consumer's settings by their Kafka names (`group.id`, `auto.offset.reset`, ...).</summary>
    /// <exception cref="SettingException">A value is not allowed.</exception>
    public static ConsumerOptions From(ClientSettings settings)
    {
        var (reset, duration) = ResetOf(settings);
        return new()
        {
            GroupId = settings.TextOrNull("group.id"),
            GroupInstanceId = settings.TextOrNull("group.instance.id"),
            AutoOffsetReset = reset,
            ResetDuration = duration,
            GroupProtocol = ProtocolOf(settings),
            RemoteAssignor = settings.TextOrNull("group.remote.assignor"),
            AutoCommit = settings.Bool("enable.auto.commit", true),
            AutoCommitIntervalMs = settings.Int("auto.commit.interval.ms", 5_000, 0),
            IsolationLevel = settings.OneOf("isolation.level", "read_uncommitted", "read_committed", "read_uncommitted") == "read_committed"
                ? IsolationLevel.ReadCommitted : IsolationLevel.ReadUncommitted,
            AllowAutoCreateTopics = settings.Bool("allow.auto.create.topics", true),
            FetchMinBytes = settings.Int("fetch.min.bytes", 1, 0),
            FetchMaxBytes = settings.Int("fetch.max.bytes", 50 << 20, 0),
            FetchMaxWaitMs = settings.Int("fetch.max.wait.ms", 500, 0),
            MaxPartitionFetchBytes = settings.Int("max.partition.fetch.bytes", 1 << 20, 0),
            MaxPollRecords = settings.Int("max.poll.records", 500, 1),
            MaxPollIntervalMs = settings.Int("max.poll.interval.ms", 300_000, 1),
            SessionTimeoutMs = settings.Int("session.timeout.ms", 45_000, 0),
            HeartbeatIntervalMs = settings.Int("heartbeat.interval.ms", 3_000, 1),
            Assignors = AssignorsOf(settings.Text("partition.assignment.strategy", "range,cooperative-sticky")),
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
        var areKnown = Assignors.All(name => Groups.Assignors.Named(name).Name == name);
        Require(GroupProtocol == GroupProtocol.Consumer || (Assignors.Count > 0 && areKnown), nameof(Assignors), string.Join(',', Assignors),
            $"this client has {KnownAssignors}");
    }

    private static (AutoOffsetReset Reset, TimeSpan Duration) ResetOf(ClientSettings settings)
    {
        const string ByDuration = "by_duration:";
        var text = settings.Text("auto.offset.reset", "latest");
        if (text.StartsWith(ByDuration, StringComparison.Ordinal))
        {
            return IsoDuration.TryParse(text[ByDuration.Length..], out var duration) && duration >= TimeSpan.Zero ? (AutoOffsetReset.ByDuration, duration)
                : throw new SettingException($"Invalid value {text} for configuration auto.offset.reset: by_duration takes a duration like PT1H30M, not below zero");
        }

        return settings.OneOf("auto.offset.reset", "latest", "latest", "earliest", "none") switch
        {
            "earliest" => (AutoOffsetReset.Earliest, TimeSpan.Zero),
            "none" => (AutoOffsetReset.None, TimeSpan.Zero),
            _ => (AutoOffsetReset.Latest, TimeSpan.Zero),
        };
    }

    /// <summary>Settings that the other protocol alone has are refused, as Apache Kafka does it: they would be passed over in silence.</summary>
    private static GroupProtocol ProtocolOf(ClientSettings settings)
    {
        if (!settings.OneOfAnyCase("group.protocol", "classic", "classic", "consumer").Equals("consumer", StringComparison.OrdinalIgnoreCase))
        {
            return settings.TextOrNull("group.remote.assignor") is null ? GroupProtocol.Classic
                : throw new SettingException("group.remote.assignor cannot be set when group.protocol=CLASSIC");
        }

        foreach (var name in (string[])["partition.assignment.strategy", "session.timeout.ms", "heartbeat.interval.ms"])
        {
            if (settings.Has(name)) throw new SettingException($"{name} cannot be set when group.protocol=CONSUMER");
        }

        return GroupProtocol.Consumer;
    }

    private static string[] AssignorsOf(string text)
    {
        var names = new List<string>();
        foreach (var name in text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            names.Add(name switch
            {
                "range" or "org.apache.kafka.clients.consumer.RangeAssignor" => "range",
                "roundrobin" or "org.apache.kafka.clients.consumer.RoundRobinAssignor" => "roundrobin",
                "sticky" or "org.apache.kafka.clients.consumer.StickyAssignor" => "sticky",
                "cooperative-sticky" or "org.apache.kafka.clients.consumer.CooperativeStickyAssignor" => "cooperative-sticky",
                _ => throw new SettingException(
                    $"Invalid value {name} for configuration partition.assignment.strategy: this client has {KnownAssignors}"),
            });
        }

        return names.Count > 0 ? [.. names] : throw new SettingException(
            $"partition.assignment.strategy is empty: this client has {KnownAssignors}");
    }
}
