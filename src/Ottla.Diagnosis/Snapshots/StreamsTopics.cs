namespace Ottla.Diagnosis.Snapshots;

/// <summary>
/// Recognizes the topics that Kafka Streams creates itself. One that is created by hand has the wrong partition count
/// or configs, and the application then refuses to start.
/// </summary>
internal static class StreamsTopics
{
    private static readonly string[] _suffixes = ["-repartition", "-changelog"];

    /// <summary>The topics of foreign-key joins.</summary>
    private static readonly string[] _infixes = ["-subscription-registration-", "-subscription-response-"];

    public static bool IsInternal(string topic) =>
        _suffixes.Any(suffix => topic.EndsWith(suffix, StringComparison.Ordinal))
        || _infixes.Any(infix => topic.Contains(infix, StringComparison.OrdinalIgnoreCase));
}
