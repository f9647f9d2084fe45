using System.Security.Cryptography;
using System.Text;
using Ottla.Backup.Format;
using Ottla.Backup.Storage;
using Ottla.Configuration.Settings;
using Ottla.Metadata.Control;
using Ottla.Protocol.Primitives;

namespace Ottla.Backup.Restoring;

/// <param name="Name">At the destination.</param>
internal sealed record PlannedTopic(string Name, SavedTopic Saved, IReadOnlyList<PlannedPartition> Partitions);

/// <param name="End">Before the saved end if `--until` cuts the partition.</param>
internal sealed record PlannedPartition(TopicPartition Target, SavedPartition Saved, long End, IReadOnlyList<StoredFile> Files);

/// <summary>
/// Which records a restore writes where. It depends only on the store and the options, so a resumed restore has the same.
/// </summary>
internal sealed record RestorePlan(Manifest Manifest, IReadOnlyList<PlannedTopic> Topics, string Owner)
{
    public IEnumerable<PlannedPartition> Partitions => Topics.SelectMany(topic => topic.Partitions);

    public static async Task<RestorePlan> Make(BackupStore store, RestoreOptions options, List<Note> notes, CancellationToken cancellation)
    {
        var manifest = await store.ReadManifest((await store.Select(options.BackupId, cancellation))[0], cancellation);
        var selected = Select(manifest, options);
        if (selected.Count == 0) throw new BackupException(await WhyNoTopic(manifest, store, options, cancellation));
        BackupException.ThrowIfAny([.. NameProblems(selected, options)]);
        if (options.BackupId is null)
            notes.AddRange(await OlderBackups.Compare(manifest, store, older => Select(older, options), cancellation));
        foreach (var name in (options.Topics?.Names ?? []).Except(manifest.Topics.Select(topic => topic.Name)))
            notes.Add(new(Note.NotRestored, $"--topics names {name}, which is not in this backup."));
        if (options.UntilMs > BackupId.TimeOf(manifest.Id)?.ToUnixTimeMilliseconds())
            notes.Add(new(Note.NotRestored, "Any records that were written between this backup and --until, which is later."));
        var listing = await DataListing.Read(store, cancellation);
        var buffer = new FileBuffer(store);
        var topics = new List<PlannedTopic>();
        foreach (var topic in selected)
        {
            var name = TargetOf(topic, options);
            var partitions = new List<PlannedPartition>();
            foreach (var (index, saved) in topic.Partitions.Index())
            {
                var end = await FindCut(topic.FilesOf(index), saved.Start) ?? saved.End;

                // The offset of a compressed legacy message is that of its last record, so a file can have records below its start.
                var files = topic.FilesOf(index).Take(saved.Files.Count(file => file.End < end) + 1);
                partitions.Add(new(new(name, index), saved, end, [.. files]));
            }

            topics.Add(new(name, topic, partitions));
        }

        var plan = new RestorePlan(manifest, topics, OwnerOf(manifest, topics, options));
        BackupException.ThrowIfAny(listing.ProblemsOf(plan.Partitions.SelectMany(partition => partition.Files)));
        return plan;

        async Task<long?> FindCut(IEnumerable<StoredFile> files, long start)
        {
            if (options.UntilMs is not { } untilMs) return null;
            foreach (var file in files.Where(file => file.File.MaxTimestamp > untilMs))
            {
                BackupException.ThrowIfAny(listing.ProblemsOf([file]));
                var batches = BatchEdits.Upgrade((await buffer.Read([file], cancellation))[0]);
                if (BatchEdits.FirstAfter(batches.Span, untilMs, start) is { } cut) return cut;
            }

            return null;
        }
    }

    private static List<SavedTopic> Select(Manifest manifest, RestoreOptions options) =>
    [
        .. manifest.Topics.Where(topic => options.Topics?.Matches(topic.Name) ?? true)
            .Where(topic => topic.Name != RegistryLocator.Topic || !options.Skipped.Contains(RestorePart.Schemas)),
    ];

    private static string TargetOf(SavedTopic topic, RestoreOptions options) => options.Renames.GetValueOrDefault(topic.Name, topic.Name);

    private static IEnumerable<string> NameProblems(List<SavedTopic> selected, RestoreOptions options)
    {
        foreach (var (old, name) in options.Renames)
        {
            if (!selected.Exists(topic => topic.Name == old))
                yield return $"--rename names {old}, which is not among the topics to restore.";
            if (TopicName.WhyInvalid(name) is { } why) yield return $"--rename {old}={name}: {why}";
        }

        foreach (var (name, count) in selected.CountBy(topic => TargetOf(topic, options)))
        {
            if (count > 1) yield return $"{count} topics would be restored as {name}.";
            var isSavedRegistry = name == RegistryLocator.Topic && !options.Renames.Values.Contains(name);
            if (TopicName.IsCreatedByBroker(name) && !isSavedRegistry) yield return $"{name} is the name of an internal topic.";
        }
    }

    /// <summary>A topic that was deleted by mistake is missing from the backups that have been made since.</summary>
    private static async Task<string> WhyNoTopic(
        Manifest manifest, BackupStore store, RestoreOptions options, CancellationToken cancellation)
    {
        foreach (var stored in await store.Select(null, cancellation))
        {
            if (Select(await store.ReadManifest(stored, cancellation), options).Count > 0)
                return $"Backup {manifest.Id} has no matching topic. The newest backup that has one is selected by --backup {stored.Id}";
        }

        return "No backup in this store has a matching topic.";
    }

    /// <summary>Only a restore of the same records under the same names may continue an interrupted one.</summary>
    private static string OwnerOf(Manifest manifest, List<PlannedTopic> topics, RestoreOptions options)
    {
        var selection = $"{options.UntilMs} {string.Join(' ', topics.Select(topic => $"{topic.Saved.Id}={topic.Name}"))}";
        var hash = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(selection)), 0, 8);
        return $"{ImportState.RestoreOwnerPrefix}{manifest.Id}:{hash}";
    }
}
