using System.Text.RegularExpressions;
using Microsoft.Playwright;
using Ottla.Client.Admin;
using static Microsoft.Playwright.Assertions;

namespace Ottla.Console.Tests.Pages;

/// <summary>The pages as people use them, in Chromium, on a real node.</summary>
[Long]
public sealed partial class PageTests(ConsoleInBrowser console) : IClassFixture<ConsoleInBrowser>
{
    [Theory]
    [InlineData("/", "Cluster healthy")]
    [InlineData("/topics", "Topics")]
    [InlineData("/groups", "Groups")]
    [InlineData("/brokers", "Brokers")]
    [InlineData("/broker/1", "Broker 1")]
    [InlineData("/balance", "Balance")]
    [InlineData("/live", "Live")]
    [InlineData("/clients", "Clients")]
    [InlineData("/transactions", "Transactions")]
    [InlineData("/mirrors", "Mirrors")]
    [InlineData("/access", "Quotas and ACLs")]
    [InlineData("/nowhere", "Page not found")]
    public async Task Each_page_loads_at_its_URL_without_browser_errors(string path, string heading)
    {
        var (page, browserErrors) = await console.Visit(path, width: 360);
        await Expect(page.GetByRole(AriaRole.Heading, new() { Level = 1 })).ToHaveTextAsync(heading);
        await Expect(page.GetByRole(AriaRole.Navigation, new() { Name = "Pages" })).ToBeVisibleAsync();
        Assert.True(
            await page.EvaluateAsync<bool>("document.documentElement.scrollWidth <= innerWidth"),
            "the page is wider than the screen"
        );
        Assert.Empty(browserErrors);
    }

    [Fact]
    public async Task A_topic_is_created_written_to_read_and_deleted()
    {
        var (page, browserErrors) = await console.Visit("/topics");
        await page.GetByRole(AriaRole.Button, new() { Name = "Create topic" }).ClickAsync();
        await page.GetByLabel("Name").FillAsync("mytopic");
        await page.GetByLabel("Partitions").FillAsync("5");
        await page.GetByRole(AriaRole.Button, new() { Name = "Create", Exact = true }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Heading, new() { Level = 1 })).ToHaveTextAsync("mytopic");

