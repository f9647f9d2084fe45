using Ottla.Backup.Format;

namespace Ottla.Backup.Storage;

/// <summary>A listing of a store's data files, against which a backup's files are checked for presence.</summary>
/// <param name="Sizes">The size of each file in bytes, by its key.</param>
internal sealed record DataListing(Dictionary<string, long> Sizes)
{
    public static async Task<DataListing> Read(BackupStore store, CancellationToken cancellation) =>
        new(await store.ListSizes(StoredFile.Folder, cancellation));

    /// <summary>Null if the file exists with the right size.</summary>
    public string? ProblemOf(StoredFile file)
    {
        if (!Sizes.TryGetValue(file.Key, out var bytes))
            return $"{file} is missing.";
        return bytes == file.File.Bytes ? null : $"{file} has {bytes} bytes instead of {file.File.Bytes}.";
    }

    public List<string> FindFileProblems(IEnumerable<StoredFile> files) =>
        [.. files.Select(ProblemOf).OfType<string>()];

    /// <summary>
    /// Reports the data files that are missing or have the wrong size, and the index parts that have no copy left.
    /// </summary>
    public List<string> FindFileProblems(Manifest manifest) =>
        [
            .. FindFileProblems(manifest.Files),
            .. manifest
                .Index.Where(part => !part.Keys.Any(Sizes.ContainsKey))
                .Select(part => $"{part.Keys[0]} is missing."),
        ];
}
