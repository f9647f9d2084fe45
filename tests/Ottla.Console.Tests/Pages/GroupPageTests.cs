using Microsoft.Playwright;
using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Protocol.Primitives;
using static Microsoft.Playwright.Assertions;

namespace Ottla.Console.Tests.Pages;

/// <summary>Tests per-partition group offsets and the group list in the live view.</summary>
[Long]
public sealed class GroupPageTests(ConsoleInBrowser console) : IClassFixture<ConsoleInBrowser>
{
    [Fact]
    public async Task An_offset_is_reset_and_deleted_after_a_confirmation()
    {
        Assert.SkipUnless(ConsoleInBrowser.HasBrowser, ConsoleInBrowser.WithoutBrowser);
        using var admin = new AdminClient(console.Node.Options(), console.Node.Platform);
        (await admin.CreateTopics([new NewTopic("letters") { Partitions = 2 }]))[0].ThrowIfFailed();
        await using (
            var producer = new Client.Producing.Producer(
                console.Node.Options(),
                new Client.Producing.ProducerOptions(),
                console.Node.Platform
            )
        )
        {
            for (var at = 0; at < 5; at++)
                await producer.Send(
                    new Client.Producing.ProducerRecord("letters") { Partition = 0, Value = "x"u8.ToArray() }
                );
        }

        await admin.Groups.AlterOffsets(
            "post",
            new Dictionary<TopicPartition, Offset> { [new("letters", 0)] = new(5), [new("letters", 1)] = new(0) }
        );
        var (page, browserErrors) = await console.Visit("/group/post");
        await page.GetByRole(AriaRole.Button, new() { Name = "Reset the offset of letters-0" }).ClickAsync();
        await page.GetByLabel("New offset").FillAsync("2");
        await page.GetByRole(AriaRole.Button, new() { Name = "Reset", Exact = true }).ClickAsync();
        var lag = page.Locator(".figure", new() { HasText = "Lag" }).Locator("dd");
        await Expect(lag).ToHaveTextAsync("3");

        await page.GetByRole(AriaRole.Link, new() { Name = "Live" }).ClickAsync();
        await Expect(
                page.GetByRole(AriaRole.Region, new() { Name = "Groups" })
                    .GetByRole(AriaRole.Row, new() { Name = "post" })
            )
            .ToContainTextAsync("post3");

        await page.GoBackAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = "Delete the offset of letters-0" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Dialog)).ToContainTextAsync("The committed offset is 2.");
        Assert.Equal(2, (await admin.Groups.Offsets("post")).Count);
        await page.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Button, new() { Name = "Delete" }).ClickAsync();
        await Expect(lag).ToHaveTextAsync("0excludes 1 partition without a committed offset");
        await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Partitions" }).Locator("tbody tr").First)
            .ToContainTextAsync("letters0––5");
        Assert.Empty(browserErrors);
    }

    [Theory]
    [InlineData(".")]
    [InlineData("..")]
    public async Task A_group_named_like_a_path_segment_opens(string name)
    {
        await console.CreateGroupWithOffset(name);
        var (page, _) = await console.Visit("/groups");
        await page.GetByRole(AriaRole.Link, new() { Name = name, Exact = true }).ClickAsync();
        await page.ReloadAsync();
        await Expect(page.GetByRole(AriaRole.Heading, new() { Level = 1 })).ToHaveTextAsync(name);
        await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Partitions" })).ToContainTextAsync("read");
    }

    [Fact]
    public async Task The_list_counts_members_and_keeps_the_lag_visible_on_a_phone()
    {
        var name = "busy-" + new string('x', 100);
        await console.CreateGroupWithOffset(name);
        var (page, _) = await console.Visit("/groups", width: 390);
        await using var consumer = new Consumer(
            console.Node.Options(),
            new ConsumerOptions { GroupId = name },
            console.Node.Platform
        );
        consumer.Subscribe(["read"]);
        await consumer.Poll(100);
        var cells = page.GetByRole(AriaRole.Row, new() { Name = name }).GetByRole(AriaRole.Cell);
        await Expect(cells.Nth(1)).ToHaveTextAsync("0");
        await Expect(cells.Nth(1)).ToBeInViewportAsync(new() { Ratio = 0.99f });
        await page.SetViewportSizeAsync(1366, 768);
        await Expect(cells.Nth(4)).ToHaveTextAsync("1", new() { Timeout = 30_000 });
    }

    [Fact]
    public async Task A_topic_is_cloned_with_its_configs()
    {
        Assert.SkipUnless(ConsoleInBrowser.HasBrowser, ConsoleInBrowser.WithoutBrowser);
        using var admin = new AdminClient(console.Node.Options(), console.Node.Platform);
        (
            await admin.CreateTopics([
                new NewTopic("pattern")
                {
                    Partitions = 3,
                    Configs = new Dictionary<string, string?> { ["retention.ms"] = "7654321" },
                },
            ])
        )[0].ThrowIfFailed();
        var (page, _) = await console.Visit("/topic/pattern");
        await page.GetByRole(AriaRole.Button, new() { Name = "Clone" }).ClickAsync();
        await page.GetByLabel("Name").FillAsync("copy");
        await page.GetByRole(AriaRole.Button, new() { Name = "Create" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Heading, new() { Level = 1 })).ToHaveTextAsync("copy");
        await page.GetByRole(AriaRole.Link, new() { Name = "Partitions" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Partitions" }).Locator("tbody tr"))
            .ToHaveCountAsync(3);
        await Expect(page.GetByRole(AriaRole.Columnheader, new() { Name = "ISR" })).ToBeVisibleAsync();
        await page.GetByRole(AriaRole.Link, new() { Name = "Configs" }).ClickAsync();
        await Expect(page.Locator(".configs li").First).ToContainTextAsync("about 2.1 hours7654321");
    }
}
