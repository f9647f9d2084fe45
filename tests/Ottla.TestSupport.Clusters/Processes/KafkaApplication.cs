namespace Ottla.TestSupport.Processes;

internal static class KafkaApplication
{
    /// <summary>Runs Java with Kafka's jars. Those with the version of Streams and Connect come first.</summary>
    public static ChildProcess Start(params string[] arguments)
    {
        var jars = Directory.GetFiles(NodeProcess.KafkaHome, "*.jar", SearchOption.AllDirectories);
        var suffix = jars.First(jar => Path.GetFileName(jar).StartsWith("kafka-streams-")).Split('-')[^1];
        var ordered = jars.OrderBy(jar => !jar.EndsWith(suffix)).ThenBy(jar => jar, StringComparer.Ordinal);
        return new([
            "java",
            "-XX:TieredStopAtLevel=1",
            "-Xmx512m",
            "-cp",
            string.Join(Path.PathSeparator, ordered),
            .. arguments,
        ]);
    }
}
