using Ottla.Metadata.Control;

namespace Ottla.Backup;

/// <summary>A selection of topics, as the user wrote it and as a predicate.</summary>
internal sealed record TopicPattern(string Text, Func<string, bool> Matches)
{
    /// <summary>The alternatives that are plain names. The others would hide a typing error in one of them.</summary>
    public IEnumerable<string> Names => Text.Replace(',', '|').Split('|', StringSplitOptions.TrimEntries)
        .Where(name => TopicName.WhyInvalid(name) is null && Matches(name));
}
