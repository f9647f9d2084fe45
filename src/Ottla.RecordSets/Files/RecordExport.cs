using Ottla.Client.Consuming;
using Ottla.RecordSets.Decoding;
using Ottla.RecordSets.Reading;
using Ottla.Schemas.Remote;

namespace Ottla.RecordSets.Files;

/// <summary>
/// Streams all matches of a scan into an export, without a limit. An export of the stored bytes also gets what
/// <see cref="ExportedRecord"/> needs to write them elsewhere: the partition counts and the schemas' fingerprints.
/// </summary>
/// <param name="partitionCounts">The number of partitions of each topic.</param>
/// <param name="registry">The source's registry. If it fails, the remaining records get no fingerprints.</param>
public sealed class RecordExport(
    RecordExportWriter writer,
    IReadOnlyDictionary<string, int> partitionCounts,
    RegistryLookup registry,
    FieldFormats formats
)
{
    /// <summary>If set, records are written decoded, which is for reading and cannot be imported.</summary>
    public RecordDecoder? Decoder { get; init; }

    /// <summary>The number of records that have been written.</summary>
    public long Count { get; private set; }

    /// <summary>Why some records have a schema ID but were written without their schema; null if none was.</summary>
    public string? SchemaProblem { get; private set; }

    /// <exception cref="RecordSetException">The export is incomplete.</exception>
    public async Task Run(RecordScan scan, RecordMatcher matcher, CancellationToken cancellation)
    {
        await scan.Run(WriteIfMatching, cancellation).ConfigureAwait(false);
        await writer.Complete().ConfigureAwait(false);

        async ValueTask WriteIfMatching(ConsumedRecord record)
        {
            if (!await matcher.Matches(record, cancellation).ConfigureAwait(false))
                return;
            if (Decoder is null)
                await WriteStored(record, cancellation).ConfigureAwait(false);
            else
                await WriteDecoded(record, Decoder, cancellation).ConfigureAwait(false);
            Count++;
        }
    }

    private async ValueTask WriteDecoded(ConsumedRecord record, RecordDecoder decoder, CancellationToken cancellation)
    {
        var decoded = await decoder.Decode(record, cancellation).ConfigureAwait(false);
        if (decoded.FieldWithoutSchema is { } field)
            SchemaProblem ??= decoder.DescribeMissingSchema(record, field);
        await writer.Write(decoded.ForDisplay, new RecordLabels(record.Topic, IsDecoded: true)).ConfigureAwait(false);
    }

    private async ValueTask WriteStored(ConsumedRecord record, CancellationToken cancellation)
    {
        var labels = new RecordLabels(record.Topic, partitionCounts[record.Topic]);
        try
        {
            if (SchemaProblem is null)
            {
                var schemas = await SchemaFingerprints
                    .Find(record, formats, registry, cancellation)
                    .ConfigureAwait(false);
                labels = labels with { Schemas = schemas };
            }
        }
        catch (RegistryException failure)
        {
            SchemaProblem = $"An import cannot verify the schema IDs in this export. {failure.Message}";
        }

        await writer.Write(record, labels).ConfigureAwait(false);
    }
}
