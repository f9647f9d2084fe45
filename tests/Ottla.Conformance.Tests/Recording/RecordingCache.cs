using System.IO.Compression;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Ottla.Conformance.Tests.Comparing;
using Responses = System.Collections.Generic.KeyValuePair<
    Ottla.Conformance.Tests.Comparing.Exchange,
    System.Collections.Generic.IReadOnlyDictionary<string, string>
>[];

namespace Ottla.Conformance.Tests.Recording;

/// <summary>Keeps transcripts of Kafka between runs, in one file for each <see cref="RecordingKey"/>.</summary>
/// <remarks>
/// A file begins with a checksum of its key and content, so a damaged, incomplete or renamed one counts as missing.
/// Several processes may share the folder. If it cannot be read or written, each run records Kafka again.
/// </remarks>
internal sealed class RecordingCache(string folder)
{
    /// <summary>Enough for the clusters of several checkouts.</summary>
    public const int FilesMax = 32;

    private const string Extension = ".recording";

    /// <summary>The folder that `OTTLA_RECORDINGS` names, or one in the user's cache, which outlives a clone.</summary>
    public static RecordingCache Default { get; } =
        new(
            Environment.GetEnvironmentVariable("OTTLA_RECORDINGS")
                ?? Path.Combine(
                    Environment.GetFolderPath(Environment.SpecialFolder.UserProfile),
                    ".cache",
                    "ottla-recordings"
                )
        );

    public Transcript? Find(string key)
    {
        byte[] file;
        try
        {
            file = File.ReadAllBytes(PathOf(key));
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            return null;
        }

        var content = file[Math.Min(file.Length, SHA256.HashSizeInBytes)..];
        if (!file.AsSpan().StartsWith(ChecksumOf(key, content)))
            return null;

        using var json = new GZipStream(new MemoryStream(content), CompressionMode.Decompress);
        var transcript = new Transcript();
        foreach (var (exchange, fields) in JsonSerializer.Deserialize<Responses>(json)!)
            transcript.Add(exchange, fields);
        return transcript;
    }

    /// <summary>Stores the transcript unless one of its scenarios has failed, and deletes the oldest files.</summary>
    public void Store(string key, Transcript transcript)
    {
        if (transcript.Failures.Count > 0)
            return;

        using var compressed = new MemoryStream();
        using (var json = new GZipStream(compressed, CompressionLevel.Optimal))
            JsonSerializer.Serialize<Responses>(json, [.. transcript.Responses]);
        var content = compressed.ToArray();
        try
        {
            var files = Directory.CreateDirectory(folder).GetFiles($"*{Extension}");
            foreach (var old in files.OrderByDescending(file => file.LastWriteTimeUtc).Skip(FilesMax - 1))
                old.Delete();
            File.WriteAllBytes(PathOf(key), [.. ChecksumOf(key, content), .. content]);
        }
        catch (Exception unwritable) when (unwritable is IOException or UnauthorizedAccessException)
        {
            TestContext.Current.TestOutputHelper?.WriteLine($"Kafka's responses were not kept: {unwritable.Message}");
        }
    }

    private static byte[] ChecksumOf(string key, byte[] content) =>
        SHA256.HashData([.. Encoding.UTF8.GetBytes(key), .. content]);

    private string PathOf(string key) => Path.Combine(folder, key + Extension);
}
