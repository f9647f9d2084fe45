using Ottla.Log.Directories;
using Ottla.Metadata.Image;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Storage;

/// <summary>
/// Finds tiered partitions (KIP-405) that a broker without tiered storage cannot serve safely. Runs before any log is
/// opened.
/// </summary>
internal static class TieredPartitions
{
    /// <summary>Why the broker must not start; null if it may.</summary>
    public static string? FindStartupError(MetadataImage image, BrokerId self, LogDirectories directories)
    {
        var tiered = AssignedTo(self, image);
        if (tiered.Count == 0)
            return null;
        var remoteOnly = directories.FindRemoteOnly(tiered);
        if (remoteOnly is not [var first, ..])
            return null;
        var others = remoteOnly.Count > 1 ? $" {remoteOnly.Count - 1} more partitions are in the same state." : "";
        return $"Partition {first.Partition} has offsets {first.LogStart} to {first.LocalStart.Value - 1} only in remote storage "
            + $"(remote.storage.enable=true), and this broker has no tiered storage. Serving it would delete those records.{others} "
            + "No partition was changed. Set remote.log.storage.system.enable=true and configure the store, or reassign the tiered partitions "
            + $"to other brokers first. Local data: {first.Directory}";
    }

    private static List<TopicPartition> AssignedTo(BrokerId self, MetadataImage image)
    {
        var partitions = new List<TopicPartition>();
        foreach (var (resource, configs) in image.Configs.ByResource)
        {
            var isTiered =
                bool.TryParse(configs.GetValueOrDefault("remote.storage.enable"), out var enabled) && enabled;
            if (!isTiered || resource != ConfigResource.Topic(resource.Name))
                continue;
            if (image.Topics.Find(resource.Name) is not { } topic)
                continue;
            for (var number = 0; number < topic.PartitionCount; number++)
            {
                if (topic.Partition(number)?.Replicas.Contains(self.Value) == true)
                    partitions.Add(new(topic.Name, number));
            }
        }

        return partitions;
    }
}
