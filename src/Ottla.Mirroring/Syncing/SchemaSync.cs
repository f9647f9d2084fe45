using System.Text.Json;
using Ottla.ClusterCopy.State;
using Ottla.Network.Links;
using Ottla.Protocol.Primitives;
using Ottla.Schemas.Remote;

namespace Ottla.Mirroring.Syncing;

/// <summary>
/// Copies the schema registry of a mirror's source cluster into this cluster's whenever it may have changed. Its owner
/// serializes the calls.
/// </summary>
/// <remarks>
/// While it is mirrored, this cluster's registry stays in import mode, so that no client takes an ID that the source
/// will use.
/// </remarks>
internal sealed class SchemaSync(SourceCluster source, MirrorHost host)
{
    /// <summary>
    /// How many schema IDs are skipped when mirroring ends without a final copy of the schemas. The source may have
    /// used these IDs in records that were copied. The number is far more than a source registers during an outage, and
    /// a small part of all IDs.
    /// </summary>
    public const int ReservedIds = 100_000;

    private const int CollisionsShown = 3;

    /// <summary>
    /// The interval between full downloads. The REST API does not report changes, and the cheap checks in between can
    /// miss some.
    /// </summary>
    private const int DownloadIntervalMs = 600_000;

    private const string PlaceholderSubject = "ottla-reserved-ids";

    private static readonly TopicPartition _schemasPartition = new("_schemas", 0);

    /// <summary>The last full download of the source's registry.</summary>
    private SchemaExport? _lastDownload;
    private long _schemasEndOffsetAtLastDownload;
    private Deadline _nextDownload = Deadline.In(host.Time, 0);
    private bool _isLastDownloadCopied;

    /// <summary>Ends the import mode. It can be repeated.</summary>
    /// <param name="registry">This cluster's registry.</param>
    /// <param name="isComplete">
    /// Whether all of the source's schemas are known to be copied. If not, <see cref="ReservedIds"/> IDs are skipped,
    /// so that a new schema cannot take an ID that copied records use.
    /// </param>
    /// <param name="cancellation">Ends the requests.</param>
    public static async Task EndImportMode(RegistryClient registry, bool isComplete, CancellationToken cancellation)
    {
        var writer = new SchemaWriter(registry, cancellation);
        if (!isComplete)
        {
            var versions = await SchemaExport.ReadVersions(registry, cancellation).ConfigureAwait(false);
            await ReserveIds(versions, writer).ConfigureAwait(false);
        }

        // The empty scope is the whole registry.
        await writer.SetMode("", "READWRITE").ConfigureAwait(false);
    }

    /// <summary>Compares the two registries and returns what an import would do. It writes nothing.</summary>
    /// <exception cref="RegistryException">A registry cannot be read, or an ID collides.</exception>
    public async Task<SchemaImport> Plan(CancellationToken cancellation)
    {
        var export = await SchemaExport.Read(source.CreateRegistryClient(), cancellation).ConfigureAwait(false);
        var plan = await SchemaImport.Plan(host.Registry(), export, cancellation).ConfigureAwait(false);
        return plan.Collisions.Count == 0
            ? plan
            : throw new RegistryException(string.Join(' ', plan.Collisions.Take(CollisionsShown)));
    }

