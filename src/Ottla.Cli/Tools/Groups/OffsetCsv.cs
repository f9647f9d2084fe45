using Ottla.Cli.Options;
using Ottla.Client.Admin;
using Ottla.Client.Clusters;
using Ottla.Protocol.Primitives;

namespace Ottla.Cli.Tools.Groups;

/// <summary>
/// The offsets that --export prints and --from-file reads. The group column is optional when there is one group.
/// </summary>
internal sealed class OffsetCsv
{
    private readonly string _path;
    private readonly ILookup<string, OffsetRow> _rowsByGroup;
    private ClusterMetadata? _metadata;

    private OffsetCsv(string path, IEnumerable<OffsetRow> rows) =>
        (_path, _rowsByGroup) = (path, rows.ToLookup(row => row.Group!));

    /// <param name="groups">The groups to reset. The file must have offsets for at least one of them.</param>
    /// <param name="needsGroupColumn">The options can select several groups, so each row must name its group.</param>
    /// <exception cref="InputFileException">The file is unreadable, invalid or ambiguous.</exception>
    public static OffsetCsv Read(
        string path,
        IReadOnlyList<string> groups,
        CliContext context,
        bool needsGroupColumn = false
    )
    {
        void WarnOfSkippedLine(int line, string reason) => context.Warn($"{path}, line {line} {reason}.");

        var rows = InputFile.ReadText(path, context, text => OffsetFileParser.Parse(text, WarnOfSkippedLine));
        // A file can have several headers, so any row may lack the group.
        if (needsGroupColumn && rows.FirstOrDefault(row => row.Group is null) is { } withoutGroup)
            throw new InputFileException(
                path,
                withoutGroup.Line,
                "there is no group column. For several groups, each row must be GROUP,TOPIC,PARTITION,OFFSET"
            );
        var csv = new OffsetCsv(path, rows.Select(row => row with { Group = row.Group ?? groups[0] }));
        if (!groups.Any(csv.HasGroup))
        {
            throw new InputFileException(
                path,
                rows[0].Line,
                $"No reset plan for group {string.Join(", ", groups)} found. The first row is for group {rows[0].Group}"
            );
        }

        csv.WarnOfOtherGroups(groups, context);
        return csv;
    }

    public static void Write(TextWriter output, string? group, IReadOnlyDictionary<TopicPartition, Offset> offsets)
    {
        var groupColumn = group is null ? "" : $"{Quoted(group)},";
        foreach (var (partition, offset) in offsets)
            output.WriteLine($"{groupColumn}{partition.Topic},{partition.Partition},{offset.Value}");
    }

    public bool HasGroup(string group) => _rowsByGroup.Contains(group);

    /// <summary>The rows for these topics and partitions.</summary>
    public OffsetCsv FilterTo(IReadOnlyList<PartitionSelection> scopes, CliContext context)
    {
        var rowsByIsSelected = _rowsByGroup
            .SelectMany(group => group)
            .ToLookup(row => scopes.Any(scope => scope.Contains(row.Partition)));
        foreach (var topic in rowsByIsSelected[false].GroupBy(row => row.Partition.Topic))
            WarnOfSkipped([.. topic], $"topic {topic.Key}", "--input-topics does not select them", context);

        return new(_path, rowsByIsSelected[true]);
    }

    /// <summary>The offsets of a group, after checking that each partition exists.</summary>
    /// <exception cref="InputFileException">A row names a partition that does not exist.</exception>
    public async Task<IReadOnlyDictionary<TopicPartition, long>> GetValidatedOffsets(
        string group,
        AdminClient admin,
        CancellationToken cancellation
    )
    {
        _metadata ??= await admin.DescribeAll(cancellation);
        var topics = _metadata.Topics;
        foreach (var row in _rowsByGroup[group])
        {
            if (!topics.TryGetValue(row.Partition.Topic, out var topic))
                throw new InputFileException(_path, row.Line, $"the topic '{row.Partition.Topic}' does not exist");
            if (topic.Error == ErrorCode.None && row.Partition.Partition >= topic.Partitions.Count)
                throw new InputFileException(_path, row.Line, $"the partition {row.Partition} does not exist");
        }

        return _rowsByGroup[group].ToDictionary(row => row.Partition, row => row.Offset);
    }

    private void WarnOfOtherGroups(IReadOnlyList<string> selected, CliContext context)
    {
        foreach (var other in _rowsByGroup.ExceptBy(selected, group => group.Key))
        {
            var similar = selected.FirstOrDefault(group => group.Equals(other.Key, StringComparison.OrdinalIgnoreCase));
            var reason = similar is null
                ? "that group is not selected. Name it with --group, which also works for a new group"
                : $"group IDs are case-sensitive, and {similar} is selected";
            WarnOfSkipped([.. other], $"group {other.Key}", reason, context);
        }
    }

    private void WarnOfSkipped(List<OffsetRow> rows, string subject, string reason, CliContext context) =>
        context.Warn($"{_path}, line {rows[0].Line}: {rows.Count} row(s) of {subject} are skipped, because {reason}.");

    /// <summary>Quotes a CSV field if necessary, because group IDs may contain commas.</summary>
    private static string Quoted(string text) =>
        text.AsSpan().IndexOfAny(",\" ") < 0 ? text : $"\"{text.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";
}
