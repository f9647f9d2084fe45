namespace Ottla.TestSupport.Processes;

/// <summary>
/// A node with tiered storage that runs as a process, of Ottla or of Apache Kafka with the plugin `FolderStorage`.
/// </summary>
/// <param name="directory">Holds the node's properties file and data.</param>
/// <param name="configs">The node's configs, except for those of the plugin and `log.dirs`.</param>
internal sealed class NodeProcess(string directory, IReadOnlyDictionary<string, string> configs) : IAsyncDisposable
{
    private ChildProcess? _running;

    /// <summary>`KAFKA_HOME`, or `../shared/peers/kafka` beside the checkout.</summary>
    public static string KafkaHome { get; set; } =
        Environment.GetEnvironmentVariable("KAFKA_HOME")
        ?? Path.GetFullPath(Path.Combine(AppContext.BaseDirectory, "../../../../../../shared/peers/kafka"));

    public const string ClusterId = "abcdefghijklmnopqrstuA";

    /// <summary>Further arguments of the storage tool, such as `--release-version`.</summary>
    public string[] FormatArguments { get; init; } = [];

    public ChildProcess Running => _running!;

    public string DataDirectory => Path.Combine(directory, "data");

    public string Properties => Path.Combine(directory, "server.properties");

    /// <param name="program">The command that runs `ottla`.</param>
    /// <param name="environment">Variables to add to the inherited environment.</param>
    public async Task StartOttla(string[] program, params (string Name, string Value)[] environment)
    {
        await Prepare([.. program, "storage"], ["ottla.http.listener=", "ottla.registry.listener="]);
        _running = new([.. program, "start", Properties], environment);
        await _running.WaitForOutput(" started: node ");
    }

    public async Task StartKafka(params (string Name, string Value)[] environment)
    {
        var classes = Directory.CreateDirectory(Path.Combine(directory, "plugin")).FullName;
        var jars = Directory
            .GetFiles(KafkaHome, "*.jar", SearchOption.AllDirectories)
            .OrderDescending(StringComparer.Ordinal);
        var source = Path.Combine(AppContext.BaseDirectory, "Processes", "FolderStorage.java");
        await ChildProcess.Run(
            "javac",
            "-proc:none",
            "-cp",
            string.Join(Path.PathSeparator, jars),
            "-d",
            classes,
            source
        );
        await StartKafkaWith(
            [
                "remote.log.storage.manager.class.name=FolderStorage",
                $"remote.log.storage.manager.class.path={classes}",
                "remote.log.metadata.manager.listener.name=PLAINTEXT",
                "log.cleaner.dedupe.buffer.size=16777216",
            ],
            environment
        );
    }

    /// <summary>Starts Apache Kafka without the plugin, unless these properties name it.</summary>
    public async Task StartKafkaWith(string[] lines, params (string Name, string Value)[] environment)
    {
        await Prepare(Script("kafka-storage.sh"), lines);
        _running = new([.. Script("kafka-server-start.sh"), Properties], environment);
        await _running.WaitForOutput("Kafka Server started");
    }

    public async ValueTask Kill()
    {
        if (_running is not null)
            await _running.DisposeAsync();
        _running = null;
    }

    public ValueTask DisposeAsync() => Kill();

    /// <summary>
    /// Returns the command for a Kafka script. Some installations have a single launcher that takes the script's name.
    /// </summary>
    public static string[] Script(string name) =>
        File.Exists($"{KafkaHome}/bin/run")
            ? ["bash", $"{KafkaHome}/bin/run", name]
            : ["bash", $"{KafkaHome}/bin/{name}"];

    private async Task Prepare(string[] storageTool, string[] ownLines)
    {
        Directory.CreateDirectory(directory);
        await File.WriteAllLinesAsync(
            Properties,
            [
                "controller.listener.names=CONTROLLER",
                $"log.dirs={DataDirectory}",
                .. ownLines,
                .. configs.Select(config => $"{config.Key}={config.Value}"),
            ]
        );
        if (!Directory.Exists(DataDirectory))
            await ChildProcess.Run([.. storageTool, "format", "-t", ClusterId, "-c", Properties, .. FormatArguments]);
    }
}
