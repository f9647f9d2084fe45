using Microsoft.Playwright;
using Ottla.Client;
using Ottla.Testing;
using Ottla.TestSupport.Clients;
using static Microsoft.Playwright.Assertions;

namespace Ottla.Console.Tests.Pages;

[Long]
public sealed class FindingPageTests(ConsoleInBrowser console) : IClassFixture<ConsoleInBrowser>
{
    [Fact]
    public async Task A_stuck_group_is_shown_on_every_page_but_only_to_users_who_may_see_it()
    {
        Assert.SkipUnless(ConsoleInBrowser.HasBrowser, ConsoleInBrowser.WithoutBrowser);
        var kafka = await InProcessCluster.Start(options =>
        {
            options.Security = EmbeddedSecurity.SaslPlaintext;
            options.EnforceAcls = true;
            options.Users["alice"] = "secret-of-alice";
        });
        await using var cluster = new AdministeredCluster(AdministeredCluster.PropertiesOf(kafka, "admin"), kafka);
        await using var alice = new AdministeredCluster(
            AdministeredCluster.PropertiesOf(kafka, "alice"),
            embedded: null
        );
        await kafka.AllowAsync("alice", topic: "orders", groupId: RawClient.Group);
        await kafka.CreateTopicAsync("orders");
        await kafka.CreateTopicAsync("payroll");
        await kafka.CreateTopicAsync(new string('w', 240));
        using var worker = new RawClient(cluster.Options with { ClientId = "<b>worker</b>" }, kafka.Clock);
        await worker.Produce("orders", count: 520);
        worker.PollIntervalMs = 120_000;
        await worker.Join();
        await worker.Commit(500);
        for (var minute = 0; minute < 5; minute++)
        {
            await kafka.Clock.AdvanceAsync(TimeSpan.FromMinutes(1));
            await worker.Produce("payroll", bytes: 1_100_000);
        }

        await using var ofAdmin = console.Serve(_ => OptionsOf(cluster.Options, kafka));
        var (page, browserErrors) = await console.Visit("/", of: ofAdmin);
        await Expect(page.GetByText("MESSAGE_TOO_LARGE for topic payroll")).ToBeVisibleAsync();
        await Open(page, "Group billing");
        await Expect(page.Locator(".problem")).ToContainTextAsync("min at offset 500 of orders-0");
        await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Joins and departures" }))
            .ToContainTextAsync("<b>worker</b> at 127.0.0.1joined");
        await AccessibilityChecker.AssertNoViolations(page);
        await Open(page, "Message at offset 500");
        await Expect(page.Locator("td.offset").First).ToHaveTextAsync("500");
        await page.GotoAsync("/groups");
        await Expect(page.GetByRole(AriaRole.Row).Nth(1)).ToContainTextAsync("minStablestuck");
        await Open(page, "Topics");
        await Expect(page.GetByRole(AriaRole.Row).Filter(new() { HasText = "payroll" }))
            .ToContainTextAsync("1 problem");
        await Expect(page.GetByRole(AriaRole.Button, new() { Name = "Cleanup policy" }))
            .ToBeInViewportAsync(new() { Ratio = 1 });
        await Open(page, "Overview");
        await Open(page, "Client <b>worker</b>");
        await Expect(page.GetByText("Produce: MESSAGE_TOO_LARGE")).ToBeVisibleAsync();
        await AccessibilityChecker.AssertNoViolations(page);
        await Open(page, "Clients");
        await page.GetByLabel("Search clients").FillAsync("nobody");
        await Expect(page.GetByText("No errors were found.")).ToBeVisibleAsync();
        Assert.Empty(browserErrors);
        await page.GotoAsync("/topic/a%E2%80%AEb");
        await Expect(page.GetByRole(AriaRole.Heading, new() { Level = 1 })).ToContainTextAsync(@"a\u202eb");

        await using var ofAlice = console.Serve(_ => OptionsOf(alice.Options, kafka));
        (page, _) = await console.Visit("/", of: ofAlice);
        await Expect(page.Locator(".problem")).ToContainTextAsync("Group billing is stuck");
        await page.GetByText("Some checks were skipped").ClickAsync();
        await Expect(page.GetByText("lacks Describe on the cluster")).ToBeVisibleAsync();
        Assert.DoesNotContain("payroll", await (await page.APIRequest.GetAsync("/api/overview")).TextAsync());
        await Open(page, "Group billing");
    }

    [Fact]
    public async Task Live_lists_the_death_of_a_broker_and_its_page_says_what_that_affects()
    {
        Assert.SkipUnless(ConsoleInBrowser.HasBrowser, ConsoleInBrowser.WithoutBrowser);
        var kafka = await InProcessCluster.Start(brokers: 3);
        await using var cluster = new AdministeredCluster(kafka.GetClientConfig(), kafka);
        await kafka.CreateTopicAsync("archive", partitions: 3);
        await kafka.CreateTopicAsync("busy");
        await using var web = console.Serve(_ => OptionsOf(cluster.Options, kafka));
        var (page, _) = await console.Visit("/live", of: web);
        await TestWait.Until(ProduceAndReadFirstRow, text => text == "busy-0");

        await kafka.GetBroker(3).KillAsync();
        foreach (var text in (string[])["Broker 3 went offline.", "was elected leader of", "The ISR shrank: broker 3"])
            await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Events" })).ToContainTextAsync(text);
        await Open(page, "Brokers");
        await Open(page, "3");
        await page.Locator(".finding", new() { HasText = "are under-replicated: archive-0" }).ClickAsync();
        await Expect(page.GetByText("are under-replicated: archive-0")).ToBeVisibleAsync();
        await Open(page, "Brokers");
        await Open(page, "1");
        await Expect(page.GetByRole(AriaRole.Button, new() { Name = "Show all" })).ToBeVisibleAsync();
        Assert.InRange(await page.EvaluateAsync<int>("document.body.scrollHeight"), 1, 5_000);
        await Open(page, "Overview");

        async Task<string> ProduceAndReadFirstRow()
        {
            await kafka.ProduceAsync("busy", "key", "value");
            await Task.Delay(200);
            return await page.Locator(".live td").First.InnerTextAsync();
        }
    }

    private static ConsoleOptions OptionsOf(ClientOptions client, EmbeddedKafka kafka) =>
        new(() => client.BootstrapServers, AdministeredCluster.Platform with { Time = kafka.Clock })
        {
            Connection = client,
        };

    /// <summary>
    /// Follows a link. If OTTLA_SCREENSHOTS names a folder, it first saves a picture of the page there.
    /// </summary>
    private static async Task Open(IPage page, string name)
    {
        var links = page.GetByRole(
            AriaRole.Link,
            new()
            {
                Name = name,
                Exact = true,
                IncludeHidden = true,
            }
        );
        await Expect(links.First).ToBeAttachedAsync();
        var closedFindings = page.Locator(".finding:not([open])", new() { Has = links });
        if (await closedFindings.CountAsync() > 0)
            await closedFindings.First.ClickAsync();
        var link = links.First;
        await Expect(link).ToBeVisibleAsync();
        if (Environment.GetEnvironmentVariable("OTTLA_SCREENSHOTS") is { } folder)
            await page.ScreenshotAsync(
                new() { Path = Path.Combine(folder, $"{Directory.GetFiles(folder).Length}.png") }
            );
        await link.ClickAsync();
    }
}
