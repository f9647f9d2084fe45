using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Ottla.Backup.Format;

/// <summary>A manifest as two lines of JSON: a header with the format's version and a checksum, and the manifest itself.</summary>
internal static class ManifestFile
{
    /// <summary>Enough for about three million data files.</summary>
    public const int BytesMax = 512 << 20;

    private const string FormatName = "ottla-backup";
    private const int Version = 1;

    /// <exception cref="BackupException">The manifest could not be read again.</exception>
    public static byte[] Write(Manifest manifest)
    {
        if (ManifestRules.WhyInvalid(manifest) is { } why) throw new BackupException($"The source returned invalid data: {why}.");
        var body = JsonSerializer.SerializeToUtf8Bytes(manifest, ManifestJson.Default.Manifest);
        var header = JsonSerializer.SerializeToUtf8Bytes(new(FormatName, Version, Checksum(body)), ManifestJson.Default.ManifestHeader);
        byte[] file = [.. header, (byte)'\n', .. body, (byte)'\n'];
        if (file.Length <= BytesMax) return file;
        throw new BackupException($"The manifest exceeds {BytesMax >> 20} MiB. Divide the backup with --topics.");
    }

    /// <summary>Accepts the byte order mark and the line ends that an editor or Git may add.</summary>
    /// <exception cref="BackupException">The file is damaged, invalid, or of a newer version.</exception>
    public static Manifest Read(string key, ReadOnlySpan<byte> file)
    {
        if (file.StartsWith("\uFEFF"u8)) file = file[3..];
        try
        {
            var reader = new Utf8JsonReader(file);
            var header = JsonSerializer.Deserialize(ref reader, ManifestJson.Default.ManifestHeader);
            if (header?.Format != FormatName) throw Invalid("it has no header");
            if (header.Version != Version)
                throw new BackupException(
                    $"{key} has format version {header.Version}, and this Ottla reads version {Version}. Upgrade it.");
            var body = file[(int)reader.BytesConsumed..].Trim(" \t\r\n"u8);
            if (Checksum(body) != header.Sha256) throw Invalid("its checksum is wrong");
            var manifest = JsonSerializer.Deserialize(body, ManifestJson.Default.Manifest) ?? throw Invalid("it is empty");
            return ManifestRules.WhyInvalid(manifest) is { } why ? throw Invalid(why) : manifest;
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

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, UseStringEnumConverter = true,
    RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true, GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(Manifest))]
[JsonSerializable(typeof(ManifestHeader))]
internal sealed partial class ManifestJson : JsonSerializerContext;
