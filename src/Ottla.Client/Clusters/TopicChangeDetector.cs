using Ottla.Network.Links;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Clusters;

/// <summary>
/// Detects that a consumer's topic or partition is missing, or that a topic was deleted and created again. It warns the
/// application once about each case, through the callback <see cref="ClientOptions.Waiting"/>. It is not thread-safe.
/// </summary>
internal sealed class TopicChangeDetector(Cluster cluster)
{
    /// <summary>
    /// How long a topic must be missing before it is reported. A topic that the broker creates on demand is missing
    /// from the first responses too.
    /// </summary>
    private const int GraceMs = 1_500;

    /// <summary>When to report each missing topic or partition. Null once it has been reported.</summary>
    private readonly Dictionary<string, Deadline?> _warningDeadlines = [];

    private readonly Dictionary<string, Uuid> _lastSeenTopicIds = [];
    private readonly HashSet<string> _recreated = [];

    public bool WasRecreated(string topic) => _recreated.Contains(topic);

    /// <summary>
    /// Reports each topic or partition that has been missing for the grace period. Call it after their metadata was
    /// refreshed.
    /// </summary>
    public void WarnAboutMissing(IEnumerable<string> topics, IEnumerable<TopicPartition> partitions)
    {
        var metadata = cluster.Metadata;
        var missingTopics = topics.Where(topic =>
            metadata.Topics.GetValueOrDefault(topic)?.Error == ErrorCode.UnknownTopicOrPartition
        );
        var missingPartitions = partitions.Where(p =>
            metadata.Topic(p.Topic) is not null && metadata.Partition(p) is null
        );
        HashSet<string> missingNames =
        [
            .. missingTopics.Select(topic => $"Topic {topic}"),
            .. missingPartitions.Select(p => $"Partition {p}"),
        ];
        foreach (var noLongerMissing in _warningDeadlines.Keys.Except(missingNames).ToList())
            _warningDeadlines.Remove(noLongerMissing);
        foreach (var name in missingNames)
        {
            _warningDeadlines.TryAdd(name, Deadline.In(cluster.Platform.Time, GraceMs));
            var isWarningDue = _warningDeadlines[name] is { Passed: true };
            if (!isWarningDue)
                continue;
            _warningDeadlines[name] = null;
            cluster.Options.Waiting?.Invoke(
                $"{name} does not exist, and the consumer waits for it. Check the name, or create it."
            );
        }
    }

    /// <summary>
    /// Returns a topic's current ID, and reports if it has changed. Null if the topic is missing, or the cluster has no
    /// topic IDs.
    /// </summary>
    public Uuid? ObserveTopicId(string topic)
    {
        var id = cluster.Metadata.Topic(topic)?.Id ?? default;
        if (id == default)
            return null;
        if (_lastSeenTopicIds.TryGetValue(topic, out var known) && known != id)
        {
            _recreated.Add(topic);
            cluster.Options.Waiting?.Invoke(
                $"Topic {topic} was deleted and created again (its ID changed from {known} to {id}). The old positions are discarded."
            );
        }

        return _lastSeenTopicIds[topic] = id;
    }
}
