namespace Ottla.TestSupport.Processes;

internal static class KafkaApplication
{
    /// <summary>Returns Kafka's jars. Those with the version of Streams and Connect come first.</summary>
    public static string ClassPath()
    {
        var jars = Directory.GetFiles(NodeProcess.KafkaHome, "*.jar", SearchOption.AllDirectories);
        var suffix = jars.First(jar => Path.GetFileName(jar).StartsWith("kafka-streams-")).Split('-')[^1];
        var ordered = jars.OrderBy(jar => !jar.EndsWith(suffix)).ThenBy(jar => jar, StringComparer.Ordinal);
        return string.Join(Path.PathSeparator, ordered);
    }

    /// <summary>Runs Java with Kafka's jars.</summary>
    public static ChildProcess Start(params string[] arguments) =>
        new(["java", "-XX:TieredStopAtLevel=1", "-Xmx512m", "-cp", ClassPath(), .. arguments]);

    /// <summary>Starts a distributed worker of Kafka Connect, with its properties file in the directory.</summary>
    public static ChildProcess StartConnect(string directory, string servers, string url, params string[] properties)
    {
        const string converter = "org.apache.kafka.connect.storage.StringConverter";
        var path = Path.Combine(directory, "worker.properties");
        string[] stores = ["config", "offset", "status"];
        File.WriteAllLines(
            path,
            [
                $"bootstrap.servers={servers}",
                $"listeners={url}",
                "group.id=connect",
                $"key.converter={converter}",
                $"value.converter={converter}",
                "plugin.discovery=service_load",
                .. stores.Select(name => $"{name}.storage.topic=connect-{name}"),
                .. stores.Select(name => $"{name}.storage.replication.factor=1"),
                .. properties,
            ]
        );
        return Start("org.apache.kafka.connect.cli.ConnectDistributed", path);
    }
}
