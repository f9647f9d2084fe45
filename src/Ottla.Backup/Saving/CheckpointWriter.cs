using Ottla.Backup.Format;
using Ottla.Backup.Storage;

namespace Ottla.Backup.Saving;

/// <summary>
/// Stores the checkpoint of a running backup: a manifest that lists the data files copied so far, from which a later
/// run can resume. Each checkpoint overwrites the previous one. Not thread-safe.
/// </summary>
/// <remarks>A checkpoint only saves time after a failure, so the run continues if one cannot be stored.</remarks>
/// <param name="emptyManifest">The backup's ID and topic selection, without any contents.</param>
/// <param name="copies">Tracks the data files of each partition.</param>
internal sealed class CheckpointWriter(
    BackupStore store,
    Manifest emptyManifest,
    PartitionCopySet copies,
    UploadQueue uploads,
    List<Note> notes
)
{
    /// <summary>
    /// The interval between checkpoints is the minimum plus this multiple of the time that the last one took, so that
    /// checkpoints use at most 5% of the run.
    /// </summary>
    private const int IntervalFactor = 20;

    private static readonly TimeSpan _intervalMin = TimeSpan.FromSeconds(1);

    private long _lastWriteStartedAt = store.Time.GetTimestamp();
    private TimeSpan _interval = _intervalMin;
    private bool _isImmutable;

    public bool IsDue => !_isImmutable && store.Time.GetElapsedTime(_lastWriteStartedAt) >= _interval;

    public async Task Write(CancellationToken cancellation)
    {
        // A checkpoint may list only files that are already in the store.
        await uploads.Flush();

        _lastWriteStartedAt = store.Time.GetTimestamp();
        var checkpoint = emptyManifest with { Topics = copies.ToSavedTopics(), Notes = [.. notes.Distinct()] };
        var key = BackupStore.KeyOf(BackupStore.CheckpointsFolder, emptyManifest.Id);
        try
        {
            await store.Put(key, ManifestFile.Write(checkpoint), cancellation);
        }
        catch (BackupException refused) when (refused.IsStoreFailure)
        {
            if (!notes.Exists(note => note.Kind == Note.NoCheckpoint))
                notes.Add(
                    new Note(
                        Note.NoCheckpoint,
                        $"{refused.Message} This does not affect the backup, "
                            + "but an interrupted run would copy more again."
                    )
                );
            _isImmutable = refused.IsImmutable;
        }

        var writeDuration = store.Time.GetElapsedTime(_lastWriteStartedAt);
        _interval = _intervalMin + (writeDuration * IntervalFactor);
    }
}
