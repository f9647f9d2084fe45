using System.Globalization;
using Ottla.Balancing.Model;
using Ottla.Protocol.Primitives;

namespace Ottla.Balancing.Execution;

/// <summary>
/// Computes the config changes that throttle a batch of moves (the balancer's partition reassignments) and remove the
/// previous batch's throttles. Throttles that an operator set are kept.
/// </summary>
/// <remarks>
/// <para>
/// A throttle has two parts in Kafka. A rate is a broker config, such as `leader.replication.throttled.rate`. A list is
/// a topic config, such as `leader.replication.throttled.replicas`, whose <c>partition:broker</c> entries select the
/// replicas that the rate applies to.
/// </para>
/// <para>
/// A process that takes over after a crash must know which rates and entries the balancer set, and Kafka has no place
/// to store that. So the lists also hold markers: entries with partition numbers that cannot exist, which brokers
/// ignore. For example, the list <c>0:1,2147483647:0,2147483646:4,5:4</c> consists of:
/// </para>
/// <list type="bullet">
/// <item><c>0:1</c>, the operator's entry.</item>
/// <item><c>2147483647:0</c>, the <see cref="Separator"/>. All entries after it are the balancer's.</item>
/// <item><c>2147483646:4</c>, a rate marker. It records that the balancer set the leader rate on broker 4.</item>
/// <item><c>5:4</c>, which throttles partition 5 on broker 4.</item>
/// </list>
/// <para>
/// An operator's `*` (all replicas) cannot be combined with other entries. In a leader list, it is replaced by the
/// topic's replicas while the moves run, and the <see cref="ExpandedWildcardMarker"/> records that it must be restored.
/// A follower list with `*` stays unchanged. Not thread-safe.
/// </para>
/// </remarks>
public sealed class MoveThrottles
{
    private const string Separator = "2147483647:0";
    private const string Wildcard = "*";

    /// <summary>
    /// Records that the entries before the separator are the expansion of the operator's <see cref="Wildcard"/>.
    /// </summary>
    private const string ExpandedWildcardMarker = "2147483647:1";

    /// <summary>Kafka's limit for a config value. An operator's list that leaves no space is kept as it is.</summary>
    private const int ValueCharsMax = short.MaxValue;

    /// <summary>
    /// The partition number of a rate marker for the leader rate. Those for the follower rate and the log directory
    /// rate count down from it, in the order of <see cref="ThrottleConfig.BrokerNames"/>.
    /// </summary>
    private const int FirstRateMarker = int.MaxValue - 1;

    /// <summary>
    /// The broker rate configs that the balancer set. They are also kept in memory, because the topic with the marker
    /// may be deleted, and a very long list has no space for one.
    /// </summary>
    private HashSet<ThrottleConfig> _balancerRates = [];

    /// <summary>
    /// Whether the balancer has throttled this partition, which shows that the balancer started its move.
    /// </summary>
    public static bool Covers(IReadOnlyDictionary<ThrottleConfig, string> current, TopicPartition partition)
    {
        foreach (var name in ThrottleConfig.TopicNames)
        {
            var list = current.GetValueOrDefault(ThrottleConfig.OfTopic(partition.Topic, name));
            if (BalancerEntries(list).Any(entry => entry.Partition == partition.Partition))
                return true;
        }

        return false;
    }

    /// <summary>The rates that the balancer set, according to the markers.</summary>
    public static IEnumerable<ThrottleConfig> MarkedRates(IReadOnlyDictionary<ThrottleConfig, string> current) =>
        current.Where(config => config.Key.Topic is not null).SelectMany(config => DecodeRateMarkers(config.Value));

    /// <summary>
    /// A warning for the operator if rates that the balancer did not set apply to the moves of the last update;
    /// otherwise null.
    /// </summary>
    public string? OverrideWarning { get; private set; }

    /// <summary>Computes the changes that throttle exactly these moves.</summary>
    /// <param name="current">
    /// The throttle configs that are set now. A rate that a broker inherits counts as set.
    /// </param>
    /// <param name="moves">Empty to remove all of the balancer's throttles.</param>
    /// <returns>
    /// The changes, which must be applied in this order. If the caller crashes partway, every rate that the balancer
    /// set then still has its marker.
    /// </returns>
    public List<ThrottleChange> Update(
        IReadOnlyDictionary<ThrottleConfig, string> current,
        IReadOnlyList<PartitionMove> moves,
        long bytesPerSecond
    ) => Update(current, moves, bytesPerSecond, replicasOf: null);

