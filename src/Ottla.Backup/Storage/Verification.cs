using Ottla.Backup.Format;

namespace Ottla.Backup.Storage;

internal sealed record VerifiedBackup(string Id, int Files, long Bytes, IReadOnlyList<string> Problems);

/// <summary>Reads backups completely and compares them with their checksums. A file that backups share is read once.</summary>
internal sealed class Verification(BackupStore store, TransferObserver observer, CancellationToken cancellation)
{
    private readonly Dictionary<StoredFile, string?> _problems = [];
    private readonly FileBuffer _buffer = new(store);
    private long _bytes;

    /// <param name="id">Null for all backups.</param>
    public async Task<List<VerifiedBackup>> Run(string? id)
    {
        var manifests = await store.Select(id, cancellation);
        var listing = await DataListing.Read(store, cancellation);
        var results = new List<VerifiedBackup>();
        await observer(0, 0);
        foreach (var stored in Enumerable.Reverse(manifests))
        {
            try
            {
                var files = (await store.ReadManifest(stored, cancellation)).Files.ToList();
                var bytes = files.Sum(file => (long)file.File.Bytes);
                double total = id is null ? listing.Sizes.Values.Sum() : bytes;
                foreach (var file in files.Where(file => !_problems.ContainsKey(file)))
                {
                    _problems[file] = listing.ProblemOf(file) ?? await Check(file);
                    await observer(_bytes, _bytes / Math.Max(total, 1));
                }

                results.Add(new(stored.Id, files.Count, bytes, [.. files.Select(file => _problems[file]).OfType<string>()]));
            }
            catch (BackupException unreadable)
            {
                results.Add(new(stored.Id, 0, 0, [unreadable.Message]));
            }
        }

        return results;
    }

    private async Task<string?> Check(StoredFile file)
    {
        try
        {
            _bytes += file.File.Bytes;
            await _buffer.Read([file], cancellation);
            return null;
        }
        catch (BackupException damaged)
        {
            return damaged.Message;
        }
    }
}
