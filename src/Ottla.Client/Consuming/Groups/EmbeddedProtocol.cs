using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Client.Consuming.Groups;

/// <summary>
/// Encodes and decodes the subscriptions and assignments that are embedded in the classic group protocol. Each starts
/// with a version.
/// </summary>
internal static class EmbeddedProtocol
{
    private const short SubscriptionVersion = 3;
    private const short AssignmentVersion = 0;

    /// <param name="subscriber">The member's subscription, for the group leader.</param>
    /// <param name="isEagerSticky">
    /// Whether to put the previous assignment in the user data. The eager <c>sticky</c> assignor reads it there,
    /// because its members own no partitions when they join.
    /// </param>
    public static byte[] EncodeSubscription(Subscriber subscriber, string? rack = null, bool isEagerSticky = false)
    {
        var message = new ConsumerProtocolSubscription
        {
            Topics = [.. subscriber.Topics.Order(StringComparer.Ordinal)],
            UserData = default(ReadOnlyMemory<byte>?),
            OwnedPartitions = [],
            GenerationId = subscriber.Generation,
            RackId = rack,
        };
        if (isEagerSticky)
        {
            message.UserData = WriteStickyData(subscriber);
        }
        else
        {
            foreach (var topic in subscriber.Owned.GroupBy(p => p.Topic))
                message.OwnedPartitions.Add(
                    new() { Topic = topic.Key, Partitions = [.. topic.Select(p => p.Partition)] }
                );
        }

        return WriteWithVersion(message, SubscriptionVersion);
    }

    /// <summary>Decodes a member's subscription, which any Kafka client may have written.</summary>
    /// <exception cref="MalformedMessageException">The bytes are not a valid subscription.</exception>
    public static Subscriber DecodeSubscription(string memberId, string? instanceId, ReadOnlyMemory<byte> subscription)
    {
        var reader = new MessageReader(subscription);
        // Newer versions only append fields, so they can be read as the newest known version.
        var version = Math.Min(reader.ReadInt16(), ConsumerProtocolSubscription.Versions.Max);
        var message = ConsumerProtocolSubscription.Read(ref reader, version);
        var owned = message
            .OwnedPartitions.SelectMany(topic => topic.Partitions.Select(p => new TopicPartition(topic.Topic, p)))
            .ToList();
        var generation = message.GenerationId;
        // The eager sticky assignor sends its previous assignment in the user data instead.
        if (owned.Count == 0 && message.UserData is { Length: > 0 } data)
            (owned, generation) = ReadStickyData(data);
        return new Subscriber(memberId, instanceId, message.Topics) { Owned = owned, Generation = generation };
    }

    public static byte[] EncodeAssignment(IEnumerable<TopicPartition> partitions)
    {
        var message = new ConsumerProtocolAssignment();
        foreach (var topic in partitions.GroupBy(p => p.Topic))
            message.AssignedPartitions.Add(
                new ConsumerProtocolAssignment.TopicPartition
                {
                    Topic = topic.Key,
                    Partitions = [.. topic.Select(p => p.Partition)],
                }
            );
        return WriteWithVersion(message, AssignmentVersion);
    }

    public static List<TopicPartition> DecodeAssignment(ReadOnlyMemory<byte> assignment)
    {
        if (assignment.Length == 0)
            return [];
        var reader = new MessageReader(assignment);
        var version = Math.Min(reader.ReadInt16(), ConsumerProtocolAssignment.Versions.Max);
        var message = ConsumerProtocolAssignment.Read(ref reader, version);
        return
        [
            .. message.AssignedPartitions.SelectMany(topic =>
                topic.Partitions.Select(p => new TopicPartition(topic.Topic, p))
            ),
        ];
    }

    /// <summary>
    /// Writes the user data of the sticky assignor: the previously owned partitions by topic, and then the generation
    /// (KIP-341).
    /// </summary>
    private static byte[] WriteStickyData(Subscriber subscriber)
    {
        using var writer = new MessageWriter();
        var topics = subscriber.Owned.GroupBy(p => p.Topic).ToList();
        writer.WriteArrayLength(topics.Count, flexible: false);
        foreach (var topic in topics)
        {
            writer.WriteString(topic.Key, flexible: false);
            writer.WriteInt32Array([.. topic.Select(p => p.Partition)], flexible: false);
        }

        writer.WriteInt32(subscriber.Generation);
        return writer.WrittenSpan.ToArray();
    }

    /// <summary>
    /// Reads the sticky assignor's user data. Unreadable data, which may belong to another assignor, counts as an empty
    /// previous assignment.
    /// </summary>
    private static (List<TopicPartition> Owned, int Generation) ReadStickyData(ReadOnlyMemory<byte> data)
    {
        var owned = new List<TopicPartition>();
        try
        {
            var reader = new MessageReader(data);
            // A topic has at least the length of its name (2 bytes) and its partition count (4 bytes).
            const int MinBytesPerTopic = 6;
            for (var topics = reader.ReadArrayLength(flexible: false, MinBytesPerTopic); topics > 0; topics--)
            {
                var topic = reader.ReadString(flexible: false);
                foreach (var partition in reader.ReadInt32Array(flexible: false))
                    owned.Add(new TopicPartition(topic, partition));
            }

            // The older format has no generation, which is then unknown (-1).
            return (owned, reader.Remaining >= sizeof(int) ? reader.ReadInt32() : -1);
        }
        catch (MalformedMessageException)
        {
            return ([], -1);
        }
    }

    private static byte[] WriteWithVersion(IMessage message, short version)
    {
        using var writer = new MessageWriter();
        writer.WriteInt16(version);
        message.Write(writer, version);
        return writer.WrittenSpan.ToArray();
    }
}