    /// <summary>
    /// Like the other overload, but also expands an operator's `*` in a leader list. <paramref name="replicasOf"/>
    /// lists a topic's replicas for that purpose.
    /// </summary>
    public List<ThrottleChange> Update(
        IReadOnlyDictionary<ThrottleConfig, string> current,
        IReadOnlyList<PartitionMove> moves,
        long bytesPerSecond,
        Func<string, IEnumerable<(int Partition, int Broker)>>? replicasOf
    )
    {
        _balancerRates.UnionWith(MarkedRates(current));
        // Only a move that copies data to a broker or a log directory needs a throttle.
        var copyingMoves = moves.Where(move => move.Receivers.Any()).ToList();
        // The balancer sets a rate only if it already owns it or the rate is unset.
        var ratesToSet = copyingMoves
            .SelectMany(RateConfigsOf)
            .Where(rate => _balancerRates.Contains(rate) || !current.ContainsKey(rate))
            .ToHashSet();
        var replicaLists = BuildReplicaLists(current, copyingMoves, ratesToSet, replicasOf);

        var rateValue = bytesPerSecond.ToString(CultureInfo.InvariantCulture);
        var changes = ChangesInSafeOrder(current, replicaLists, ratesToSet, rateValue);
        _balancerRates = ratesToSet;

        // The other rates that the moves need belong to the operator, and apply instead of the requested rate.
        var overridingRates = copyingMoves
            .SelectMany(RateConfigsOf)
            .Except(ratesToSet)
            .Where(config => current[config] != rateValue)
            .ToList();
        OverrideWarning = DescribeOverrides(overridingRates, current, rateValue);
        return changes.FindAll(change => change.Value != current.GetValueOrDefault(change.Config));
    }

    /// <summary>
    /// Lists the changes from the previous batch's throttles to the new ones. A rate is set only after its marker is
    /// written, and is removed before its marker is.
    /// </summary>
    private List<ThrottleChange> ChangesInSafeOrder(
        IReadOnlyDictionary<ThrottleConfig, string> current,
        Dictionary<ThrottleConfig, string> replicaLists,
        HashSet<ThrottleConfig> ratesToSet,
        string rateValue
    )
    {
        var obsoleteRates = _balancerRates.Except(ratesToSet);
        var obsoleteLists = current.Where(config =>
            config.Key.Topic is not null && !replicaLists.ContainsKey(config.Key) && BalancerEntries(config.Value).Any()
        );
        return
        [
            .. obsoleteRates.Select(config => new ThrottleChange(config, Value: null)),
            .. replicaLists.Select(list => new ThrottleChange(list.Key, list.Value)),
            .. ratesToSet.Select(config => new ThrottleChange(config, rateValue)),
            .. obsoleteLists.Select(config => new ThrottleChange(config.Key, WithoutBalancerEntries(config.Value))),
        ];
    }

    /// <summary>
    /// Builds the new leader and follower lists of throttled replicas for each topic that has a move.
    /// </summary>
    private static Dictionary<ThrottleConfig, string> BuildReplicaLists(
        IReadOnlyDictionary<ThrottleConfig, string> current,
        List<PartitionMove> copyingMoves,
        HashSet<ThrottleConfig> ratesToSet,
        Func<string, IEnumerable<(int Partition, int Broker)>>? replicasOf
    )
    {
        var replicaLists = new Dictionary<ThrottleConfig, string>();
        foreach (var topic in copyingMoves.GroupBy(move => move.Partition.Topic))
        {
            var markers = topic.SelectMany(RateConfigsOf).Where(ratesToSet.Contains).Select(MarkerOf).ToList();
            var existingReplicas = topic.SelectMany(move => Entries(move, move.From));
            var newReplicas = topic.SelectMany(move => Entries(move, move.Adding));
            AddReplicaList(
                ThrottleConfig.OfTopic(topic.Key, ThrottleConfig.LeaderReplicas),
                markers.Concat(existingReplicas)
            );
            AddReplicaList(
                ThrottleConfig.OfTopic(topic.Key, ThrottleConfig.FollowerReplicas),
                markers.Concat(newReplicas)
            );
        }

        return replicaLists;

        void AddReplicaList(ThrottleConfig config, IEnumerable<string> entries)
        {
            var operatorEntries = OperatorEntries(current.GetValueOrDefault(config));
            if (operatorEntries is [Wildcard] && config.Name == ThrottleConfig.LeaderReplicas && replicasOf is not null)
            {
                operatorEntries =
                [
                    .. replicasOf(config.Topic!).Select(replica => Entry(replica.Partition, replica.Broker)),
                ];
                entries = entries.Prepend(ExpandedWildcardMarker);
            }

            var list = string.Join(',', operatorEntries.Append(Separator).Concat(entries.Distinct()));
            // An unexpanded `*` already throttles every replica, so the list needs no change.
            var throttlesAllReplicas = operatorEntries is [Wildcard];
            var fitsInConfigValue = list.Length <= ValueCharsMax;
            if (!throttlesAllReplicas && fitsInConfigValue)
                replicaLists[config] = list;
        }
    }

