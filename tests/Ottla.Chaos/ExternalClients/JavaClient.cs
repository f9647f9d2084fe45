using System.Text.Json;
using Ottla.Histories.Checkers;
using Ottla.Runtime.Processes;

namespace Ottla.Chaos.ExternalClients;

/// <summary>
/// Apache Kafka's Java clients, run as the verifiable producer and consumer, which print each event as a line of JSON.
/// </summary>
internal sealed class JavaClient(
    ChaosEnvironment environment,
    History history,
    string topic,
    IProcesses kafka,
    string folder
) : ExternalClient("Java", environment, history, topic)
{
    private const int PollIntervalMs = 250;

    protected override async Task Write()
    {
        // By default, the tool disables retries and therefore idempotence. Kafka 3 has no --command-config.
        var properties = Path.Combine(folder, "producer.properties");
        await File.WriteAllTextAsync(properties, $"retries={int.MaxValue}\nenable.idempotence=true\n")
            .ConfigureAwait(false);
        await Follow(
                "verifiable-producer",
                [
                    "--throughput",
                    "20",
                    "--value-prefix",
                    "1",
                    "--repeating-keys",
                    "16",
                    "--producer.config",
                    properties,
                ],
                () => IsToWrite
            )
            .ConfigureAwait(false);
    }

    protected override Task Read() =>
        Follow(
            "verifiable-consumer",
            [
                "--group-id",
                Group,
                "--verbose",
                "--group-protocol",
                World.ChoosesClassicProtocol() ? "classic" : "consumer",
                "--enable-autocommit",
            ],
            () => IsToRead
        );

    /// <summary>Runs a tool while the condition holds, and processes its output as it arrives.</summary>
    private async Task Follow(string tool, string[] arguments, Func<bool> shouldRun)
    {
        var file = Path.Combine(folder, $"{tool}.log");
        using var output = new StreamReader(
            new FileStream(file, FileMode.Create, FileAccess.ReadWrite, FileShare.ReadWrite)
        );
        using var process = kafka.StartSelf(
            [tool, "--bootstrap-server", BootstrapServers, "--topic", Topic, .. arguments],
            file
        );
        // the loop below does not run while another client blocks the pool's thread
        AppDomain.CurrentDomain.ProcessExit += (_, _) => process.Signal(ProcessSignal.Kill);
        var unfinished = "";
        for (var hasEnded = false; !hasEnded; )
        {
            if (!shouldRun())
                process.Signal(World.Ended.IsCompleted ? ProcessSignal.Kill : ProcessSignal.Terminate);
            await World.Delay(PollIntervalMs).ConfigureAwait(false);
            hasEnded = process.Ended.IsCompleted;
            var lines = (unfinished + await output.ReadToEndAsync().ConfigureAwait(false)).Split('\n');
            unfinished = lines[^1];
            foreach (var line in lines[..^1].Where(line => line.StartsWith('{') && line.EndsWith('}')))
                Take(JsonElement.Parse(line));
        }

        if (shouldRun())
            World.ReportViolation($"Java's {tool} ended by itself; {file} says why");
    }

    private void Take(JsonElement reported)
    {
        switch (reported.GetProperty("name").GetString())
        {
            case "producer_send_success":
                Acknowledged(
                    reported.GetProperty("partition").GetInt32(),
                    reported.GetProperty("offset").GetInt64(),
                    Text("value")
                );
                break;
            case "producer_send_error":
                Unknown(Text("value"), Text("message"));
                break;
            case "record_data":
                Received(
                    reported.GetProperty("partition").GetInt32(),
                    reported.GetProperty("offset").GetInt64(),
                    Text("value")
                );
                break;
        }

        string Text(string name) => reported.GetProperty(name).GetString() ?? "";
    }
}
