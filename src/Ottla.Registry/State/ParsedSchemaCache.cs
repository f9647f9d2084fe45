using Ottla.Protocol.Primitives;
using Ottla.Registry.Records;
using Ottla.Schemas;

namespace Ottla.Registry.State;

/// <summary>
/// Caches the parsed form of stored schema versions, so that a transitive compatibility check does not parse all
/// versions of a subject again. It is thread-safe.
/// </summary>
/// <remarks>
/// Such a check reads a subject's versions in order. If they do not all fit and the oldest entry were always evicted,
/// each version would be evicted before the next check needs it, and every lookup would miss. So if the oldest entry
/// belongs to the same subject as a new version, only every eighth such version is admitted.
/// </remarks>
internal sealed class ParsedSchemaCache
{
    /// <summary>While the cache is full, only every nth miss may evict a version of the same subject.</summary>
    private const int MissesPerAdmission = 8;

    /// <summary>
    /// The cache's budget: a 32nd of the available memory, and at most 256 MiB, which holds 1,000 versions of a record
    /// with 500 fields.
    /// </summary>
    private static readonly long _bytesMax = Math.Min(256L << 20, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 32);

    private readonly Dictionary<SchemaContent, Schema> _schemas = new(ReferenceEqualityComparer.Instance);
    private readonly Queue<(SchemaVersion Version, long Bytes)> _evictionOrder = [];
    private long _bytes;
    private int _missesWhileFull;

    public Schema? Find(SchemaContent content)
    {
        lock (_schemas)
            return _schemas.GetValueOrDefault(content);
    }

    /// <param name="version">A stored version.</param>
    /// <param name="schema">The result of parsing it.</param>
    /// <param name="characters">The length of its text and of all its references.</param>
    public void Add(SchemaVersion version, Schema schema, long characters)
    {
        // An estimate of the parsed schema's memory.
        var bytesPerCharacter = version.Content.Format == Schema.AvroFormat ? 8 : 16;
        var bytes = 2_048 + (characters * bytesPerCharacter);
        lock (_schemas)
        {
            if (bytes > _bytesMax)
                return;
            var evictsSameSubject =
                _bytes + bytes > _bytesMax && _evictionOrder.Peek().Version.Subject == version.Subject;
            if (evictsSameSubject)
            {
                _missesWhileFull++;
                if (_missesWhileFull % MissesPerAdmission != 0)
                    return;
            }

            if (!_schemas.TryAdd(version.Content, schema))
                return;
            _evictionOrder.Enqueue((version, bytes));
            _bytes += bytes;
            while (_bytes > _bytesMax)
            {
                var oldest = _evictionOrder.Dequeue();
                _schemas.Remove(oldest.Version.Content);
                _bytes -= oldest.Bytes;
            }

            Invariant.That(_evictionOrder.Count == _schemas.Count);
        }
    }
}
