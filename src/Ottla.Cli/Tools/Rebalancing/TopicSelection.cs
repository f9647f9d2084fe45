using Ottla.Balancing.Admin;
using Ottla.Cli.Options;
using Ottla.Cli.Tools.Filters;
using Ottla.Runtime.Text;

namespace Ottla.Cli.Tools.Rebalancing;

/// <summary>
/// The topics to rebalance. `--topic` gives names, and `--topics` and `--exclude-topics` give comma-separated names or
/// regular expressions.
/// </summary>
internal sealed class TopicSelection(
    IReadOnlyList<string> names,
    IReadOnlyList<string> included,
    IReadOnlyList<string> excluded
)
{
    private readonly List<Entry> _included = [.. Parse("--topic", names), .. Parse("--topics", included)];
    private readonly List<Entry> _excluded = Parse("--exclude-topics", excluded);

    /// <param name="Pattern">Null for a topic name, in which a dot is not a wildcard.</param>
    private sealed record Entry(string Option, string Text, TopicFilter? Pattern)
    {
        public bool Matches(string topic) => Pattern is null ? topic == Text : Pattern.Accepts(topic);
    }

    public bool SelectsAllTopics => _included.Count + _excluded.Count == 0;

    public bool Contains(string topic) =>
        (_included.Count == 0 || _included.Exists(entry => entry.Matches(topic)))
        && !_excluded.Exists(entry => entry.Matches(topic));

    /// <summary>
    /// Returns an error message, or null if the selection is valid. Every entry must match a topic, because after a
    /// misspelled exclusion the tool would move the topic that the user meant to exclude. Hidden topics are those that
    /// the user may not describe.
    /// </summary>
    public string? FindValidationError(ClusterSnapshot snapshot)
    {
        var visible = snapshot.Metadata.Topics.Keys.ToList();
        foreach (var entry in _included.Concat(_excluded))
        {
            if (visible.Exists(entry.Matches) || snapshot.HiddenTopics.Names.Any(entry.Matches))
                continue;

            var hint = SpellingSuggestion.FindClosest(entry.Text, visible) is { } nearest
                ? $" Did you mean {nearest}?"
                : "";
            return $"'{entry.Text}' in {entry.Option} matches no topic.{hint}";
        }

        if (_included.Count > 0 && snapshot.HiddenTopics.Names.Any(Contains))
            return $"--topics selects topics that this user may not describe: {NameList.Of(snapshot.HiddenTopics.Names.Where(Contains))}.";
        if (!SelectsAllTopics && !visible.Exists(Contains))
            return "--exclude-topics leaves no topic to rebalance.";
        return null;
    }

    private static List<Entry> Parse(string option, IReadOnlyList<string> lists)
    {
        var entries = new List<Entry>();
        foreach (var text in lists.SelectMany(TopicFilter.SplitList))
        {
            if (text.Length == 0)
                throw new OptionException(
                    $"{option} takes topic names or regular expressions, and one of them is empty."
                );
            var isName = text.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '.' or '_' or '-');
            entries.Add(new Entry(option, text, isName ? null : TopicFilter.WithQuantifiers(text)));
        }

        return entries;
    }
}
