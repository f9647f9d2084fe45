using Ottla.Backup.Format;
using Ottla.Backup.Storage;

namespace Ottla.Backup.Restoring;

/// <summary>Checks that the newest backup is the one that a user means who has named none.</summary>
/// <remarks>Clusters and selections of topics can share a store, and a deleted topic is missing from later backups.</remarks>
internal static class OlderBackups
{
    /// <summary>Returns a note for each wanted topic that only older backups have.</summary>
    /// <exception cref="BackupException">Another cluster has wanted topics too.</exception>
    public static async Task<List<Note>> Compare(
        Manifest newest, BackupStore store, Func<Manifest, List<SavedTopic>> wanted, CancellationToken cancellation)
    {
        var notes = new List<Note>();

        // The registry's topic is saved only while its schemas cannot be.
        HashSet<string> seen = [RegistryLocator.Topic, .. newest.Topics.Select(topic => topic.Name)];
        foreach (var stored in (await store.Select(null, cancellation)).Where(stored => stored.Id != newest.Id))
        {
            if (await TryRead(stored) is not { } older || wanted(older) is not { Count: > 0 } topics) continue;
            if (older.ClusterId != newest.ClusterId)
            {
                throw new BackupException("The store has backups of several clusters. Choose one, such as "
                    + $"--backup {newest.Id} for cluster {newest.ClusterId}, or --backup {older.Id} for cluster {older.ClusterId}.");
            }

            foreach (var topic in topics)
            {
                if (seen.Add(topic.Name))
                    notes.Add(new(Note.NotRestored, $"Topic {topic.Name}, which this backup lacks. Use --backup {older.Id} for it."));
            }
        }

        return notes;

        async Task<Manifest?> TryRead(RunObject stored)
        {
            try
            {
                return await store.ReadManifest(stored, cancellation);
            }
            catch (BackupException unreadable)
            {
                notes.Add(new(Note.NotRestored, $"Any topics that only backup {stored.Id} has. {unreadable.Message}"));
                return null;
            }
        }
    }
}
