using System.Globalization;
using Ottla.Cli.Options;
using Ottla.Protocol.Primitives;
using Ottla.RecordSets.Reading;

namespace Ottla.Cli.Tools.RecordSets;

/// <summary>The text of `--resume`: the remaining offsets of a copy, as in `orders:0:120-500,orders:1:0-480`.</summary>
internal static class ResumePoint
{
    public static string Format(IEnumerable<OffsetRange> ranges) =>
        string.Join(
            ',',
            ranges.Select(range => $"{range.Partition.Topic}:{range.Partition.Partition}:{range.From}-{range.To}")
        );

    /// <exception cref="ToolException">The text is invalid.</exception>
    public static List<OffsetRange> Parse(string text)
    {
        var ranges = text.Split(',').Select(ParseRange).ToList();
        if (ranges.DistinctBy(range => range.Partition).Count() < ranges.Count)
            throw new ToolException("--resume names a partition twice.");
        return ranges;
    }

    private static OffsetRange ParseRange(string text)
    {
        if (
            text.Split(':') is [var topic, var partitionText, var offsets]
            && offsets.Split('-') is [var fromText, var toText]
            && int.TryParse(partitionText, NumberStyles.None, CultureInfo.InvariantCulture, out var partition)
            && long.TryParse(fromText, NumberStyles.None, CultureInfo.InvariantCulture, out var from)
            && long.TryParse(toText, NumberStyles.None, CultureInfo.InvariantCulture, out var to)
        )
            return new OffsetRange(new TopicPartition(topic, partition), new Offset(from), new Offset(to));
        throw new ToolException($"Invalid range '{text}' in --resume. Expected TOPIC:PARTITION:FROM-UNTIL.");
    }
}
