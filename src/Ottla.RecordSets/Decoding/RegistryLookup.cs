using Ottla.Schemas.Remote;

namespace Ottla.RecordSets.Decoding;

/// <summary>
/// Looks up the schemas of records. It locates the registry only when the first record has a schema ID, so that other
/// topics need neither a registry nor the right to find one. Not thread-safe.
/// </summary>
/// <param name="locate">Throws <see cref="RegistryException"/> if there is no usable registry.</param>
public sealed class RegistryLookup(Func<CancellationToken, Task<RegistryClient>> locate)
{
    private Task<RegistryClient>? _client;
    private RegistrySchemas? _schemas;

    /// <summary>Returns null if the registry does not have the ID.</summary>
    /// <exception cref="RegistryException">There is no registry, or a request failed.</exception>
    public async ValueTask<RegisteredSchema?> Find(FramedField field, CancellationToken cancellation)
    {
        _schemas ??= new RegistrySchemas(await (_client ??= locate(cancellation)).ConfigureAwait(false));
        return await _schemas.Find(field, cancellation).ConfigureAwait(false);
    }
}
