using Microsoft.Playwright;
using Ottla.Client.Producing;
using Ottla.Console.Logins;
using Ottla.Protocol.Batches;
using static Microsoft.Playwright.Assertions;

namespace Ottla.Console.Tests.Pages;

/// <summary>Automated WCAG 2.2 AA checks with axe-core in the light and dark themes, and keyboard navigation.</summary>
[Long]
public sealed class AccessibilityTests(ConsoleInBrowser console) : IClassFixture<ConsoleInBrowser>
{
    [Theory]
    [InlineData("/")]
    [InlineData("/topics", "Create topic")]
    [InlineData("/topic/read/partitions", "Add partitions", "Clone", "Trim", "Purge", "Delete", "Reassign partitions")]
    [InlineData("/topic/read/records", "Produce", "Set schema", "Export")]
    [InlineData("/topic/read/groups")]
    [InlineData("/topic/read/segments")]
    [InlineData("/topic/read/configs", "Edit cleanup.policy")]
    [InlineData("/groups", "Set offsets of a new group")]
    [InlineData("/group/readers", "Reset offsets", "Reset the offset of read-0", "Delete")]
    [InlineData("/clients")]
    [InlineData("/transactions")]
    [InlineData("/brokers")]
    [InlineData("/broker/1", "Edit log.retention.ms")]
    [InlineData("/access", "Add quota", "Add user", "Add subscription")]
    [InlineData("/live")]
    [InlineData("/nowhere")]
    public async Task A_page_and_its_dialogs_have_no_accessibility_violations(string path, params string[] buttons)
    {
        AccessibilityChecker.SkipWithoutAxe();
        await console.CreateGroupWithOffset();
        var (page, _) = await console.Visit(path);
        await Expect(page.GetByText("Loading…")).ToHaveCountAsync(0);
        await AccessibilityChecker.AssertNoViolations(page);
        foreach (var name in buttons)
        {
            var button = page.GetByRole(AriaRole.Button, new() { Name = name, Exact = true });
            await button.ClickAsync();
            await AccessibilityChecker.AssertNoViolations(page);
            await page.Keyboard.PressAsync("Escape");
            // Locate by tag, because the browser hides the dialog a few milliseconds before the page receives the close
            // event.
            await Expect(page.Locator("dialog")).ToHaveCountAsync(0);
            await Expect(button).ToBeFocusedAsync();
            await page.Keyboard.PressAsync("Enter");
            await page.GetByRole(AriaRole.Button, new() { Name = "Cancel" }).PressAsync("Enter");
            await Expect(button).ToBeFocusedAsync();
        }
    }

    [Fact]
    public async Task An_expanded_record_has_no_accessibility_violations()
    {
        AccessibilityChecker.SkipWithoutAxe();
        Assert.SkipUnless(ConsoleInBrowser.HasBrowser, ConsoleInBrowser.WithoutBrowser);
        await using (var producer = new Producer(console.Node.Options(), new ProducerOptions(), console.Node.Platform))
        {
            await producer.Send(
                new ProducerRecord("looked-at")
                {
                    Key = "k"u8.ToArray(),
                    Value = new byte[5_000],
                    Headers = [new RecordHeader("trace", "1"u8.ToArray())],
                }
            );
            await producer.Send(new ProducerRecord("looked-at") { Key = "k"u8.ToArray() });
        }

        var (page, _) = await console.Visit("/topic/looked-at/records");
        await Expect(page.Locator(".message")).ToHaveCountAsync(2);
        foreach (var record in await page.Locator(".message").AllAsync())
            await record.ClickAsync();
        await AccessibilityChecker.AssertNoViolations(page);
    }

    [Fact]
    public async Task The_login_page_has_no_accessibility_violations()
    {
        AccessibilityChecker.SkipWithoutAxe();
        Assert.SkipUnless(ConsoleInBrowser.HasBrowser, ConsoleInBrowser.WithoutBrowser);
        await using var web = console.Serve(options => options with { Users = [Passwords.Hash("alice", "secret")] });
        var (page, _) = await console.Visit("/", of: web);
        await Expect(page.GetByLabel("User")).ToBeFocusedAsync();
        await AccessibilityChecker.AssertNoViolations(page);
    }

    [Fact]
    public async Task The_checker_detects_an_accessibility_violation()
    {
        AccessibilityChecker.SkipWithoutAxe();
        var (page, _) = await console.Visit("/nowhere");
        await page.EvaluateAsync("document.querySelector('main').append(document.createElement('button'))");
        var failed = await Assert.ThrowsAnyAsync<Xunit.Sdk.XunitException>(() =>
            AccessibilityChecker.AssertNoViolations(page)
        );
        Assert.Contains("Buttons must have discernible text", failed.Message);
    }

    [Fact]
    public async Task A_topic_can_be_created_and_viewed_with_the_keyboard_alone()
    {
        var (page, _) = await console.Visit("/");
        await Expect(page.GetByRole(AriaRole.Heading, new() { Level = 1 })).ToHaveTextAsync("Cluster healthy");
        await page.Keyboard.PressAsync("Tab");
        await Expect(page.GetByText("Skip to content")).ToBeFocusedAsync();
        await TabTo(page, page.GetByRole(AriaRole.Link, new() { Name = "Topics", Exact = true }));
        await page.Keyboard.PressAsync("Enter");
        await TabTo(page, page.GetByRole(AriaRole.Button, new() { Name = "Create topic" }));
        await page.Keyboard.PressAsync("Enter");
        await Expect(page.GetByLabel("Name")).ToBeFocusedAsync();
        await page.Keyboard.TypeAsync("typed");
        await page.Keyboard.PressAsync("Enter");
        await Expect(page.GetByRole(AriaRole.Heading, new() { Level = 1 })).ToHaveTextAsync("typed");
        await TabTo(page, page.GetByRole(AriaRole.Link, new() { Name = "Configs", Exact = true }));
        await page.Keyboard.PressAsync("Enter");
        await Expect(page.GetByText("cleanup.policy").First).ToBeVisibleAsync();
    }

    private static async Task TabTo(IPage page, ILocator target)
    {
        await Expect(target).ToBeVisibleAsync();
        for (var at = 0; at < 60; at++)
        {
            if (await target.EvaluateAsync<bool>("element => element === document.activeElement"))
                return;
            await page.Keyboard.PressAsync("Tab");
        }

        Assert.Fail($"Tab does not reach {target}");
    }
}
