using System.Diagnostics;
using System.Text.RegularExpressions;
using Microsoft.Playwright;
using Ottla.Client.Admin;
using Ottla.Client.Producing;
using Ottla.Protocol.Primitives;
using Ottla.TestSupport.Processes;
using static Microsoft.Playwright.Assertions;

namespace Ottla.Console.Tests.Pages;

/// <summary>
/// Runs a training exercise on `ottla lab`: three real processes that are killed and restarted from the browser.
/// </summary>
[Long]
public sealed class LabPageTests(ConsoleInBrowser console) : IClassFixture<ConsoleInBrowser>, IAsyncDisposable
{
    private static readonly LocatorAssertionsToHaveCountOptions LongTimeout = new() { Timeout = 120_000 };

    /// <summary>
    /// Below the ephemeral port range, and distinct from the lab's default ports, which the documentation tests may use
    /// at the same time.
    /// </summary>
    private readonly int _firstPort = 10_000 + (Environment.ProcessId % 100 * 10);

    private readonly string _folder = Directory.CreateTempSubdirectory("ottla-lab-page-").FullName;
    private Process? _lab;

    [Fact]
    public async Task Killing_one_broker_moves_its_leaders_and_killing_two_reports_the_lost_quorum()
    {
        Assert.SkipUnless(ConsoleInBrowser.HasBrowser, ConsoleInBrowser.WithoutBrowser);
        var liveViewUrl = await StartLab();
        var client = new Client.ClientOptions { BootstrapServers = [new("127.0.0.1", _firstPort)] };
        using var admin = new AdminClient(client, console.Node.Platform);
        (await admin.CreateTopics([new NewTopic("mytopic") { Partitions = 5 }]))[0].ThrowIfFailed();
        await admin.Groups.AlterOffsets(
            "students",
            Enumerable.Range(0, 5).ToDictionary(partition => new TopicPartition("mytopic", partition), _ => Offset.Zero)
        );
        var (page, _) = await console.Visit(liveViewUrl.Port, liveViewUrl.AbsolutePath + "#token-of-an-earlier-lab");
        var rows = page.Locator("table.live tbody tr", new() { HasText = "mytopic" });
        await Expect(rows.Locator(".in-sync")).ToHaveCountAsync(10, LongTimeout);

        // Only the fragment changes, so the browser does not reload the page.
        await page.GotoAsync(liveViewUrl.ToString());
        await page.GetByRole(AriaRole.Button, new() { Name = "kill node 2" }).DblClickAsync(new() { Delay = 300 });
        await Expect(rows.Locator("td:nth-child(3) .behind")).ToHaveCountAsync(5, LongTimeout);
        await Expect(rows.Locator(".leader")).ToHaveCountAsync(5, LongTimeout);
        await using var producer = new Producer(client, new ProducerOptions(), console.Node.Platform);
        await Task.WhenAll(
            Enumerable
                .Range(0, 10)
                .Select(number => producer.Send(new ProducerRecord("mytopic") { Partition = number % 5 }))
        );
        await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Groups" }).GetByText("10", new() { Exact = true }))
            .ToHaveCountAsync(1, LongTimeout);

        await page.GetByRole(AriaRole.Link, new() { Name = "Overview" }).ClickAsync();
        await Expect(
                page.Locator(
                    ".problem",
                    new() { HasText = "Broker 2 is offline.Effect 55 partition(s) are under-replicated" }
                )
            )
            .ToHaveCountAsync(1, LongTimeout);

        // On a busy machine, a write of the other brokers can really be slow.
        var failures = page.Locator(".problem.bad", new() { HasNotText = "a read or write took 100 ms" });
        await Expect(failures).ToHaveTextAsync([new Regex("Broker 2 is offline")]);
        await Expect(page.Locator(".figures").First)
            .ToContainTextAsync("Brokers2 of 3Topics1Partitions5550 internalOffline partitions0Under-replicated55");
        await Expect(page.GetByText("Now: 10")).ToHaveCountAsync(1, LongTimeout);

        await page.GoBackAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = "kill node 3" }).ClickAsync();
        var banner = page.GetByRole(AriaRole.Alert)
            .Filter(new() { HasText = "No controller quorum: 1 of 3 voters is up. Start node 2 or 3." });
        await Expect(banner).ToHaveCountAsync(1, LongTimeout);
        await Expect(banner).ToContainTextAsync("The data shown is");
        await Expect(rows.Locator("td:nth-child(4)", new() { HasText = "offline" })).ToHaveCountAsync(5);
        await Expect(rows.Locator(".leader, .in-sync")).ToHaveCountAsync(0);
        await Expect(page.GetByText("No consumer group")).ToHaveCountAsync(0);

        await page.GetByRole(AriaRole.Button, new() { Name = "start node 2" }).ClickAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = "start node 3" }).ClickAsync();
        await Expect(rows.Locator(".in-sync")).ToHaveCountAsync(10, LongTimeout);
        await Expect(banner).ToHaveCountAsync(0);

        await page.GetByRole(AriaRole.Link, new() { Name = "Schemas" }).ClickAsync();
        await Expect(page.GetByText("Registry at")).ToHaveCountAsync(1, LongTimeout);
    }

    public async ValueTask DisposeAsync()
    {
        if (_lab is { HasExited: false })
        {
            await _lab.StandardInput.WriteLineAsync("quit");
            await _lab.StandardOutput.ReadToEndAsync();
        }

        _lab?.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    /// <returns>The URL of the lab's live view, including the token.</returns>
    private async Task<Uri> StartLab()
    {
        var nodes = Enumerable
            .Range(_firstPort, 9)
            .Chunk(3)
            .Select((ports, at) => $"{at + 1} {string.Join(' ', ports)}");
        await File.WriteAllLinesAsync(Path.Combine(_folder, "lab.txt"), nodes);
        _lab = Process.Start(
            new ProcessStartInfo(
                BuiltProgram.OttlaCommand[0],
                [.. BuiltProgram.OttlaCommand[1..], "lab", "--keep", _folder]
            )
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
                Environment = { ["TMPDIR"] = _folder },
            }
        )!;
        List<string> output = [];
        while (await _lab.StandardOutput.ReadLineAsync() is { } line)
        {
            output.Add(line);
            if (
                line.Split(' ').FirstOrDefault(word => word.Contains("/live#", StringComparison.Ordinal)) is { } address
            )
                return new Uri(address);
        }

        throw new IOException($"The lab did not start: {string.Join(' ', output.TakeLast(3))}");
    }
}
