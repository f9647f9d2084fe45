using Ottla.Cli.Options;
using Ottla.Protocol.Primitives;

namespace Ottla.Cli.Tools.Groups;

/// <summary>A `--topic` value: a topic, or `topic:0,1` for specific partitions.</summary>
/// <param name="Partitions">Null selects all partitions.</param>
internal sealed record PartitionSelection(string Topic, IReadOnlyList<int>? Partitions)
{
    /// <exception cref="ToolException">The partition list is invalid.</exception>
    public static IReadOnlyList<PartitionSelection> Parse(IReadOnlyList<string> texts) => [.. texts.Select(Parse)];

    public bool Contains(TopicPartition partition) =>
        partition.Topic == Topic && (Partitions?.Contains(partition.Partition) ?? true);

    private static PartitionSelection Parse(string text)
    {
        var colon = text.IndexOf(':', StringComparison.Ordinal);
        if (colon < 0)
            return new PartitionSelection(text, null);
        var partitions = new List<int>();
        foreach (var word in JavaSyntax.Split(text[(colon + 1)..], ','))
        {
            if (JavaSyntax.Int(word.Trim()) is not { } partition || partition < 0)
                throw new ToolException($"Invalid topic arg '{text}', expected topic name or topic:partitions");
            partitions.Add(partition);
        }

        return new PartitionSelection(text[..colon], partitions);
    }
}
