using Ottla.Client.Consuming;
using Ottla.Client.Consuming.Shares;
using Ottla.Client.Settings;
using static Ottla.Client.OptionProperties;

namespace Ottla.Client;

/// <summary>Where a consumer starts in a partition that has no valid committed offset.</summary>
public enum KafkaOffsetReset
{
    /// <summary>At the oldest record.</summary>
    Earliest,

    /// <summary>At the end, so that only new records are read.</summary>
    Latest,

    /// <summary>Nowhere: consuming throws a <see cref="BrokerException"/>.</summary>
    None,
}

/// <summary>Which records of transactions a consumer reads.</summary>
public enum KafkaIsolationLevel
{
    /// <summary>Only those of committed transactions.</summary>
    ReadCommitted,

    /// <summary>Also those of open and aborted transactions.</summary>
    ReadUncommitted,
}

/// <summary>The protocol by which a group assigns partitions.</summary>
public enum KafkaGroupProtocol
{
    /// <summary>The classic protocol, which every broker supports.</summary>
    Classic,

    /// <summary>Incremental assignment by the broker (KIP-848). It needs Ottla or Kafka 4.</summary>
    Consumer,
}

/// <summary>Options of a consumer that can be bound from configuration.</summary>
public class KafkaConsumerOptions
{
    /// <summary>
    /// Where to start without a committed offset. The default is the oldest record, so that none is missed.
    /// </summary>
    public KafkaOffsetReset AutoOffsetReset
    {
        get => ChosenOffsetReset ?? KafkaOffsetReset.Earliest;
        set => ChosenOffsetReset = value;
    }

    /// <summary>Which records of transactions are read. The default is the committed ones.</summary>
    public KafkaIsolationLevel IsolationLevel
    {
        get => ChosenIsolationLevel ?? KafkaIsolationLevel.ReadCommitted;
        set => ChosenIsolationLevel = value;
    }

    /// <summary>The group protocol. The default is the classic one.</summary>
    public KafkaGroupProtocol GroupProtocol { get; set; }

    /// <summary>Makes the consumer a static member, which keeps its partitions across a restart.</summary>
    public string? GroupInstanceId { get; set; }

    /// <summary>
    /// Whether finished records, which the application has processed, are committed automatically. The default is true.
    /// </summary>
    public bool AutoCommit { get; set; } = true;

