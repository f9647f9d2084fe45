using Ottla.Configuration.Settings;
using Ottla.Metadata.Image;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Importing;

/// <summary>Gives a leader epoch to each offset that a client commits for a mirrored topic. Any thread.</summary>
/// <remarks>
/// <para>
/// A mirror copies topics and group offsets from another cluster (the source). If a group's offset moves back at the
/// source, the mirror moves the copied offset back too, but it must not undo the progress of a consumer in this
/// cluster. The leader epoch tells the two apart: the mirror commits without an epoch, and this class makes sure that
/// every other commit has one.
/// </para>
/// <para>
/// The partition's current epoch is safe to add to any offset in the log. That epoch ends at or after the log's end, so
/// a consumer that validates its position finds no truncation.
/// </para>
/// </remarks>
internal static class LocalCommits
{
    public static void AddLeaderEpochs(OffsetCommitRequest request, MetadataImage image)
    {
        foreach (var topic in request.Topics)
        {
            if (FindMirroredTopic(topic.Name, topic.TopicId, image) is not { } copy)
                continue;
            foreach (var partition in topic.Partitions)
                partition.CommittedLeaderEpoch = EpochOf(
                    copy,
                    partition.PartitionIndex,
                    partition.CommittedLeaderEpoch
                );
        }
    }

    public static void AddLeaderEpochs(TxnOffsetCommitRequest request, MetadataImage image)
    {
        foreach (var topic in request.Topics)
        {
            if (FindMirroredTopic(topic.Name, topic.TopicId, image) is not { } copy)
                continue;
            foreach (var partition in topic.Partitions)
                partition.CommittedLeaderEpoch = EpochOf(
                    copy,
                    partition.PartitionIndex,
                    partition.CommittedLeaderEpoch
                );
        }
    }

    private static TopicImage? FindMirroredTopic(string name, Uuid id, MetadataImage image)
    {
        var topic = id.IsZero ? image.Topics.Find(name) : image.Topics.Find(id);
        if (topic is null)
            return null;
        var import = ImportState.Of(image.Configs.Of(ConfigResource.Topic(topic.Name)));
        return import.Mirror is not null ? topic : null;
    }

    private static int EpochOf(TopicImage topic, int partition, int clientEpoch)
    {
        if (clientEpoch >= 0)
            return clientEpoch;
        return topic.Partition(partition)?.LeaderEpoch.Value ?? clientEpoch;
    }
}
