using Ottla.Broker.Coordination.Consumer.Patterns;

namespace Ottla.Broker.Coordination.Consumer;

/// <summary>Which topics a member's pattern stands for.</summary>
internal static class TopicRegex
{
    public static ResolvedRegex Resolve(TopicPattern pattern, ITopicCatalog topics, long nowMs)
    {
        var version = topics.Version;
        return new ResolvedRegex([.. topics.Names.Where(pattern.Matches).Order(StringComparer.Ordinal)], version, nowMs);
    }
}
