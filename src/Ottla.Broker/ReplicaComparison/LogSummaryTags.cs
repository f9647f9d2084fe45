using System.Buffers.Binary;
using Ottla.Log.Checkpoints;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Broker.ReplicaComparison;

/// <summary>Requests the summary of another replica's log, and tells where the sender's log ends.</summary>
internal sealed record LogSummaryRequest(Uuid TopicId, LeaderEpoch LastEpoch, Offset End)
{
    public bool Matches(LogSummary summary) => summary.LastEpoch == LastEpoch && summary.End == End;
}

/// <summary>
/// Encodes the request for a log summary and its response, as tagged fields of a partition in ListOffsets.
/// </summary>
/// <remarks>
/// Each field is a sequence of big-endian int64 values. In the request, the topic ID precedes them, and in the
/// response, a count precedes the epochs and their start offsets. The published start follows them, and is optional.
/// Further values are ignored. Apache Kafka and earlier versions of Ottla ignore the request, and return only their log
/// end offset.
/// </remarks>
internal static class LogSummaryTags
{
    private const int Tag = 10_001;
    private const int RequestValues = 2;
    private const int ValuesBeforeEpochs = 6;

    public static List<UnknownTag> Write(LogSummaryRequest request)
    {
        var bytes = new byte[Uuid.Size + (RequestValues * sizeof(long))];
        request.TopicId.Write(bytes);
        WriteValues(bytes.AsSpan(Uuid.Size), [request.LastEpoch.Value, request.End.Value]);
        return [new(Tag, bytes)];
    }

    public static LogSummaryRequest? ReadRequest(List<UnknownTag>? tags)
    {
        var bytes = FindTagData(tags);
        if (bytes.Length < Uuid.Size + (RequestValues * sizeof(long)))
            return null;

        var values = bytes[Uuid.Size..];
        return new(Uuid.Read(bytes), LastEpoch: EpochAt(values, 0), End: OffsetAt(values, 1));
    }

    public static List<UnknownTag> Write(LogSummary summary)
    {
        long[] values =
        [
            summary.ConfirmedStart.Value,
            summary.End.Value,
            summary.LastEpoch.Value,
            summary.HighWatermark.Value,
            summary.FormerEnd.Value,
            summary.Epochs.Count,
            .. summary.Epochs.SelectMany(entry => (long[])[entry.Epoch.Value, entry.StartOffset.Value]),
            summary.PublishedStart.Value,
        ];
        var bytes = new byte[values.Length * sizeof(long)];
        WriteValues(bytes, values);
        return [new(Tag, bytes)];
    }

    public static LogSummary? ReadSummary(List<UnknownTag>? tags)
    {
        var values = FindTagData(tags);
        var epochValues = (values.Length / sizeof(long)) - ValuesBeforeEpochs;
        if (epochValues < 0)
            return null;

        var count = OffsetAt(values, ValuesBeforeEpochs - 1).Value;
        if (count < 0 || count > epochValues / 2)
            return null;

        List<EpochStart> epochs = [];
        for (var index = ValuesBeforeEpochs; epochs.Count < count; index += 2)
            epochs.Add(new(EpochAt(values, index), OffsetAt(values, index + 1)));
        var hasPublishedStart = epochValues > 2 * epochs.Count;
        return new LogSummary(
            ConfirmedStart: OffsetAt(values, 0),
            End: OffsetAt(values, 1),
            LastEpoch: EpochAt(values, 2),
            HighWatermark: OffsetAt(values, 3),
            FormerEnd: OffsetAt(values, 4)
        )
        {
            Epochs = epochs,
            PublishedStart = hasPublishedStart
                ? OffsetAt(values, ValuesBeforeEpochs + (2 * epochs.Count))
                : Offset.Zero,
        };
    }

    private static void WriteValues(Span<byte> bytes, ReadOnlySpan<long> values)
    {
        for (var i = 0; i < values.Length; i++)
            BinaryPrimitives.WriteInt64BigEndian(bytes[(i * sizeof(long))..], values[i]);
    }

    private static Offset OffsetAt(ReadOnlySpan<byte> values, int index) =>
        new(BinaryPrimitives.ReadInt64BigEndian(values[(index * sizeof(long))..]));

    private static LeaderEpoch EpochAt(ReadOnlySpan<byte> values, int index) => new((int)OffsetAt(values, index).Value);

    private static ReadOnlySpan<byte> FindTagData(List<UnknownTag>? tags) =>
        tags is null ? [] : tags.Find(static tag => tag.Tag == Tag).Data.Span;
}