    /// <summary>
    /// Copies the source's schemas and configs. Returns a message for each version or config that could not be copied.
    /// </summary>
    /// <param name="trustsLastRun">
    /// Whether to skip the download if the source shows no change. A promotion passes false, because the checks for a
    /// change can miss one.
    /// </param>
    /// <param name="cancellation">Ends the requests.</param>
    /// <exception cref="RegistryException">A registry is unavailable.</exception>
    public async Task<List<string>> Run(bool trustsLastRun, CancellationToken cancellation)
    {
        var export = await DownloadIfChanged(trustsLastRun, cancellation).ConfigureAwait(false);

        if (_isLastDownloadCopied)
            return [];
        var writer = new SchemaWriter(host.Registry(), cancellation);
        var mode = await host.Registry()
            .Get("/mode", json => json.GetProperty("mode").GetString(), cancellation)
            .ConfigureAwait(false);
        if (mode != SchemaWriter.ImportMode)
            await writer.SetMode("", SchemaWriter.ImportMode).ConfigureAwait(false);
        var existing = await SchemaExport.Read(host.Registry(), cancellation).ConfigureAwait(false);
        var problems = await new SchemaUpdate(export, existing, writer).Run().ConfigureAwait(false);
        _isLastDownloadCopied = problems.Count == 0;
        return problems;
    }

    /// <summary>
    /// Returns the source's schemas. The last download is reused if neither the end offset of `_schemas` nor a cheap
    /// REST check shows a change.
    /// </summary>
    private async Task<SchemaExport> DownloadIfChanged(bool trustsLastRun, CancellationToken cancellation)
    {
        var endOffset = await ReadSchemasTopicEndOffset(cancellation).ConfigureAwait(false);
        var mayBeCurrent = trustsLastRun && !_nextDownload.Passed && endOffset == _schemasEndOffsetAtLastDownload;
        if (mayBeCurrent && _lastDownload is not null)
        {
            var seemsCurrent = await _lastDownload
                .SeemsCurrent(source.CreateRegistryClient(), cancellation)
                .ConfigureAwait(false);
            if (seemsCurrent)
                return _lastDownload;
        }

        _lastDownload = await SchemaExport.Read(source.CreateRegistryClient(), cancellation).ConfigureAwait(false);
        _schemasEndOffsetAtLastDownload = endOffset;
        _nextDownload = Deadline.In(host.Time, DownloadIntervalMs);
        _isLastDownloadCopied = false;
        return _lastDownload;
    }

    /// <summary>Returns 0 if the source's `_schemas` topic is not visible or cannot be read.</summary>
    private async Task<long> ReadSchemasTopicEndOffset(CancellationToken cancellation)
    {
        var isVisible = source.Cluster.Metadata.Partition(_schemasPartition) is not null;
        TopicPartition[] partitions = isVisible ? [_schemasPartition] : [];
        var endOffsets = await source
            .CreateFailFastOffsetReader(cancellation)
            .ReadHighWatermarks(partitions)
            .ConfigureAwait(false);
        return endOffsets.GetValueOrDefault(_schemasPartition);
    }

    /// <summary>
    /// Reserves IDs by adding and deleting a placeholder schema. The registry remembers each context's highest ID even
    /// after that schema is deleted.
    /// </summary>
    private static async Task ReserveIds(List<ExportedSchema> versions, SchemaWriter writer)
    {
        // Ignore a placeholder that an interrupted run has left, so that a retry reserves the same range.
        var idsByContext = versions
            .Where(schema => schema.Subject != schema.Context + PlaceholderSubject)
            .ToLookup(schema => schema.Context, schema => (long)schema.Id);
        // The placeholder is the Avro schema "null".
        var content = JsonElement.Parse("""{"schema":"\"null\""}""");
        // The default context, whose name is empty, is included even if it has no schemas.
        foreach (var context in idsByContext.Select(same => same.Key).Union([""]))
        {
            var highestId = idsByContext[context].DefaultIfEmpty().Max();
            var id = int.CreateSaturating(highestId + ReservedIds);
            var placeholder = new ExportedSchema(
                context + PlaceholderSubject,
                Version: id,
                Id: id,
                IsDeleted: false,
                content
            );
            await writer.SetMode(placeholder.Subject, SchemaWriter.ImportMode).ConfigureAwait(false);
            await writer.Add(placeholder).ConfigureAwait(false);
            await writer.SoftDelete(placeholder).ConfigureAwait(false);
            await writer.HardDelete(placeholder).ConfigureAwait(false);
        }
    }
}
