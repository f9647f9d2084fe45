using Microsoft.Playwright;
using Ottla.Client.Admin;
using Ottla.Protocol.Primitives;
using static Microsoft.Playwright.Assertions;

namespace Ottla.Console.Tests.Pages;

/// <summary>Offsets of groups, by partition, and groups beside the live picture.</summary>
[Long]
public sealed class GroupPageTests(ConsoleInBrowser console) : IClassFixture<ConsoleInBrowser>
{
    [Fact]
    public async Task An_offset_is_moved_and_forgotten_and_the_live_picture_shows_who_reads()
    {
        Assert.SkipUnless(ConsoleInBrowser.HasBrowser, ConsoleInBrowser.WithoutBrowser);
        using var admin = new AdminClient(console.Node.Options(), console.Node.Platform);
        (await admin.CreateTopics([new NewTopic("letters") { Partitions = 2 }]))[0].ThrowIfFailed();
        await using (var producer = new Client.Producing.Producer(console.Node.Options(), new Client.Producing.ProducerOptions(), console.Node.Platform))
        {
            for (var at = 0; at < 5; at++) await producer.Send(new Client.Producing.ProducerRecord("letters") { Partition = 0, Value = "x"u8.ToArray() });
        }

        await admin.Groups.AlterOffsets("post", new Dictionary<TopicPartition, Offset> { [new("letters", 0)] = new(5), [new("letters", 1)] = new(0) });
        var (page, complaints) = await console.Visit("/group/post");
        await page.GetByRole(AriaRole.Button, new() { Name = "Move the offset of letters-0" }).ClickAsync();
        await page.GetByLabel("Next record to read").FillAsync("2");
        await page.GetByRole(AriaRole.Button, new() { Name = "Move it" }).ClickAsync();
        await Expect(page.Locator(".figure", new() { HasText = "Behind" })).ToContainTextAsync("3 records");
        await page.GetByRole(AriaRole.Button, new() { Name = "Forget the offset of letters-1" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Partitions" }).Locator("tbody tr")).ToHaveCountAsync(1);

        await page.GetByRole(AriaRole.Link, new() { Name = "Live" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Groups" }).GetByRole(AriaRole.Row, new() { Name = "post" })).ToContainTextAsync("3 records");
        Assert.Empty(complaints);
    }

    [Fact]
    public async Task A_topic_is_cloned_with_its_configs()
    {
        Assert.SkipUnless(ConsoleInBrowser.HasBrowser, ConsoleInBrowser.WithoutBrowser);
        using var admin = new AdminClient(console.Node.Options(), console.Node.Platform);
        (await admin.CreateTopics([new NewTopic("pattern") { Partitions = 3, Configs = new Dictionary<string, string?> { ["retention.ms"] = "7654321" } }]))[0].ThrowIfFailed();
        var (page, _) = await console.Visit("/topic/pattern");
        await page.GetByRole(AriaRole.Button, new() { Name = "Clone" }).ClickAsync();
        await page.GetByLabel("Name").FillAsync("copy");
        await page.GetByRole(AriaRole.Button, new() { Name = "Create" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Heading, new() { Level = 1 })).ToHaveTextAsync("copy");
        await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Partitions" }).Locator("tbody tr")).ToHaveCountAsync(3);
        await page.GetByRole(AriaRole.Link, new() { Name = "Configs" }).ClickAsync();
        await Expect(page.Locator(".configs li").First).ToContainTextAsync("7654321");
    }
}
