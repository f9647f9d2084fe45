using System.Text.RegularExpressions;

namespace Ottla.Docs;

/// <summary>Runs the single-node migration of `docs/coming-from-kafka.md` on an Apache Kafka node.</summary>
/// <remarks>Needs Java, and Kafka at `KAFKA_HOME` or at `../shared/peers/kafka` beside the checkout.</remarks>
[Long]
[Trait("Needs", "Kafka")]
public sealed partial class MigrationTests
{
    private const string Config = "config/server.properties";
    private const string At = "--bootstrap-server 127.0.0.1:9092 --topic first";

    internal static readonly string Kafka = Environment.GetEnvironmentVariable("KAFKA_HOME")
        ?? Path.GetFullPath(Path.Combine(PagesTests.Folder, "../../shared/peers/kafka"));

    [Fact]
    public async Task A_node_of_Kafka_is_replaced_in_place_and_back()
    {
        Assert.SkipUnless(
            File.Exists(Path.Combine(Kafka, "bin/kafka-storage.sh")),
            $"KAFKA_HOME names no Apache Kafka, and there is none at {Kafka}"
        );
        using var reader = new Reader();
        Assert.SkipUnless(
            (await reader.Run("java -version && echo found")).EndsWith("found\n", StringComparison.Ordinal),
            "Apache Kafka needs Java, which is not on the PATH"
        );
        await reader.HasProperties(Config);
        // Kafka's script stops every Kafka process on the machine, so this replacement stops only the test's.
        await reader.Does(
            "mkdir bin && echo 'kill $(cat pid); while kill -0 $(cat pid); do sleep 0.1; done 2> /dev/null' > bin/kafka-server-stop.sh && chmod +x bin/*"
        );
        var start = $"bash -c 'echo $$ > pid; exec bash {Script("kafka-server-start.sh")} {Config}'";

        await reader.Does($"bash {Script("kafka-storage.sh")} format -t $(ottla storage random-uuid) -c {Config}");
        await reader.Starts(start, "Kafka Server started");
        await reader.Does($"echo of Kafka | ottla console-producer {At}");
        var commands = PlainCommand
            .All.Select(static command => command.Text)
            .Where(static text => InPlace().IsMatch(text))
            .ToList();
        Assert.Equal(2, commands.Count);
        await reader.Does(commands[0]);
        await reader.Starts(commands[1]);
        await reader.Does($"echo of Ottla | ottla console-producer {At}");

        reader.Stop();
        await reader.Starts(start, "Kafka Server started");
        Assert.StartsWith(
            "of Kafka\nof Ottla\n",
            await reader.Run($"ottla console-consumer {At} --from-beginning --max-messages 2"),
            StringComparison.Ordinal
        );
    }

    // The scripts may be links to `run`, which a copy can turn into text files. Call `run` directly if it exists.
    private static string Script(string name) =>
        File.Exists(Path.Combine(Kafka, "bin/run")) ? $"{Kafka}/bin/run {name}" : $"{Kafka}/bin/{name}";

    [GeneratedRegex(@"^(bin/kafka-server-stop\.sh|ottla start config/server\.properties)$")]
    internal static partial Regex InPlace();
}