        await page.GetByRole(AriaRole.Link, new() { Name = "Messages" }).ClickAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = "Produce", Exact = true }).ClickAsync();
        await page.GetByLabel("Mode").SelectOptionAsync("lines");
        await page.GetByLabel("Key separator").FillAsync(":");
        await page.Locator("textarea[name=value]")
            .FillAsync("london:{\"rain\":true}\nlondon:<img src=x onerror=alert(1)>\nrome:{\"rain\":false}");
        await page.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Button, new() { Name = "Produce" }).ClickAsync();
        await Expect(page.Locator(".toast")).ToContainTextAsync("3 messages produced to mytopic");
        await Expect(page.Locator(".message")).ToHaveCountAsync(3);
        await Expect(page.GetByText("<img src=x onerror=alert(1)>")).ToBeVisibleAsync();

        await page.GetByLabel("Filter").FillAsync("value.rain = true");
        await page.GetByLabel("Filter").PressAsync("Enter");
        await Expect(page.Locator(".message")).ToHaveCountAsync(1);
        await Expect(page).ToHaveURLAsync(Filtered());
        Assert.Empty(browserErrors);

        // The page polls the topic until the response to the deletion arrives. Delay that until a poll has failed.
        await page.RouteAsync("**/api/topic/delete", async route =>
        {
            var failedPoll = page.WaitForResponseAsync(response => !response.Ok);
            var deleted = await route.FetchAsync();
            await failedPoll;
            await route.FulfillAsync(new() { Response = deleted });
        });
        await page.GetByRole(AriaRole.Button, new() { Name = "Delete" }).ClickAsync();
        await page.GetByLabel("Type mytopic to confirm").FillAsync("mytopic");
        await page.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Button, new() { Name = "Delete" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Heading, new() { Level = 1 })).ToHaveTextAsync("Topics");
        await Expect(page.GetByRole(AriaRole.Link, new() { Name = "mytopic" })).ToHaveCountAsync(0);
        Assert.All([.. browserErrors], (string error) => Assert.Matches("=mytopic.*: Failed to load resource", error));
    }

    [Fact]
    public async Task Any_name_is_shown_as_it_is_and_opens_its_page()
    {
        var name = "</td><script>alert(1)</script>/../?a=b#c%2F100% \u202E\u0007" + new string('x', 300);
        await console.CreateGroupWithOffset(name);
        var (page, browserErrors) = await console.Visit("/groups", width: 360);
        await page.GetByRole(AriaRole.Link, new() { Name = "</td><script>" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Heading, new() { Level = 1 }))
            .ToContainTextAsync("</td><script>alert(1)</script>/../?a=b#c%2F100%");
        await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Partitions" })).ToContainTextAsync("read");
        Assert.True(
            await page.EvaluateAsync<bool>("document.documentElement.scrollWidth <= innerWidth"),
            "the page is wider than the screen"
        );
        Assert.Empty(browserErrors);
    }

    [Fact]
    public async Task The_live_view_of_a_large_cluster_can_be_searched_by_topic()
    {
        Assert.SkipUnless(ConsoleInBrowser.HasBrowser, ConsoleInBrowser.WithoutBrowser);
        using var admin = new AdminClient(console.Node.Options(), console.Node.Platform);
        foreach (
            var result in await admin.CreateTopics([
                new NewTopic("a-wide-one") { Partitions = 250 },
                new NewTopic("zebra") { Partitions = 2 },
            ])
        )
            result.ThrowIfFailed();
        var (page, browserErrors) = await console.Visit("/live");
        await Expect(page.GetByText("more partitions are not shown")).ToBeVisibleAsync();
        await page.GetByLabel("Search topics").FillAsync("ZEB");
        var rows = page.GetByRole(AriaRole.Region, new() { Name = "Replicas by broker" }).Locator("tbody tr");
        await Expect(rows).ToHaveCountAsync(2);
        await Expect(page).ToHaveURLAsync(Searched());
        Assert.Empty(browserErrors);
        // Other tests may share the cluster and look for their topics in the live view.
        (await admin.DeleteTopics(["a-wide-one"]))[0].ThrowIfFailed();
    }

    /// <summary>A browser opens at most six connections per server.</summary>
    [Fact]
    public async Task Ten_tabs_of_one_browser_can_show_the_live_view()
    {
        await console.CreateGroupWithOffset();
        var (page, _) = await console.Visit("/live?topic=read");
        for (var at = 0; at < 10; at++)
        {
            await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Replicas by broker" }))
                .ToContainTextAsync("read-0");
            page = await page.Context.NewPageAsync();
            await page.GotoAsync("/live?topic=read");
        }

        await page.Context.Pages[0].CloseAsync();
        await page.ReloadAsync();
        await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Replicas by broker" }))
            .ToContainTextAsync("read-0");
    }

    [Fact]
    public async Task A_truncated_URL_does_not_produce_a_blank_page()
    {
        var (page, _) = await console.Visit("/nowhere/100%25");
        await page.EvaluateAsync(
            "history.pushState(null, '', '/topic/100%'); dispatchEvent(new PopStateEvent('popstate'))"
        );
        await Expect(page.GetByText("Topic 100% does not exist")).ToBeVisibleAsync();
    }

    [Fact]
    public async Task An_invalid_config_value_is_rejected_and_a_valid_one_is_saved()
    {
        var (page, _) = await console.Visit("/broker/1");
        await page.GetByRole(AriaRole.Button, new() { Name = "Edit log.retention.ms" }).ClickAsync();
        await page.GetByLabel("Value", new() { Exact = true }).FillAsync("nonsense");
        await page.GetByRole(AriaRole.Button, new() { Name = "Save" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Alert)).ToContainTextAsync("log.retention.ms");
        await page.GetByLabel("Value", new() { Exact = true }).FillAsync("24 hours");
        await page.GetByRole(AriaRole.Button, new() { Name = "Save" }).ClickAsync();
        await page.Input("Allow existing messages to be deleted").CheckAsync();
        await page.Submit("Save");
        await Expect(page.Locator(".configs li").First).ToContainTextAsync("1 day86400000");
    }

    [GeneratedRegex("/topic/mytopic/records\\?.*filter=value.rain")]
    private static partial Regex Filtered();

    [GeneratedRegex("/live\\?topic=ZEB$")]
    private static partial Regex Searched();
}