    private static string? DescribeOverrides(
        List<ThrottleConfig> overridingRates,
        IReadOnlyDictionary<ThrottleConfig, string> current,
        string rateValue
    )
    {
        if (overridingRates is not [var first, ..])
            return null;
        var brokers = string.Join(", ", overridingRates.Select(config => config.Broker).Distinct().Order());
        return $"Rates that were already set apply instead of the throttle of {rateValue} bytes per second on broker "
            + $"{brokers}, such as {first.Name}={current[first]}. "
            + "If they are left over, remove them from these brokers or the cluster's defaults with "
            + "ottla configs --bootstrap-server HOST:PORT --alter --delete-config.";
    }

    /// <summary>
    /// The broker configs that limit a move's speed: the leader and follower rates of all its brokers if it adds a
    /// replica, and the log directory rate of each broker on which it changes the directory.
    /// </summary>
    private static IEnumerable<ThrottleConfig> RateConfigsOf(PartitionMove move)
    {
        if (move.Adding.Any())
        {
            foreach (var broker in move.From.Union(move.To))
            {
                yield return ThrottleConfig.OfBroker(broker, ThrottleConfig.LeaderRate);
                yield return ThrottleConfig.OfBroker(broker, ThrottleConfig.FollowerRate);
            }
        }

        foreach (var disk in move.Disks)
            yield return ThrottleConfig.OfBroker(disk.Broker, ThrottleConfig.DirectoryRate);
    }

    private static IEnumerable<string> Entries(PartitionMove move, IEnumerable<int> brokers) =>
        brokers.Select(broker => Entry(move.Partition.Partition, broker));

    /// <summary>
    /// Encodes "the balancer set this rate" as a list entry: the fake partition number selects the rate config, and the
    /// broker ID is the real one.
    /// </summary>
    private static string MarkerOf(ThrottleConfig rate)
    {
        var index = ThrottleConfig.BrokerNames.TakeWhile(name => name != rate.Name).Count();
        return Entry(FirstRateMarker - index, rate.Broker);
    }

    /// <summary>The list with only the operator's entries, or null if it has none.</summary>
    private static string? WithoutBalancerEntries(string list)
    {
        var operatorEntries = OperatorEntries(list);
        return operatorEntries.Length > 0 ? string.Join(',', operatorEntries) : null;
    }

    /// <summary>Decodes the markers of one list. It is the reverse of <see cref="MarkerOf"/>.</summary>
    private static IEnumerable<ThrottleConfig> DecodeRateMarkers(string list) =>
        from entry in BalancerEntries(list)
        let index = FirstRateMarker - entry.Partition
        where index >= 0 && index < ThrottleConfig.BrokerNames.Count
        select ThrottleConfig.OfBroker(entry.Broker, ThrottleConfig.BrokerNames[index]);

    private static string Entry(int partition, int broker) =>
        string.Create(CultureInfo.InvariantCulture, $"{partition}:{broker}");

    private static string[] Split(string? list) =>
        list?.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries) ?? [];

    /// <summary>
    /// The list as the operator wrote it: the entries before the separator, or `*` if they are its expansion.
    /// </summary>
    private static string[] OperatorEntries(string? list) =>
        Split(list).Contains(ExpandedWildcardMarker)
            ? [Wildcard]
            : [.. Split(list).TakeWhile(entry => entry != Separator)];

    /// <summary>
    /// The balancer's entries of a list: the separator and everything after it, including the markers.
    /// </summary>
    private static IEnumerable<(int Partition, int Broker)> BalancerEntries(string? list)
    {
        foreach (var entry in Split(list).SkipWhile(entry => entry != Separator))
        {
            if (
                entry.Split(':') is [var left, var right]
                && int.TryParse(left, NumberStyles.None, CultureInfo.InvariantCulture, out var partition)
                && int.TryParse(right, NumberStyles.None, CultureInfo.InvariantCulture, out var broker)
            )
                yield return (partition, broker);
        }
    }
}
