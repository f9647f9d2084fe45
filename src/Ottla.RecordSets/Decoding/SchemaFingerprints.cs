using Ottla.Client.Consuming;
using Ottla.Schemas.Remote;

namespace Ottla.RecordSets.Decoding;

/// <summary>
/// What the schema IDs of a record mean in one registry. A fingerprint is null if the field has no ID, or if the
/// registry does not have it.
/// </summary>
public readonly record struct SchemaFingerprints(string? Key, string? Value)
{
    public string? Of(bool isKey) => isKey ? Key : Value;

    /// <exception cref="RegistryException">There is no registry, or a request failed.</exception>
    public static async ValueTask<SchemaFingerprints> Find(
        ConsumedRecord record,
        FieldFormats formats,
        RegistryLookup registry,
        CancellationToken cancellation
    )
    {
        var key = formats.FindSchemaId(record, isKey: true) is { } framedKey
            ? await registry.Find(framedKey, cancellation).ConfigureAwait(false)
            : null;
        var value = formats.FindSchemaId(record, isKey: false) is { } framedValue
            ? await registry.Find(framedValue, cancellation).ConfigureAwait(false)
            : null;
        return new SchemaFingerprints(key?.Fingerprint, value?.Fingerprint);
    }
}
