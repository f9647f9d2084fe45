using System.Text.RegularExpressions;
using Ottla.Runtime.Platform;
using Ottla.Testing;
using Ottla.TestSupport.Processes;
using Ottla.TestSupport.Tools;

namespace Ottla.Cli.Tests.BesideKafka;

/// <summary>
/// Two equal Ottla clusters. Kafka's tools work on one and Ottla's on the other, so both always find the same state.
/// </summary>
/// <remarks>
/// In a command, `@` stands for `--bootstrap-server` and its value. Comparisons ignore empty lines, and white space at
/// both ends of a line.
/// </remarks>
internal sealed partial class TwinClusters(EmbeddedKafka ofKafka, EmbeddedKafka ofOttla) : IAsyncDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("ottla-twins-").FullName;
    private readonly List<string> _differences = [];

    /// <summary>The cluster on which <see cref="CompareOnOneCluster"/> runs both tools.</summary>
    public EmbeddedKafka First => ofKafka;

    public static async Task<TwinClusters> Start(int brokers = 1, params (string Name, string Value)[] configs)
    {
        Assert.SkipUnless(Directory.Exists(NodeProcess.KafkaHome), "Apache Kafka is not in KAFKA_HOME.");
        return new(await StartOne(), await StartOne());

        Task<EmbeddedKafka> StartOne() => InProcessCluster.Start(brokers, options =>
            {
                options.UseTemporaryDirectory = true;
                foreach (var (name, value) in configs)
                    options.Config[name] = value;
            });
    }

    /// <summary>Writes an input file, and returns its path.</summary>
    public string Write(string name, string text)
    {
        var path = Path.Combine(_folder, name);
        File.WriteAllText(path, text);
        return path;
    }

    /// <summary>Changes both clusters with Ottla's tool, which is faster.</summary>
    public async Task Prepare(string command, string input = "")
    {
        foreach (var cluster in (EmbeddedKafka[])[ofKafka, ofOttla])
        {
            var run = await RunOttla(cluster, command, input);
            Assert.True(run.Status == 0, $"{command}\n{run.Out}{run.Error}");
        }
    }

    /// <summary>Waits until a tool prints the text on both clusters.</summary>
    public async Task WaitFor(string command, string text)
    {
        foreach (var cluster in (EmbeddedKafka[])[ofKafka, ofOttla])
            await TestWait.Until(() => RunOttla(cluster, command, input: ""), run => run.Out.Contains(text));
    }

    /// <summary>Both tools must succeed with the same standard output, apart from ports, folders and IDs.</summary>
    /// <param name="expected">A part of that output, which shows that the command had its effect.</param>
    public Task Compare(string command, string expected, string input = "") =>
        Compare(command, expected, input, ofOttla, Mask);

    /// <summary>For a command that changes nothing, and prints times, sizes or IDs.</summary>
    /// <param name="normalize">Removes a known difference from both outputs.</param>
    public Task CompareOnOneCluster(string command, string expected, Func<string, string>? normalize = null) =>
        Compare(command, expected, input: "", ofKafka, normalize ?? (output => output));

    /// <summary>Both tools must exit with the status and name the cause. Ottla words its errors differently.</summary>
    public async Task CompareError(string command, string cause, int status = 1)
    {
        var kafka = await RunKafka(ofKafka, command, input: "");
        var ottla = await RunOttla(ofOttla, command, input: "");
        Check(command, kafka, ottla, Reports(kafka) && Reports(ottla));

        bool Reports(ToolRun run) => run.Status == status && (run.Out + run.Error).Contains(cause);
    }

    /// <summary>Fails with all differences, because each command takes seconds to repeat.</summary>
    public async ValueTask DisposeAsync()
    {
        await ofKafka.DisposeAsync();
        await ofOttla.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
        Assert.True(_differences.Count == 0, string.Join('\n', _differences));
    }

    private static string[] Lines(string output) =>
        output.Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    private static string[] Words(EmbeddedKafka cluster, string command) =>
        command.Replace(" @", $" --bootstrap-server {cluster.BootstrapServers}").Split(' ');

    private static Task<ToolRun> RunKafka(EmbeddedKafka cluster, string command, string input)
    {
        var words = Words(cluster, command);
        string[] script = [.. NodeProcess.Script($"kafka-{words[0]}.sh"), .. words[1..]];
        return ToolProcess.Run(script, input, ("KAFKA_OPTS", "-XX:TieredStopAtLevel=1"));
    }

    private static Task<ToolRun> RunOttla(EmbeddedKafka cluster, string command, string input)
    {
        var words = Words(cluster, command);
        return ToolRun.Of(new OsFileSystem(), input, words[0], words[1..]);
    }

    private async Task Compare(
        string command,
        string expected,
        string input,
        EmbeddedKafka clusterOfOttla,
        Func<string, string> normalize
    )
    {
        var kafka = await RunKafka(ofKafka, command, input);
        var ottla = await RunOttla(clusterOfOttla, command, input);
        var hasSameLines = Lines(normalize(kafka.Out)).SequenceEqual(Lines(normalize(ottla.Out)));
        Check(command, kafka, ottla, Succeeded(kafka) && Succeeded(ottla) && hasSameLines);

        bool Succeeded(ToolRun run) => run.Status == 0 && run.Out.Contains(expected);
    }

    private string Mask(string output) =>
        PortOrTopicId().Replace(output.Replace(ofOttla.DataDirectory!, ofKafka.DataDirectory), "#");

    private void Check(string command, ToolRun kafka, ToolRun ottla, bool agrees)
    {
        if (!agrees)
            _differences.Add($"$ {command}\n{Describe("Kafka", kafka)}\n{Describe("Ottla", ottla)}");

        static string Describe(string owner, ToolRun run) =>
            $"{owner}'s tool exited with {run.Status}:\n{run.Out}Standard error: {run.Error}";
    }

    [GeneratedRegex(@"(?<=127\.0\.0\.1:)\d+|(?<=TopicId: )\S+")]
    private static partial Regex PortOrTopicId();
}
