using Ottla.Backup.Format;
using Ottla.Client.Clusters;

namespace Ottla.Backup.Restoring;

/// <summary>What a backup has beside its topics.</summary>
internal enum RestorePart
{
    Groups,
    Schemas,
    Acls,
    Quotas,
}

internal sealed record RestoreOptions(RegistryLocator Registry, TransferObserver Observer)
{
    /// <summary>Null for the newest.</summary>
    public string? BackupId { get; init; }

    /// <summary>Applies to the names in the backup. Null for all.</summary>
    public TopicPattern? Topics { get; init; }

    public IReadOnlyDictionary<string, string> Renames { get; init; } = new Dictionary<string, string>();

    public long? UntilMs { get; init; }

    /// <summary>Null keeps the source's replication factor, capped at the destination's broker count.</summary>
    public short? ReplicationFactor { get; init; }

    public IReadOnlyCollection<RestorePart> SkippedParts { get; init; } = [];

    /// <summary>If this is not empty, only the listed parts are restored, and no records.</summary>
    public IReadOnlyCollection<RestorePart> OnlyParts { get; init; } = [];

    public TopicPattern? ExcludedTopics { get; init; }

    public bool SkipsDamaged { get; init; }

    public bool IsDryRun { get; init; }

    public bool RestoresRecords => OnlyParts.Count == 0;

    public bool Includes(RestorePart part) => RestoresRecords ? !SkippedParts.Contains(part) : OnlyParts.Contains(part);

    /// <summary>
    /// Whether the restore covers only a part of the destination cluster: topics were selected for the restore or for
    /// the backup, or the destination still has some of the original topics. Such a restore must not bring back ACLs,
    /// quotas or schemas that were removed on purpose since the backup.
    /// </summary>
    public bool IsSelective(Manifest manifest, ClusterMetadata destination)
    {
        var existing = destination.Topics.Values.Select(topic => topic.Id.ToString());
        var isOriginalCluster = existing.Intersect(manifest.Topics.Select(topic => topic.Id)).Any();
        if (Topics is not null)
            return true;

        var isBackupOfSomeTopics = manifest.Series.Selection is not null;
        return RestoresRecords && (isBackupOfSomeTopics || isOriginalCluster);
    }

    /// <summary>
    /// Returns the backup's topics that pass the topic filters. The registry's `_schemas` topic is selected only if
    /// schemas are restored.
    /// </summary>
    public List<SavedTopic> SelectTopics(Manifest manifest)
    {
        return [.. manifest.Topics.Where(IsSelected)];

        bool IsSelected(SavedTopic topic)
        {
            if (Topics is not null && !Topics.Matches(topic.Name))
                return false;
            if (ExcludedTopics is not null && ExcludedTopics.Matches(topic.Name))
                return false;
            return topic.Name != RegistryLocator.Topic || Includes(RestorePart.Schemas);
        }
    }

    public string TargetNameOf(SavedTopic topic) => Renames.GetValueOrDefault(topic.Name, topic.Name);
}
