using Ottla.Client.Consuming;
using Ottla.RecordSets;
using Ottla.RecordSets.Decoding;
using Ottla.Schemas.Remote;

namespace Ottla.Cli.Tools.RecordSets;

/// <summary>
/// Refuses a record whose schema ID would mean nothing, or something else, to the readers at its destination.
/// </summary>
internal sealed class SchemaIdCheck(RegistryLookup destination, FieldFormats formats)
{
    private const string Advice =
        "Bring the schemas over with their IDs, or name the registries. If the bytes only look like a schema ID, use "
        + "--key-format, --value-format or --ignore-schema-ids.";

    public bool AppliesTo(ConsumedRecord record) =>
        formats.FindSchemaId(record, isKey: true) is not null || formats.FindSchemaId(record, isKey: false) is not null;

    /// <param name="origin">Names the record in a message, as in "at offset 5 of orders-0".</param>
    /// <exception cref="RecordSetException">An ID is unknown or different, or cannot be compared.</exception>
    public async ValueTask Verify(
        ConsumedRecord record,
        string origin,
        SchemaFingerprints atSource,
        string destinationTopic,
        CancellationToken cancellation
    )
    {
        foreach (var isKey in (bool[])[true, false])
        {
            if (formats.FindSchemaId(record, isKey) is not { } field)
                continue;
            var problem = await FindProblem(field with { Topic = destinationTopic }, atSource.Of(isKey), cancellation);
            if (problem is not null)
                throw new RecordSetException(
                    $"The {(isKey ? "key" : "value")} {origin} has the schema {field.Id}, which {problem} {Advice}"
                );
        }
    }

    private async ValueTask<string?> FindProblem(
        FramedField field,
        string? sourceFingerprint,
        CancellationToken cancellation
    )
    {
        try
        {
            if (await destination.Find(field, cancellation) is not { } registered)
                return "is unknown at the destination.";
            if (sourceFingerprint is null)
                return "cannot be compared, because its schema at the source is unknown.";
            return registered.Fingerprint == sourceFingerprint ? null : "is a different schema at the destination.";
        }
        catch (RegistryException failure)
        {
            return $"cannot be looked up at the destination. {failure.Message}";
        }
    }
}
