using System.Diagnostics;
using Microsoft.Playwright;
using Ottla.Client.Admin;
using Ottla.Client.Producing;
using Ottla.Protocol.Primitives;
using static Microsoft.Playwright.Assertions;

namespace Ottla.Console.Tests.Pages;

/// <summary>A course's exercise on `ottla lab`: three real processes, of which the browser kills one.</summary>
[Long]
public sealed class LabPageTests(ConsoleInBrowser console) : IClassFixture<ConsoleInBrowser>, IAsyncDisposable
{
    private static readonly LocatorAssertionsToHaveCountOptions Patiently = new() { Timeout = 120_000 };

    /// <summary>Below those that the system gives away, and not a lab's usual ones, which the pages of the documentation have meanwhile.</summary>
    private readonly int _firstPort = 10_000 + (Environment.ProcessId % 100 * 10);

    private readonly string _folder = Directory.CreateTempSubdirectory("ottla-lab-page-").FullName;
    private Process? _lab;

    [Fact]
    public async Task A_broker_is_killed_its_leaders_move_lag_grows_and_it_comes_back_into_the_ISR()
    {
        Assert.SkipUnless(ConsoleInBrowser.HasBrowser, ConsoleInBrowser.WithoutBrowser);
        var window = await StartLab();
        var client = new Client.ClientOptions { BootstrapServers = [new("127.0.0.1", _firstPort)] };
        using var admin = new AdminClient(client, console.Node.Platform);
        (await admin.CreateTopics([new NewTopic("mytopic") { Partitions = 5 }]))[0].ThrowIfFailed();
        await admin.Groups.AlterOffsets("students", Enumerable.Range(0, 5).ToDictionary(partition => new TopicPartition("mytopic", partition), _ => Offset.Zero));
        var (page, _) = await console.Visit(window.Port, window.AbsolutePath + window.Fragment);
        var rows = page.Locator("table.live tbody tr", new() { HasText = "mytopic" });
        await Expect(rows.Locator(".in-sync")).ToHaveCountAsync(10, Patiently);

        await page.GetByRole(AriaRole.Button, new() { Name = "kill node 2" }).ClickAsync();
        await Expect(rows.Locator("td:nth-child(3) .behind")).ToHaveCountAsync(5, Patiently);
        await Expect(rows.Locator(".leader")).ToHaveCountAsync(5, Patiently);
        await using var producer = new Producer(client, new ProducerOptions(), console.Node.Platform);
        await Task.WhenAll(Enumerable.Range(0, 10).Select(number => producer.Send(new ProducerRecord("mytopic") { Partition = number % 5 })));
        await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Groups" }).GetByText("10 records")).ToHaveCountAsync(1, Patiently);

        await page.GetByRole(AriaRole.Button, new() { Name = "start node 2" }).ClickAsync();
        await Expect(rows.Locator(".in-sync")).ToHaveCountAsync(10, Patiently);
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

    /// <returns>The address of its live picture, with the token.</returns>
    private async Task<Uri> StartLab()
    {
        var nodes = Enumerable.Range(_firstPort, 9).Chunk(3).Select((ports, at) => $"{at + 1} {string.Join(' ', ports)}");
        await File.WriteAllLinesAsync(Path.Combine(_folder, "lab.txt"), nodes);
        _lab = Process.Start(new ProcessStartInfo("dotnet", [Path.Combine(AppContext.BaseDirectory, "ottla.dll"), "lab", "--keep", _folder])
        {
            RedirectStandardInput = true, RedirectStandardOutput = true, Environment = { ["TMPDIR"] = _folder },
        })!;
        while (await _lab.StandardOutput.ReadLineAsync() is { } line)
        {
            if (line.Split(' ').FirstOrDefault(word => word.Contains("/live#", StringComparison.Ordinal)) is { } address) return new Uri(address);
        }

        throw new IOException("The lab did not start.");
    }
}
