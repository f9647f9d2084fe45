using Ottla.Configuration.Definitions;
using Ottla.Runtime.Files;

namespace Ottla.Configuration.Sources;

/// <summary>
/// Detects a variable that leads a node away from its data. Kafka's scripts ignore KAFKA_LOG_DIR and its relatives, so
/// some service units use them for the folder of the server log. The node would then advise formatting that folder.
/// </summary>
internal static class HiddenDataDirectory
{
    private const string DefaultDirectory = "/tmp/kafka-logs";

    /// <summary>
    /// Returns an error for each variable that selects only unformatted directories, although the properties file
    /// alone selects a formatted one.
    /// </summary>
    public static IEnumerable<string> FindErrors(
        IReadOnlyDictionary<string, StaticValue> values,
        IReadOnlyDictionary<string, StaticValue> fileValues,
        IReadOnlySet<string> referencedVariables,
        IFileSystem files
    )
    {
        foreach (var name in KafkaDirectoryNames.SelectingConfigs(values))
        {
            if (values.GetValueOrDefault(name) is not { Origin.Kind: OriginKind.Environment } value)
                continue;
            if (ConfigText.SplitList(value.Text).Any(path => KafkaDirectoryNames.IsUnreadableOrFormatted(path, files)))
                continue;

            var inFile = fileValues.GetValueOrDefault(name)
                ?? fileValues.GetValueOrDefault("log.dirs")
                ?? fileValues.GetValueOrDefault("log.dir");
            var remedy = ConfigVariable.RemedyFor(referencedVariables.Contains(value.Origin.Place));
            var hidden = inFile?.Text.Trim() ?? DefaultDirectory;
            if (ConfigText.SplitList(hidden).Any(path => KafkaDirectoryNames.IsUnreadableOrFormatted(path, files)))
                yield return $"The environment variable {value.Origin.Place}={value.Text} sets {name}, and hides the "
                    + $"node's data in {hidden}. Apache Kafka's scripts ignore this variable. {remedy}, and do not "
                    + "format anything. LOG_DIR selects the folder of server.log.";
        }
    }
}
