using System.Globalization;
using Ottla.Cli.Options;
using Ottla.Protocol.Primitives;

namespace Ottla.Cli.Tools.Filters;

/// <summary>
/// Selects partitions of the topics that match a pattern: all, an explicit set, or a range with an exclusive end.
/// </summary>
internal sealed class PartitionFilter
{
    private readonly TopicFilter? _topics;
    private readonly HashSet<int>? _partitions;
    private readonly int _start;
    private readonly int _endExclusive = int.MaxValue;

    private PartitionFilter(string topics, HashSet<int>? partitions, int start, int endExclusive)
    {
        if (topics.Length > 0)
            _topics = new TopicFilter(topics);
        (_partitions, _start, _endExclusive) = (partitions, start, endExclusive);
    }

    /// <summary>Combines the values of `--topic` and `--partitions`.</summary>
    /// <exception cref="ToolException">A partition is not a number.</exception>
    public static PartitionFilter[] Of(string? topics, string? partitions) =>
        [
            new PartitionFilter(
                topics ?? "",
                partitions is null ? null : ParsePartitions(partitions),
                start: 0,
                endExclusive: int.MaxValue
            ),
        ];

    /// <summary>Parses `topic`, `topic:3`, `topic:2-5`, `topic:2-` or `topic:-5`. The topic may be omitted.</summary>
    /// <exception cref="ToolException">The text is malformed.</exception>
    public static PartitionFilter Parse(string text)
    {
        var colon = text.LastIndexOf(':');
        if (colon < 0)
            return new PartitionFilter(text, partitions: null, start: 0, endExclusive: int.MaxValue);
        var (topics, range) = (text[..colon], text[(colon + 1)..]);
        var dash = range.IndexOf('-', StringComparison.Ordinal);
        if (dash < 0)
        {
            HashSet<int>? singlePartition = range.Length == 0 ? null : [ParseBound(range, text, defaultBound: 0)];
            return new PartitionFilter(topics, singlePartition, start: 0, endExclusive: int.MaxValue);
        }

        var start = ParseBound(range[..dash], text, defaultBound: 0);
        var endExclusive = ParseBound(range[(dash + 1)..], text, defaultBound: int.MaxValue);
        return new PartitionFilter(topics, partitions: null, start, endExclusive);
    }

    public bool Matches(string topic) => _topics?.Accepts(topic) ?? true;

    public bool Matches(TopicPartition partition)
    {
        if (!Matches(partition.Topic))
            return false;
        if (_partitions is not null)
            return _partitions.Contains(partition.Partition);
        return partition.Partition >= _start && partition.Partition < _endExclusive;
    }

    private static int ParseBound(string text, string rule, int defaultBound)
    {
        if (text.Length == 0)
            return defaultBound;

        return int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? number
            : throw new ToolException($"Invalid rule: {rule}");
    }

    private static HashSet<int> ParsePartitions(string text)
    {
        var numbers = new HashSet<int>();
        foreach (var word in JavaSyntax.Split(text, ','))
        {
            if (JavaSyntax.Int(word.Trim()) is not { } number || number < 0)
                throw new ToolException(
                    $"--partitions expects a comma separated list of numeric partition ids, but received: {text}"
                );
            numbers.Add(number);
        }

        return numbers;
    }
}