    /// <summary>
    /// How often finished records are committed while consuming. The default is one second; zero commits every record.
    /// </summary>
    public TimeSpan AutoCommitInterval { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long the application may take for one record before the consumer leaves its group. The default is 5 minutes.
    /// </summary>
    public TimeSpan MaxPollInterval { get; set; } = TimeSpan.FromMinutes(5);

    /// <summary>
    /// How long a classic group waits for a heartbeat before it removes the consumer. The default is 45 seconds.
    /// </summary>
    public TimeSpan SessionTimeout { get; set; } = TimeSpan.FromSeconds(45);

    /// <summary>How often the consumer sends a heartbeat to a classic group. The default is 3 seconds.</summary>
    public TimeSpan HeartbeatInterval { get; set; } = TimeSpan.FromSeconds(3);

    /// <summary>
    /// How long a broker waits for records before it responds to a fetch. The default is 500 milliseconds.
    /// </summary>
    public TimeSpan FetchMaxWait { get; set; } = TimeSpan.FromMilliseconds(500);

    /// <summary>The bytes to fetch from one partition at a time. The default is 1 MiB.</summary>
    public int MaxPartitionFetchSize { get; set; } = 1 << 20;

    /// <summary>
    /// The most records to decode, or for a share consumer to acquire, at a time. The default is 500.
    /// </summary>
    public int MaxPollRecords { get; set; } = 500;

    /// <summary>
    /// Null unless the application has set the option. A share consumer ignores the option, and warns if it was set.
    /// </summary>
    internal KafkaOffsetReset? ChosenOffsetReset { get; private set; }

    /// <inheritdoc cref="ChosenOffsetReset"/>
    internal KafkaIsolationLevel? ChosenIsolationLevel { get; private set; }

    /// <summary>
    /// Changes the final options, after the client's properties were applied. A hosted consumer, which runs as a .NET
    /// background service, uses it to enforce the settings that it depends on.
    /// </summary>
    internal Func<ConsumerOptions, ConsumerOptions>? OverrideFinalOptions { get; set; }

    internal T CopyTo<T>(T other)
        where T : KafkaConsumerOptions
    {
        other.ChosenOffsetReset = ChosenOffsetReset;
        other.ChosenIsolationLevel = ChosenIsolationLevel;
        other.GroupProtocol = GroupProtocol;
        other.GroupInstanceId = GroupInstanceId;
        other.AutoCommit = AutoCommit;
        other.AutoCommitInterval = AutoCommitInterval;
        other.MaxPollInterval = MaxPollInterval;
        other.SessionTimeout = SessionTimeout;
        other.HeartbeatInterval = HeartbeatInterval;
        other.FetchMaxWait = FetchMaxWait;
        other.MaxPartitionFetchSize = MaxPartitionFetchSize;
        other.MaxPollRecords = MaxPollRecords;
        return other;
    }

    /// <summary>Builds and validates the options of the low-level consumer.</summary>
    /// <param name="overrides">
    /// The client's properties: settings by their Kafka names, which override these options.
    /// </param>
    internal ConsumerOptions ToConsumerOptions(string? groupId, IDictionary<string, string> overrides)
    {
        var options = ConsumerOptions.From(ToSettings(overrides)) with { GroupId = groupId };
        OptionChecks.Require(
            options.HeartbeatIntervalMs < options.SessionTimeoutMs,
            nameof(HeartbeatInterval),
            HeartbeatInterval,
            "it must be less than SessionTimeout"
        );
        options.Validate();
        return OverrideFinalOptions?.Invoke(options) ?? options;
    }

    internal ShareConsumerOptions ToShareOptions(string groupId, IDictionary<string, string> overrides) =>
        ShareConsumerOptions.From(ToSettings(new Dictionary<string, string>(overrides) { ["group.id"] = groupId }));

    private ClientSettings ToSettings(IDictionary<string, string> overrides) =>
        ToProperties(overrides).ApplyOverrides(overrides);

    /// <summary>
    /// Converts the options to Kafka's property names. The overrides only select the group protocol here. With the
    /// consumer protocol, the session timeout and heartbeat interval are left out, because the broker sets them.
    /// </summary>
    internal OptionProperties ToProperties(IDictionary<string, string> overrides)
    {
        OptionChecks.NotEmpty(GroupInstanceId);
        var protocol = overrides.TryGetValue("group.protocol", out var given)
            ? given
            : NameOfEnumValue(GroupProtocol, ["classic", "consumer"]);
        var isClassic = !string.Equals(protocol, "consumer", StringComparison.OrdinalIgnoreCase);
        return new OptionProperties
        {
            ["auto.offset.reset"] = NameOfEnumValue(AutoOffsetReset, ["earliest", "latest", "none"]),
            ["isolation.level"] = NameOfEnumValue(IsolationLevel, ["read_committed", "read_uncommitted"]),
            ["group.protocol"] = protocol,
            ["group.instance.id"] = GroupInstanceId,
            ["enable.auto.commit"] = AutoCommit ? "true" : "false",
            ["auto.commit.interval.ms"] = ValidatedMilliseconds(AutoCommitInterval, least: 0),
            ["max.poll.interval.ms"] = ValidatedMilliseconds(MaxPollInterval, least: 1),
            ["session.timeout.ms"] = isClassic ? ValidatedMilliseconds(SessionTimeout, least: 1) : null,
            ["heartbeat.interval.ms"] = isClassic ? ValidatedMilliseconds(HeartbeatInterval, least: 1) : null,
            ["fetch.max.wait.ms"] = ValidatedMilliseconds(FetchMaxWait, least: 0),
            ["max.partition.fetch.bytes"] = ValidatedNumber(MaxPartitionFetchSize, least: 1),
            ["share.acquire.mode"] = "record_limit",
            ["max.poll.records"] = ValidatedNumber(MaxPollRecords, least: 1),
        };
    }
}

/// <summary>Options of one consumer. They start as a copy of <see cref="KafkaClientOptions.Consumer"/>.</summary>
/// <remarks>
/// The rebalance callbacks run between two records and may call the consumer, except to close it or to unsubscribe.
/// An exception from a callback is thrown from the consume loop. A share consumer has no rebalance callbacks.
/// </remarks>
public sealed class KafkaConsumerOptions<TKey, TValue> : KafkaConsumerOptions
{
    /// <summary>
    /// The deserializer of keys. Null uses the built-in one for the type; see <see cref="KafkaSerializers"/>.
    /// </summary>
    public IKafkaDeserializer<TKey>? KeyDeserializer { get; set; }

    /// <summary>The deserializer of values. Null uses the built-in one for the type.</summary>
    public IKafkaDeserializer<TValue>? ValueDeserializer { get; set; }

    /// <summary>Called with newly assigned partitions before any of their records. This is the place to seek.</summary>
    public Func<
        IKafkaConsumer<TKey, TValue>,
        IReadOnlyList<KafkaPartition>,
        ValueTask
    >? OnPartitionsAssigned { get; set; }

    /// <summary>
    /// Called before partitions are taken away, and before their finished records are committed automatically.
    /// </summary>
    public Func<
        IKafkaConsumer<TKey, TValue>,
        IReadOnlyList<KafkaPartition>,
        ValueTask
    >? OnPartitionsRevoked { get; set; }

    /// <summary>
    /// Called when the group has removed the consumer, so that it cannot commit. Null calls
    /// <see cref="OnPartitionsRevoked"/>.
    /// </summary>
    public Func<IKafkaConsumer<TKey, TValue>, IReadOnlyList<KafkaPartition>, ValueTask>? OnPartitionsLost { get; set; }
}
