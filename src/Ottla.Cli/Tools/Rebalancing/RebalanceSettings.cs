namespace Ottla.Cli.Tools.Rebalancing;

/// <summary>The parsed options of `ottla rebalance`.</summary>
/// <param name="BrokersToDrain">The brokers named by --drain, whose replicas must all move to other brokers.</param>
/// <param name="ByteTolerance">
/// The fraction by which brokers' bytes may differ and still count as even, such as 0.1.
/// </param>
/// <param name="BytesPerSecond">The replication throttle for each broker.</param>
/// <param name="ListsMoves">Whether to print each partition's move instead of each broker's load.</param>
internal sealed record RebalanceSettings(
    int[] BrokersToDrain,
    bool IgnoresRacks,
    double ByteTolerance,
    long BytesPerSecond,
    bool ListsMoves
)
{
    public required TopicSelection Topics { get; init; }

    public required bool IsLeadersOnly { get; init; }

    /// <summary>
    /// Whether the run has no --drain, topic selection or --leaders-only. Such a run also moves replicas back to
    /// brokers that an earlier --drain emptied.
    /// </summary>
    public bool IsUnrestricted => BrokersToDrain.Length == 0 && Topics.SelectsAllTopics && !IsLeadersOnly;
}
