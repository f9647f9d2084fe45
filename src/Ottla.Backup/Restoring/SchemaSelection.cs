using Ottla.Backup.Format;
using Ottla.ClusterCopy.State;

namespace Ottla.Backup.Restoring;

/// <summary>Selects the schemas that belong to a restore, by the subject names that serializers use. No I/O.</summary>
internal static class SchemaSelection
{
    /// <summary>
    /// Returns the schema versions to import, with the registry configs that apply to them. Adds notes about the
    /// versions that the restore does not bring back.
    /// </summary>
    /// <param name="isSelective">
    /// Whether only the subjects of the restored topics are wanted, with their references.
    /// </param>
    /// <param name="existing">The destination's versions.</param>
    public static SchemaExport Of(RestorePlan plan, bool isSelective, List<ExportedSchema> existing, List<Note> notes)
    {
        var saved = plan.Manifest.Schemas!;
        var selectedKeys = SelectVersionKeys(plan, isSelective);
        var versions = saved.Versions.Where(version => selectedKeys.Contains(version.Key)).ToList();

        var keysAfterRestore = selectedKeys.Concat(existing.Select(version => version.Key));
        NoteNotRestored(
            saved.Versions.ExceptBy(keysAfterRestore, version => version.Key),
            "Versions of subjects that are named after no restored topic, which --only schemas adds"
        );
        var keysDeletedAtDestination = existing.Where(version => version.IsDeleted).Select(version => version.Key);
        NoteNotRestored(
            versions.Where(version => !version.IsDeleted).IntersectBy(keysDeletedAtDestination, version => version.Key),
            "Versions that are soft-deleted at the destination. Their IDs work, but producers must register them again"
        );

        // A scope is what a registry config is set on, such as a subject.
        var scopes = SchemaExport.ScopesOf(versions).ToHashSet();
        var configs = saved.Configs.Where(config => scopes.Contains(config.Key)).ToDictionary();
        return new SchemaExport(versions, configs);

        void NoteNotRestored(IEnumerable<ExportedSchema> affected, string what)
        {
            var subjects = Note.JoinSorted(affected.Select(version => version.Subject).Distinct());
            if (subjects.Length > 0)
                notes.Add(new(Note.NotRestored, $"{what}: {subjects}."));
        }
    }

    /// <summary>The keys of the wanted versions, and of all versions that they reference.</summary>
    private static HashSet<SubjectVersion> SelectVersionKeys(RestorePlan plan, bool isSelective)
    {
        var savedVersions = plan.Manifest.Schemas!.Versions;
        var topics = plan.Topics.Select(topic => topic.Saved.Name).ToHashSet();
        var selectedKeys = savedVersions
            .Where(version => !isSelective || BelongsTo(version, topics))
            .Select(version => version.Key)
            .ToHashSet();

        // In the reversed order, a schema comes before those that it references, so one pass finds indirect references.
        foreach (var version in Enumerable.Reverse(ExportedSchema.OrderReferencesFirst(savedVersions)))
        {
            if (selectedKeys.Contains(version.Key))
                selectedKeys.UnionWith(version.References());
        }

        return selectedKeys;
    }

    /// <summary>
    /// Whether the subject is named after one of the topics. A subject is the topic, a hyphen, and `key`, `value` or a
    /// record name, which has no hyphen.
    /// </summary>
    private static bool BelongsTo(ExportedSchema version, HashSet<string> topics)
    {
        // Strip the registry context, such as ":.staging:" in ":.staging:orders-value".
        var subject = version.Subject[version.Context.Length..];
        var lastHyphen = subject.LastIndexOf('-');
        var topic = lastHyphen < 0 ? "" : subject[..lastHyphen];
        return topics.Contains(topic);
    }
}
