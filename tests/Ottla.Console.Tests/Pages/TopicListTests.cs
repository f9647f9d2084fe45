using System.Net;
using Microsoft.Playwright;
using Ottla.Client.Producing;
using static Microsoft.Playwright.Assertions;

namespace Ottla.Console.Tests.Pages;

/// <summary>The topic list combines responses that were fetched at different times.</summary>
[Long]
public sealed class TopicListTests(ConsoleInBrowser console) : IClassFixture<ConsoleInBrowser>
{
    [Fact]
    public async Task A_topic_that_is_newer_than_the_sizes_is_in_the_list()
    {
        Assert.SkipUnless(ConsoleInBrowser.HasBrowser, ConsoleInBrowser.WithoutBrowser);
        await using var web = console.Serve(static options => options);
        using var client = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{web.Port}") };
        var topics = new Uri("/api/topics", UriKind.Relative);
        await client.GetStringAsync(topics);
        using var body = new StringContent(
            """{"name":"newborn","partitions":1,"replicas":1}""",
            null,
            "application/json"
        );
        using var created = await client.PostAsync(topics, body);
        Assert.Equal(HttpStatusCode.OK, created.StatusCode);
        Assert.Contains("\"newborn\"", await client.GetStringAsync(topics), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_new_topic_is_listed_with_its_message_count_retention_and_cleanup_policy()
    {
        var (page, _) = await console.Visit("/topics");
        await page.GetByRole(AriaRole.Button, new() { Name = "Create topic" }).ClickAsync();
        await page.GetByLabel("Name").FillAsync("listed");
        await page.GetByLabel("Retention").FillAsync("1.500");
        await page.GetByLabel("Unit").SelectOptionAsync("hours");
        await page.GetByLabel("Cleanup policy").SelectOptionAsync("compact,delete");
        var create = page.GetByRole(AriaRole.Button, new() { Name = "Create", Exact = true });
        await page.GetByLabel("Other configs").FillAsync("\nretention.bytes 1048576");
        await create.ClickAsync();
        await Expect(page.GetByRole(AriaRole.Alert)).ToContainTextAsync("line 2: expected name=value");
        await page.GetByLabel("Other configs").FillAsync("retention.bytes = 1 MiB");
        await create.ClickAsync();
        await Expect(page.GetByRole(AriaRole.Alert)).ToContainTextAsync("Write 1500 hours for a whole number");
        await page.GetByLabel("Retention").FillAsync("1.5");
        await create.ClickAsync();
        await Expect(page.GetByRole(AriaRole.Link, new() { Name = "Messages" }))
            .ToHaveAttributeAsync("aria-current", "page");

        await using var producer = new Producer(console.Node.Options(), new ProducerOptions(), console.Node.Platform);
        for (var at = 0; at < 3; at++)
            await producer.Send(new ProducerRecord("listed") { Key = "key"u8.ToArray() });
        await page.GotoAsync("/topics");
        var cells = page.GetByRole(AriaRole.Row, new() { Name = "listed" }).GetByRole(AriaRole.Cell);
        await Expect(cells.Nth(1)).ToHaveTextAsync("3", new() { Timeout = 30_000 });
        await Expect(cells.Nth(7)).ToHaveTextAsync("1.5 hours, 1 MiB per partition", new() { Timeout = 30_000 });
        await Expect(cells.Nth(8)).ToHaveTextAsync("compact,delete");

        // The page converts hours in both directions, so only the stored value can show a wrong factor.
        var listed = await page.APIRequest.GetAsync("/api/topics/details?search=listed");
        Assert.Contains("5400000", await listed.TextAsync(), StringComparison.Ordinal);
    }
}
