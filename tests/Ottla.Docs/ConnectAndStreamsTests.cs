using System.Text.RegularExpressions;
using Ottla.TestSupport.Processes;

namespace Ottla.Docs;

/// <summary>Follows `docs/connect-and-streams.md` with Apache Kafka's worker and Streams library.</summary>
[Long]
[Trait("Needs", "Kafka")]
public sealed partial class ConnectAndStreamsTests
{
    private static readonly string Page = File.ReadAllText(Path.Combine(PagesTests.Folder, "connect-and-streams.md"));

    internal static string[] JavaCommands { get; } = [.. Page.Split('\n').Where(line => line.StartsWith("java "))];

    [Fact]
    public async Task The_connector_copies_the_words_and_the_application_counts_them()
    {
        Assert.SkipUnless(Directory.Exists(NodeProcess.KafkaHome), "Apache Kafka is not in KAFKA_HOME.");
        using var reader = new Reader();
        foreach (var step in Step.Of(Page.Split('\n')))
            Assert.Null(await reader.Type(step));
        foreach (Match file in SavedFile().Matches(Page))
            await File.WriteAllTextAsync(
                Path.Combine(reader.Folder, file.Groups[1].Value),
                reader.Real(file.Groups[2].Value)
            );

        await Start(JavaCommands[0]);
        await WaitFor("cat words.txt", "hello", "hello");
        await WaitFor("ottla doctor --bootstrap-server 127.0.0.1:9092", "…", "… 1 connector(s) checked, …", "…");
        await Start(JavaCommands[1], "…", "hello has the count 2");

        async Task Start(string command, params string[] output)
        {
            var typed = command.Replace("$KAFKA_HOME/libs/*", KafkaApplication.ClassPath());
            Assert.Null(await reader.Type(new Step(0, typed, output) { Instruction = Step.LeaveRunning }));
        }

        async Task WaitFor(string command, params string[] output) =>
            Assert.Null(await reader.Type(new Step(0, command, output) { Instruction = Step.Repeat }));
    }

    [GeneratedRegex(@"as `([\w.]+)`:\s+```\w+\n([^`]+)```")]
    private static partial Regex SavedFile();
}
