using System.Security.Cryptography;
using System.Text;

namespace Ottla.Schemas.Remote;

/// <summary>A schema from a registry.</summary>
/// <param name="references">The schemas that it refers to, directly or not.</param>
public sealed class RegisteredSchema(Schema schema, IReadOnlyList<SchemaSource> references)
{
    private const int FingerprintBytes = 8;

    public Schema Schema => schema;

    /// <summary>
    /// A short hash of the schema and its references, by which two registries are compared. Exported files store it.
    /// </summary>
    public string Fingerprint => field ??= ComputeFingerprint();

    private string ComputeFingerprint()
    {
        var referenceTexts = references.Select(reference => reference.Text).Order(StringComparer.Ordinal);
        var text = string.Join('\n', [schema.Format, schema.ToText(normalize: true), .. referenceTexts]);
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)).AsSpan(0, FingerprintBytes));
    }
}
