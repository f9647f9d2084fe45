using System.Globalization;
using System.Text;
using Ottla.Client.Consuming;
using Ottla.Client.Producing;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Admin;

/// <summary>
/// Interprets a dead letter: a record in a dead-letter topic that stands for an original record which a group failed to
/// process.
/// </summary>
/// <remarks>
/// <para>
/// The letter's headers name the origin: the original's topic, partition and offset. The letter may or may not contain
/// a copy of the original's key and value.
/// </para>
/// <para>
/// There are two sets of headers. Brokers write those of KIP-1191 for share groups (<see cref="DeadLetters"/>). Hosted
/// consumers, which run as .NET background services, write their own (<see cref="HostedDeadLetters"/>).
/// </para>
/// </remarks>
internal sealed class DeadLetter(ConsumedRecord letter, bool isFromHostedConsumer)
{
    public ConsumedRecord Record => letter;

    /// <summary>Whether the letter is known to have the key, the value and the headers of the original.</summary>
    public bool HasCompleteCopy => isFromHostedConsumer && Header(letter, HostedDeadLetters.OmittedHeader) is null;

    /// <summary>Interprets a record as a dead letter of this group, or returns null if it is not one.</summary>
    public static DeadLetter? Of(ConsumedRecord record, string group)
    {
        if (Header(record, DeadLetters.GroupHeader) == group)
            return new DeadLetter(record, isFromHostedConsumer: false);
        return Header(record, HostedDeadLetters.GroupHeader) == group
            ? new DeadLetter(record, isFromHostedConsumer: true)
            : null;
    }

    /// <summary>
    /// Returns the original record's partition and offset, or null if those headers are missing or invalid.
    /// </summary>
    public (TopicPartition Partition, Offset Offset)? Origin()
    {
        var topic = Header(letter, isFromHostedConsumer ? HostedDeadLetters.TopicHeader : DeadLetters.TopicHeader);
        var partition = NumericHeader(
            isFromHostedConsumer ? HostedDeadLetters.PartitionHeader : DeadLetters.PartitionHeader
        );
        var offset = NumericHeader(isFromHostedConsumer ? HostedDeadLetters.OffsetHeader : DeadLetters.OffsetHeader);
        const int topicLengthMax = 249;
        if (topic is not { Length: > 0 and <= topicLengthMax } || partition is null || offset is null)
            return null;
        if (partition.Value < 0 || partition.Value > int.MaxValue || offset.Value < 0)
            return null;

        return (new TopicPartition(topic, (int)partition.Value), new Offset(offset.Value));
    }

    /// <summary>
    /// Builds the record to append to the original partition again. Returns null if the original is gone and the letter
    /// has no copy.
    /// </summary>
    /// <param name="found">
    /// The record that is now at the origin's offset, or null if there is none. It is not the original if the topic was
    /// recreated.
    /// </param>
    public ProducerRecord? BuildRecordToResend(TopicPartition origin, ConsumedRecord? found)
    {
        if (ChooseSource(found) is not { } source)
            return null;
        var prefix = isFromHostedConsumer ? HostedDeadLetters.HeaderPrefix : DeadLetters.HeaderPrefix;
        return new ProducerRecord(origin.Topic)
        {
            Partition = origin.Partition,
            Key = source.Key,
            Value = source.Value,
            Headers = Array.FindAll(source.Headers, header => !header.Key.StartsWith(prefix, StringComparison.Ordinal)),
        };
    }

    private static string? Header(ConsumedRecord record, string name) =>
        Array.FindLast(record.Headers, header => header.Key == name).Value is { } value
            ? Encoding.UTF8.GetString(value)
            : null;

    private static bool AreEqual(ReadOnlyMemory<byte>? left, ReadOnlyMemory<byte>? right)
    {
        if (left is null)
            return right is null;
        return right is not null && left.Value.Span.SequenceEqual(right.Value.Span);
    }

    /// <summary>
    /// Picks the dead letter or the record found at its origin. That record is used only if it matches whatever the
    /// letter has kept of the original.
    /// </summary>
    private ConsumedRecord? ChooseSource(ConsumedRecord? found)
    {
        if (HasCompleteCopy)
            return letter;
        // A hosted consumer omits the value of a record that is too large, so only the original can be resent. The
        // letter has the original's timestamp, which shows whether the found record is still that one.
        if (isFromHostedConsumer)
            return found?.TimestampMs == NumericHeader(HostedDeadLetters.TimestampHeader) ? found : null;

        // A broker's letter may consist of headers only. There is then nothing to compare with.
        var letterHasCopy = letter.Key is not null || letter.Value is not null;
        if (!letterHasCopy)
            return found;

        // Prefer the original, because the letter's copy may lack its headers.
        var isOriginal = found is not null && AreEqual(found.Key, letter.Key) && AreEqual(found.Value, letter.Value);
        return isOriginal ? found : letter;
    }

    private long? NumericHeader(string name) =>
        long.TryParse(Header(letter, name), CultureInfo.InvariantCulture, out var number) ? number : null;
}
