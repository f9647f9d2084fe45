using Ottla.Protocol.Primitives;

namespace Ottla.Client.Consuming;

/// <summary>
/// The topics that a consumer subscribes to: a list of names, a client-side predicate or a server-side pattern.
/// </summary>
internal sealed class Subscription(IReadOnlyList<string>? names, Func<string, bool>? predicate, string? pattern = null)
{
    /// <summary>The RE2 pattern that the coordinator evaluates.</summary>
    public string? Pattern => pattern;

    /// <summary>The topics to request metadata for, or null for all topics.</summary>
    public IReadOnlyList<string>? Names => names;

    /// <summary>
    /// Returns the subscribed topic names. The list is empty for a server-side pattern, which the coordinator resolves.
    /// </summary>
    public IReadOnlyList<string> ResolveTopics(Clusters.ClusterMetadata metadata, bool excludeInternal)
    {
        if (names is not null)
            return names;
        if (predicate is null)
            return [];
        var subscribed = metadata.Topics.Values.Where(topic =>
        {
            var isExcluded = excludeInternal && topic.IsInternal;
            return topic.Error == ErrorCode.None && !isExcluded && predicate(topic.Name);
        });
        return [.. subscribed.Select(topic => topic.Name).Order(StringComparer.Ordinal)];
    }
}
