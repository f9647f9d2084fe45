using Ottla.Backup.Format;
using Ottla.Client.Admin;
using Ottla.Client.Clusters;
using Ottla.ClusterCopy.Completeness;
using Ottla.ClusterCopy.State;
using Ottla.Protocol.Primitives;
using Ottla.Schemas.Remote;

namespace Ottla.Backup.Saving;

/// <summary>Finds the source's schema registry, and exports it for a backup. Not thread-safe.</summary>
/// <remarks>
/// A registry lists only the subjects that the user may read. So a version that the previous backup has and the export
/// lacks is kept, unless the registry confirms that it is deleted.
/// </remarks>
internal sealed class SourceSchemas(AdminClient admin, RegistryLocator locator, CancellationToken cancellation)
{
    private RegistryClient? _registry;

    /// <summary>Why the built-in registry cannot be used, although the cluster may have schemas.</summary>
    private string? _problem;
    private bool _isTopicDeleted;

    public bool HasRegistry => _registry is not null;

    /// <summary>Looks for the registry. An unusable one fails the run only if the user has given its URL.</summary>
    public async Task FindRegistry(ClusterMetadata metadata)
    {
        _problem = null;
        var isTopicVisible = metadata.Topic(RegistryLocator.Topic) is not null;
        _isTopicDeleted = locator.Url is null && !isTopicVisible && await IsTopicUnknown();
        if (_isTopicDeleted)
            return;
        try
        {
            var registry = await locator.FindIfAny(admin, cancellation);
            if (registry is null)
            {
                _problem = isTopicVisible ? RegistryLocator.NoRegistryMessage : null;
                return;
            }

            // Detect a wrong URL or password now, rather than after the records have been copied.
            await registry.Get("/subjects?limit=1", json => json.GetArrayLength(), cancellation);
            _registry = registry;
        }
        catch (RegistryException unusable) when (locator.Url is null)
        {
            _problem = unusable.Message;
        }
    }

    /// <summary>Returns the manifest with the schemas, and adds notes about those that it lacks.</summary>
    public async Task<Manifest> AddTo(Manifest manifest, Manifest? previous, Losses losses, List<Note> notes)
    {
        if (_registry is null)
        {
            var kept = KeepWithoutRegistry(manifest, previous, losses, notes);
            return manifest with
            {
                Schemas = kept,
                HasExternalRegistry = kept is not null && previous!.HasExternalRegistry,
            };
        }

        var export = await SchemaExport.Read(_registry, cancellation);
        if (export.Versions.Count > 0)
            notes.Add(
                new(Note.NotSaved, "The registry's modes, and the aliases and configs of subjects without a version.")
            );
        else
            notes.Add(new(Note.NotSaved, "Schemas, because the registry has none that this user may read."));

        // Another registry cannot tell whether the previous one's schemas are deleted.
        var isOtherRegistry = previous?.HasExternalRegistry == true && locator.Url is null;
        var missing = (previous?.Schemas?.Versions ?? [])
            .ExceptBy(export.Versions.Select(version => version.Key), version => version.Key)
            .ToList();
        var unreadable = isOtherRegistry ? missing : await MissingSchemas.FindHidden(_registry, missing, cancellation);
        var subjects = Note.JoinSorted(unreadable.Select(version => version.Subject).Distinct());
        var why = isOtherRegistry ? "the previous backup had --schema-registry" : "access is denied";
        var keepsVersions = unreadable.Count > 0 && losses.KeepsPreviousCopy($"the schemas of {subjects}", why);
        return manifest with
        {
            Schemas = keepsVersions ? Merge(export, unreadable, previous!.Schemas!) : export,
            HasExternalRegistry = locator.Url is not null || (isOtherRegistry && keepsVersions),
        };
    }

    private SchemaExport? KeepWithoutRegistry(Manifest manifest, Manifest? previous, Losses losses, List<Note> notes)
    {
        var hasTopic = manifest.Topics.Any(topic => topic.Name == RegistryLocator.Topic);
        if (_problem is not null)
        {
            var what = hasTopic ? $"Schemas, other than as records of {RegistryLocator.Topic}" : "Schemas";
            notes.Add(new Note(Note.NotSaved, $"{what}. {_problem} Use --schema-registry."));
        }

        if (hasTopic || previous is not { Schemas.Versions.Count: > 0 })
            return null;
        if (_isTopicDeleted && !previous.HasExternalRegistry)
            return null;
        return losses.KeepsPreviousCopy("the schemas", "no registry was found") ? previous.Schemas : null;
    }

    private static SchemaExport Merge(SchemaExport export, List<ExportedSchema> kept, SchemaExport previous)
    {
        var keptScopes = SchemaExport.ScopesOf(kept).ToHashSet();
        var keptConfigs = previous.Configs.Where(config => keptScopes.Contains(config.Key));
        return export with
        {
            Versions = [.. export.Versions, .. kept],
            Configs = export.Configs.UnionBy(keptConfigs, config => config.Key).ToDictionary(),
        };
    }

    /// <summary>Only a request by name tells a missing topic from one that the user may not describe.</summary>
    private async Task<bool> IsTopicUnknown()
    {
        var described = await admin.DescribeTopics([RegistryLocator.Topic], cancellation: cancellation);
        return described is [{ Error: ErrorCode.UnknownTopicOrPartition }];
    }
}
