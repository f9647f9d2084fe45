using System.Collections;
using System.Reflection;
using System.Reflection.Metadata;
using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using Ottla.Conformance.Tests.Clusters;

namespace Ottla.Conformance.Tests.Recording;

/// <summary>A hash of everything that decides Kafka's responses to the script.</summary>
/// <remarks>
/// It takes the checksums of the source files from the debug symbols. The files in the checkout may be newer than the
/// build, and the bytes of an assembly change with the checkout's path and with every project that it references.
/// </remarks>
internal static partial class RecordingKey
{
    /// <summary>These files only judge the responses, or state the version and the build configuration.</summary>
    [GeneratedRegex(@"[/\\]Differences[/\\]\w+\.cs$|Tests\.cs$|\.AssemblyInfo\.cs$")]
    private static partial Regex IrrelevantSource { get; }

    public static string Of(string kafkaHome, ClusterOptions options)
    {
        var inputs = Sources()
            .Select(source => source.Checksum)
            .Concat(KafkaFiles(kafkaHome))
            .Concat(KafkaVariables())
            .Append($"{options}")
            .Order(StringComparer.Ordinal);
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', inputs))));
    }

    /// <summary>Returns the sources of the script and of the projects that it uses, including generated ones.</summary>
    public static IEnumerable<(string Path, string Checksum)> Sources()
    {
        var script = Assembly.GetExecutingAssembly();
        return script
            .GetReferencedAssemblies()
            .Append(script.GetName())
            .Where(assembly => assembly.Name!.StartsWith("Ottla.", StringComparison.Ordinal))
            .SelectMany(SourcesOf)
            .Where(source => !IrrelevantSource.IsMatch(source.Path));
    }

    private static IEnumerable<(string Path, string Checksum)> SourcesOf(AssemblyName assembly)
    {
        using var file = File.OpenRead(Path.Combine(AppContext.BaseDirectory, $"{assembly.Name}.pdb"));
        using var provider = MetadataReaderProvider.FromPortablePdbStream(file);
        var symbols = provider.GetMetadataReader();
        foreach (var document in symbols.Documents.Select(symbols.GetDocument))
            yield return (symbols.GetString(document.Name), Convert.ToHexString(symbols.GetBlobBytes(document.Hash)));
    }

    /// <summary>Returns the name and checksum of each jar and start script.</summary>
    private static IEnumerable<string> KafkaFiles(string home)
    {
        var jars = Directory.GetFiles(home, "*.jar", SearchOption.AllDirectories);
        foreach (var path in jars.Concat(Directory.GetFiles(Path.Combine(home, "bin"))))
        {
            using var file = File.OpenRead(path);
            yield return $"{Path.GetRelativePath(home, path)} {Convert.ToHexString(SHA256.HashData(file))}";
        }
    }

    /// <summary>Kafka's start scripts read these variables.</summary>
    private static IEnumerable<string> KafkaVariables() =>
        Environment
            .GetEnvironmentVariables()
            .Cast<DictionaryEntry>()
            .Where(variable => $"{variable.Key}".StartsWith("KAFKA_") && variable.Key is not "KAFKA_HOME")
            .Select(variable => $"{variable.Key}={variable.Value}");
}
