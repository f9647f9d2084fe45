using System.Diagnostics;
using System.Text;
using Ottla.Network;
using Ottla.Runtime.Platform;
using Ottla.Schemas.Remote;
using Ottla.TestSupport.Processes;

namespace Ottla.Registry.Tests;

/// <summary>@confluentinc/schemaregistry and @kafkajs/confluent-schema-registry, run by `Node/clients.mjs`.</summary>
[Long]
public sealed class NodeClientTests
{
    private static readonly string Folder = Path.Combine(AppContext.BaseDirectory, "Node");
    private static readonly Lazy<Task<string>> Installed = new(() =>
        Run("npm", "ci", "--no-audit", "--no-fund", "--ignore-scripts")
    );

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Records_are_written_and_read_and_Ottla_decodes_them_too(int brokers)
    {
        ChildProcess.SkipWithout("node", "npm");
        await Installed.Value;
        await using var kafka = await InProcessCluster.Start(brokers);
        foreach (var topic in (string[])["confluent", "kafkajs"])
            await kafka.CreateTopicAsync(topic);
        await Run("node", "clients.mjs", kafka.BootstrapServers, kafka.SchemaRegistryUrl, "1");
        if (brokers > 1)
            await kafka.KillWriter();
        await kafka.GetLeaderAsync(Clusters.Topic);
        var running = kafka
            .Brokers.Where(broker => broker.IsRunning)
            .Select(broker => broker.SchemaRegistryUrl)
            .ToList();
        Assert.Contains(
            "read 2 versions",
            await Run("node", "clients.mjs", kafka.BootstrapServers, string.Join(',', running), "2"),
            StringComparison.Ordinal
        );

        using var transport = new OsTransport();
        var schemas = new RegistrySchemas(
            new(new(new Uri(running[0])), new NetworkPlatform(transport, TimeProvider.System, new Random(1)))
        );
        var first = (await kafka.ReadAllAsync("confluent"))[0];
        var json = await schemas.Decode(
            FramedField.Of(first.ValueBytes, [], isKey: false)!.Value,
            CancellationToken.None
        );
        Assert.Equal(
            """{"item":"tea","price":{"cents":250},"at":{"seconds":5,"nanos":0}}""",
            Encoding.UTF8.GetString(json!.Value.Span)
        );
    }

    private static async Task<string> Run(string program, params string[] arguments)
    {
        var start = new ProcessStartInfo(program, arguments)
        {
            WorkingDirectory = Folder,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        using var process = Process.Start(start)!;
        try
        {
            var output = string.Concat(
                await Task.WhenAll(process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync())
                    .WaitAsync(10 * TestWait.Timeout)
            );
            await process.WaitForExitAsync();
            Assert.True(process.ExitCode == 0, output);
            return output;
        }
        finally
        {
            process.Kill(entireProcessTree: true);
        }
    }
}
