using Ottla.Backup.Format;
using Ottla.Protocol.Primitives;

namespace Ottla.Backup.Storage;

/// <summary>
/// Stores a large manifest (the list of a backup's contents) as its delta from the previous backup's manifest, and
/// rebuilds it when it is read. Thread-safe.
/// </summary>
/// <remarks>
/// Each stored delta is a part (<see cref="IndexPart"/>). A manifest's chain is the list of parts that, applied in
/// order to an empty text, gives the manifest. The backup stores that list, called its index, in place of the manifest.
/// All later backups of the chain depend on a part, so each part is stored in two copies.
/// </remarks>
internal sealed class IndexFiles(BackupStore store)
{
    /// <summary>
    /// A manifest up to this size is stored whole, because that takes fewer disk blocks than a chain would.
    /// </summary>
    private const int WholeBytesMax = 8 << 10;

    /// <summary>Caches the last chain that was read, because consecutive backups share most of their parts.</summary>
    private volatile Dictionary<IndexPart, byte[]> _cachedDeltas = [];

    /// <summary>
    /// Stores the new part, if the manifest needs one. Returns the file that the caller must store under `backups/` (a
    /// small manifest itself, or else the list of its parts), and the chain.
    /// </summary>
    public async Task<(byte[] File, IReadOnlyList<IndexPart> Parts)> Write(
        Manifest manifest,
        Manifest? previous,
        CancellationToken cancellation
    )
    {
        var manifestBytes = ManifestFile.Write(manifest);
        if (manifestBytes.Length <= WholeBytesMax)
            return (manifestBytes, []);
        var chain = previous?.Index ?? [];
        // Start a new chain if the previous one is full or has an unreadable copy.
        if (chain.Count == ManifestIndex.PartsMax || (await FindUnreadableCopies(chain, cancellation)).Count > 0)
            chain = [];
        var previousBytes = await Read(chain, cancellation);
        var delta = ManifestDelta.Encode(previousBytes, manifestBytes);
        var part = new IndexPart(manifest.Id, delta.Length, Crc32C.Compute(delta));
        foreach (var key in part.Keys)
            await store.Put(key, delta, cancellation);
        var index = new ManifestIndex(manifest.Id, [.. chain, part]);
        return (ManifestFile.Write(index), index.Parts);
    }

    /// <summary>
    /// Rebuilds the bytes of a manifest by applying its chain of deltas. An empty chain gives no bytes.
    /// </summary>
    public async Task<byte[]> Read(IReadOnlyList<IndexPart> chain, CancellationToken cancellation)
    {
        var deltas = await Task.WhenAll(
            chain.Select(async part =>
                _cachedDeltas.GetValueOrDefault(part) ?? await ReadEitherCopy(part, cancellation)
            )
        );
        _cachedDeltas = chain.Zip(deltas).DistinctBy(pair => pair.First).ToDictionary();
        byte[] manifestBytes = [];
        foreach (var (part, delta) in chain.Zip(deltas))
            manifestBytes = ManifestDelta.Apply(manifestBytes, delta)
                ?? throw new BackupException($"{part.Keys[0]} is damaged: it cannot be decoded.");
        return manifestBytes;
    }

    /// <summary>Reads both copies of each part, and returns the failures.</summary>
    public async Task<List<BackupException>> FindUnreadableCopies(
        IEnumerable<IndexPart> parts,
        CancellationToken cancellation
    )
    {
        var reads = parts
            .SelectMany(part => part.Keys, (part, key) => (Task)ReadCopy(part, key, cancellation))
            .ToList();
        try
        {
            await Task.WhenAll(reads);
            return [];
        }
        catch (BackupException)
        {
            // The await throws only the first failure, so collect all of them from the tasks.
            return [.. reads.Select(read => read.Exception?.InnerException).OfType<BackupException>()];
        }
    }

    private async Task<byte[]> ReadEitherCopy(IndexPart part, CancellationToken cancellation)
    {
        try
        {
            return await ReadCopy(part, part.Keys[0], cancellation);
        }
        catch (BackupException)
        {
            return await ReadCopy(part, part.Keys[1], cancellation);
        }
    }

    private async Task<byte[]> ReadCopy(IndexPart part, string key, CancellationToken cancellation)
    {
        var bytes = (await store.Read(key, new byte[part.Bytes], cancellation)).ToArray();
        return Crc32C.Compute(bytes) == part.Crc32c
            ? bytes
            : throw new BackupException($"{key} is damaged: its checksum is wrong.");
    }
}
