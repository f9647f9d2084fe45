using Microsoft.Playwright;
using Ottla.Client.Admin;
using Ottla.Client.Producing;
using Ottla.Client.Settings;
using Ottla.Protocol.Primitives;
using static Microsoft.Playwright.Assertions;

namespace Ottla.Console.Tests.Pages;

[Long]
public sealed class BalancePageTests(ConsoleInBrowser console) : IClassFixture<ConsoleInBrowser>
{
    private static readonly LocatorAssertionsToContainTextOptions LongTimeout = new() { Timeout = 60_000 };

    [Fact]
    public async Task The_page_shows_the_skew_the_plan_a_move_in_progress_and_missing_replicas()
    {
        Assert.SkipUnless(ConsoleInBrowser.HasBrowser, ConsoleInBrowser.WithoutBrowser);
        await using var cluster = await TwoBrokers.Start();
        var client = new Client.ClientOptions { BootstrapServers = BootstrapServers.Parse(cluster.Address) };
        await using var web = console.Serve(options =>
            options with
            {
                BootstrapServers = () => client.BootstrapServers,
            }
        );
        using var admin = new AdminClient(client, console.Node.Platform);
        var throttled = new Dictionary<string, string?> { ["follower.replication.throttled.replicas"] = "*" };
        (
            await admin.CreateTopics([
                new NewTopic("lopsided")
                {
                    Assignment =
                    [
                        [1],
                        [1],
                    ],
                    Configs = throttled,
                },
            ])
        )[0].ThrowIfFailed();
        await using var producer = new Producer(client, new ProducerOptions(), console.Node.Platform);
        await Task.WhenAll(
            Enumerable
                .Range(0, 16)
                .Select(number =>
                    producer.Send(
                        new ProducerRecord("lopsided") { Partition = number % 2, Value = new byte[512 << 10] }
                    )
                )
        );

        var (page, browserErrors) = await console.Visit("/brokers", of: web);
        await page.GetByRole(AriaRole.Link, new() { Name = "Balance" }).ClickAsync();
        await Expect(page.Locator(".figures")).ToContainTextAsync("Replica skew100%0% after the plan", LongTimeout);
        await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Planned moves" }))
            .ToContainTextAsync("1 → 24.0 MiB");

        await page.Locator("main").Shows("If you have drained it, do not start the plan");

        await SetRate(admin, "1");
        await admin.Replicas.Reassign(
            new Dictionary<TopicPartition, IReadOnlyList<int>?> { [new("lopsided", 0)] = [2] },
            mayChangeFactor: false
        );
        await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Moves in progress" }))
            .ToContainTextAsync("of 4.0 MiB", LongTimeout);
        await Expect(page.GetByText("No further moves are needed.")).ToBeVisibleAsync();

        await SetRate(admin, "1000000000");
        await Expect(page.GetByRole(AriaRole.Main)).ToContainTextAsync("No moves are needed.", LongTimeout);
        await Expect(page.Locator(".figures")).ToHaveTextAsync("Replica skew0%Leader skew0%Size skew0%");

        (
            await admin.CreateTopics([
                new NewTopic("_schemas")
                {
                    Assignment =
                    [
                        [1],
                    ],
                },
            ])
        )[0].ThrowIfFailed();
        await Expect(page.GetByRole(AriaRole.Main)).ToContainTextAsync("_schemas-0", LongTimeout);
        await page.GetByRole(AriaRole.Link, new() { Name = "Overview" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Main))
            .ToContainTextAsync("_schemas has replication factor 1 and should have 2.", LongTimeout);
        Assert.Empty(browserErrors);
    }

    private static async Task SetRate(AdminClient admin, string rate) =>
        (
            await admin.AlterConfigs(
                new Dictionary<ConfigResource, IReadOnlyList<ConfigChange>>
                {
                    [new(ConfigResourceType.Broker, "2")] =
                    [
                        new("follower.replication.throttled.rate", ConfigOperation.Set, rate),
                    ],
                }
            )
        )[0]
            .ThrowIfFailed();
}
