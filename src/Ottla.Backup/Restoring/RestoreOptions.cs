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

    /// <summary>Null for that of the source, as far as the destination has brokers.</summary>
    public short? ReplicationFactor { get; init; }

    public IReadOnlyCollection<RestorePart> Skipped { get; init; } = [];
}
