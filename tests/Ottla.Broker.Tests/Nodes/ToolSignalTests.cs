using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Ottla.Protocol.Messages;
using Ottla.TestSupport.Nodes;
using Ottla.TestSupport.Processes;

namespace Ottla.Broker.Tests.Nodes;

/// <summary>Tests how a tool's process handles SIGTERM and SIGINT.</summary>
public sealed class ToolSignalTests
{
    public ToolSignalTests() => ChildProcess.SkipWithout("sh");

    [Fact]
    public async Task A_tool_without_a_cluster_exits_soon_after_a_signal_and_warns_of_missing_records()
    {
        var port = ReservedPort.Next();
        var node = await TestNode.Start(("listeners", $"PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:0"));
        using (var client = await node.Connect())
            await client.CreateTopic("events");
        using var tool = Start(
            "producer-perf-test",
            "--topic",
            "events",
            "--num-records",
            "1000000",
            "--record-size",
            "10",
            "--throughput",
            "100",
            "--reporting-interval",
            "100",
            "--bootstrap-server",
            $"127.0.0.1:{node.Port}"
        );
        var errors = tool.StandardError.ReadToEndAsync(TestContext.Current.CancellationToken);
        Assert.Contains("records sent", await tool.StandardOutput.ReadLineAsync(TestContext.Current.CancellationToken));
        await node.DisposeAsync();
        // Repeated attempts to reconnect show that the tool kept producing after the node stopped.
        using (var listener = new TcpListener(IPAddress.Loopback, port))
        {
            listener.Start();
            for (var attempt = 0; attempt < 3; attempt++)
                (await listener.AcceptSocketAsync().WaitAsync(TestWait.Timeout)).Dispose();
        }

        ChildProcess.Signal(tool.Id);
        await tool.WaitForExitAsync(TestContext.Current.CancellationToken)
            .WaitAsync(TimeSpan.FromSeconds(30), TestContext.Current.CancellationToken);
        Assert.Equal(143, tool.ExitCode);
        Assert.Contains("may be missing from the cluster", await errors);
    }

    /// <summary>A read from a terminal or pipe cannot be cancelled; it blocks until the next line.</summary>
    [Fact]
    public async Task A_console_producer_that_waits_for_a_line_ends_at_once()
    {
        await using var node = await TestNode.Start();
        Topic topic;
        using (var client = await node.Connect())
            topic = await client.CreateTopic("events");
        using var tool = Start("console-producer", "--topic", "events", "--bootstrap-server", $"127.0.0.1:{node.Port}");
        var errors = tool.StandardError.ReadToEndAsync(TestContext.Current.CancellationToken);
        await tool.StandardInput.WriteLineAsync("typed");
        using var reader = await node.Connect();
        await reader.Call<FetchResponse>(TopicClient.FetchOf(topic, 0, waitMs: 30_000), 18);

        // A shell starts background jobs with SIGINT ignored, and their children inherit that.
        await using var probe = new ChildProcess(["sh", "-c", "kill -INT $$"]);
        await probe.Process.WaitForExitAsync();
        var (signal, status) = probe.Process.ExitCode == 0 ? ("TERM", 143) : ("INT", 130);
        ChildProcess.Signal(tool.Id, signal);
        await tool.WaitForExitAsync(TestContext.Current.CancellationToken)
            .WaitAsync(TimeSpan.FromSeconds(30), TestContext.Current.CancellationToken);
        Assert.Equal(status, tool.ExitCode);
        // On a busy machine, the tool first reports that it is waiting for the broker.
        var lines = (await errors).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.All(lines, line => Assert.StartsWith("ottla: no response yet from ", line, StringComparison.Ordinal));
        Assert.Equal(["typed"], await reader.Values(topic));
    }

    private static Process Start(params string[] args) =>
        Process.Start(
            new ProcessStartInfo("dotnet", [Path.Combine(AppContext.BaseDirectory, "ottla.dll"), .. args])
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            }
        )!;
}
