using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Ottla.Backup.Format;

/// <summary>
/// Reads and writes the file of a manifest, which lists the contents of one backup. The file has two lines of JSON: a
/// header with the format's version and a checksum, and a body.
/// </summary>
/// <remarks>
/// In version 1, the body is the manifest. Version 2 is for large manifests: the body is an index, which lists other
/// files from which the bytes of a version 1 file can be rebuilt.
/// </remarks>
internal static class ManifestFile
{
    /// <summary>The maximum size of a manifest, which is enough to list about three million data files.</summary>
    public const int BytesMax = 512 << 20;

    private const string FormatName = "ottla-backup";
    private const int SingleFileVersion = 1,
        IndexedVersion = 2;

    /// <exception cref="BackupException">
    /// The manifest is invalid or too large, so it could not be read back.
    /// </exception>
    public static byte[] Write(Manifest manifest)
    {
        if (ManifestRules.WhyInvalid(manifest) is { } why)
            throw new BackupException($"The source returned invalid data: {why}.");
        var file = WithHeader(
            SingleFileVersion,
            JsonSerializer.SerializeToUtf8Bytes(manifest, ManifestJson.Default.Manifest)
        );
        if (file.Length <= BytesMax)
            return file;
        throw new BackupException($"The manifest exceeds {BytesMax >> 20} MiB. Divide the backup with --topics.");
    }

    public static byte[] Write(ManifestIndex index) =>
        WithHeader(IndexedVersion, JsonSerializer.SerializeToUtf8Bytes(index, ManifestJson.Default.ManifestIndex));

    /// <summary>
    /// Parses a version 1 file. The caller must first have resolved a version 2 file with <see cref="ReadIndex"/>.
    /// </summary>
    /// <exception cref="BackupException">The file is damaged, invalid, or of a newer version.</exception>
    public static Manifest Read(string key, ReadOnlySpan<byte> file) =>
        Parse(key, file, SingleFileVersion, ManifestJson.Default.Manifest, ManifestRules.WhyInvalid)
        ?? throw new BackupException($"{key} is damaged: its index leads to another index.");

    /// <summary>Parses a version 2 file. Returns null for a version 1 file, which has the whole manifest.</summary>
    public static ManifestIndex? ReadIndex(string key, ReadOnlySpan<byte> file) =>
        Parse(key, file, IndexedVersion, ManifestJson.Default.ManifestIndex, index =>
            index.IsValid ? null : "its index is invalid"
        );

    private static byte[] WithHeader(int version, byte[] body)
    {
        var header = JsonSerializer.SerializeToUtf8Bytes(
            new ManifestHeader(FormatName, version, Checksum(body)),
            ManifestJson.Default.ManifestHeader
        );
        return [.. header, (byte)'\n', .. body, (byte)'\n'];
    }

    /// <summary>
    /// Verifies the header and checksum, and parses the body. Returns null if the version is supported but is not the
    /// expected one. Accepts the byte order mark and the line endings that an editor or Git may add.
    /// </summary>
    private static T? Parse<T>(
        string key,
        ReadOnlySpan<byte> file,
        int expectedVersion,
        JsonTypeInfo<T> type,
        Func<T, string?> whyInvalid
    )
        where T : class
    {
        var byteOrderMark = "\uFEFF"u8;
        if (file.StartsWith(byteOrderMark))
            file = file[byteOrderMark.Length..];
        try
        {
            var reader = new Utf8JsonReader(file);
            var header = JsonSerializer.Deserialize(ref reader, ManifestJson.Default.ManifestHeader);
            if (header?.Format != FormatName)
                throw Invalid("it has no header");
            if (header.Version is not (SingleFileVersion or IndexedVersion))
                throw new BackupException(
                    $"{key} has format version {header.Version}, and this Ottla reads up to version {IndexedVersion}. Upgrade it."
                );
            if (header.Version != expectedVersion)
                return null;
            var body = file[(int)reader.BytesConsumed..].Trim(" \t\r\n"u8);
            if (Checksum(body) != header.Sha256)
                throw Invalid("its checksum is wrong");
            var value = JsonSerializer.Deserialize(body, type) ?? throw Invalid("it is empty");
            return whyInvalid(value) is { } why ? throw Invalid(why) : value;
        }
        catch (JsonException invalid)
        {
            throw Invalid($"its JSON is invalid at {invalid.Path ?? "$"}");
        }

        BackupException Invalid(string why) => new($"{key} is damaged: {why}.");
    }

    private static string Checksum(ReadOnlySpan<byte> body) => Convert.ToHexStringLower(SHA256.HashData(body));
}

internal sealed record ManifestHeader(string Format, int Version, string? Sha256 = null);

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    UseStringEnumConverter = true,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true,
    GenerationMode = JsonSourceGenerationMode.Metadata
)]
[JsonSerializable(typeof(Manifest))]
[JsonSerializable(typeof(ManifestHeader))]
[JsonSerializable(typeof(ManifestIndex))]
internal sealed partial class ManifestJson : JsonSerializerContext;
