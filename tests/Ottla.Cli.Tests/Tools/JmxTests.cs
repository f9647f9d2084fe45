using System.Text;
using Ottla.Runtime.Network;
using Ottla.Runtime.Platform;
using Ottla.TestSupport.Tools;

namespace Ottla.Cli.Tests.Tools;

public sealed class JmxTests
{
    /// <summary>Apache Kafka's tool prints once whatever follows the option, even `false`.</summary>
    [Theory]
    [InlineData("--one-time")]
    [InlineData("--one-time", "false")]
    public async Task One_time_prints_exactly_one_sample(params string[] once)
    {
        using var transport = new OsTransport();
        using var socket = transport.Listen("127.0.0.1", 0, 1);
        var page = ServeMetrics(socket, "kafka_server_replicamanager_partitioncount 64\n");
        var run = await ToolRun
            .Of("jmx", ["--jmx-url", $"http://127.0.0.1:{socket.Port}", .. once])
            .WaitAsync(TimeSpan.FromSeconds(30), TestContext.Current.CancellationToken);
        await page;
        Assert.Equal((0, ""), (run.Status, run.Error));
        Assert.Equal(2, run.Lines.Count);
        Assert.EndsWith(",64", run.Lines[1], StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_header_is_printed_after_waiting_for_a_metric()
    {
        using var transport = new OsTransport();
        using var socket = transport.Listen("127.0.0.1", 0, 1);
        var pages = ServeMetrics(socket, "other 1\n", "kafka_server_replicamanager_partitioncount 64\n");
        const string bean = "kafka.server:type=ReplicaManager,name=PartitionCount";
        var arguments =
            $"--jmx-url 127.0.0.1:{socket.Port} --object-name {bean} --reporting-interval 1 --wait --one-time";
        var run = await ToolRun.Of("jmx", arguments.Split(' ')).WaitAsync(TimeSpan.FromSeconds(30));
        await pages;
        Assert.Equal(2, run.Lines.Count);
        Assert.StartsWith("\"time\",", run.Lines[0], StringComparison.Ordinal);
    }

    /// <summary>Responds to one request with each page.</summary>
    private static async Task ServeMetrics(IServerSocket socket, params string[] pages)
    {
        foreach (var page in pages)
        {
            using var stream = (await socket.Accept())!;
            await stream.Receive(new byte[4096]);
            await stream.Send(
                Encoding.ASCII.GetBytes(
                    $"HTTP/1.1 200 OK\r\nContent-Length: {page.Length}\r\nConnection: close\r\n\r\n{page}"
                )
            );
        }
    }
}
