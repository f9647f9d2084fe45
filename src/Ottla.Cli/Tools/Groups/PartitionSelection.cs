using Ottla.Cli.Options;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Protocol.Primitives;

namespace Ottla.Cli.Tools.Groups;

/// <summary>A `--topic` value: a topic, or `topic:0,1` for specific partitions.</summary>
/// <param name="Partitions">Null selects all partitions.</param>
internal sealed record PartitionSelection(string Topic, IReadOnlyList<int>? Partitions)
{
    /// <exception cref="ToolException">The partition list is invalid.</exception>
    public static IReadOnlyList<PartitionSelection> Parse(IReadOnlyList<string> texts) => [.. texts.Select(Parse)];

    /// <summary>Returns the partitions that `--topic` values select.</summary>
    /// <exception cref="BrokerException">A topic cannot be described.</exception>
    /// <exception cref="ToolException">A partition list is invalid, or a partition does not exist.</exception>
    public static async Task<List<TopicPartition>> Resolve(
        AdminClient admin,
        IReadOnlyList<string> texts,
        CancellationToken cancellation
    )
    {
        var partitions = new List<TopicPartition>();
        foreach (var selection in Parse(texts))
        {
            var described = await admin.DescribeTopics([selection.Topic], cancellation: cancellation);
            if (described is not [var topic, ..])
                throw new BrokerException(ErrorCode.UnknownTopicOrPartition);
            BrokerException.ThrowIf(topic.Error);
            if (selection.Partitions is { } chosen)
                RequirePartitionsExist(chosen, topic);
            var indexes = selection.Partitions ?? topic.Partitions.Select(p => p.Index);
            partitions.AddRange(indexes.Select(p => new TopicPartition(topic.Name, p)));
        }

        return [.. partitions.Distinct()];
    }

    public bool Contains(TopicPartition partition) =>
        partition.Topic == Topic && (Partitions?.Contains(partition.Partition) ?? true);

    private static void RequirePartitionsExist(IReadOnlyList<int> indexes, TopicDescription topic)
    {
        var absent = indexes
            .Where(index => index >= topic.Partitions.Count)
            .Select(index => $"{topic.Name}-{index}")
            .ToList();
        if (absent.Count > 0)
            throw new ToolException($"The partitions \"{string.Join(",", absent)}\" do not exist");
    }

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
