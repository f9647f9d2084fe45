using System.Text;
using Microsoft.Playwright;
using Ottla.Client.Admin;
using Ottla.Client.Producing;
using static Microsoft.Playwright.Assertions;

namespace Ottla.Console.Tests.Pages;

/// <summary>Tests keyboard navigation and focus.</summary>
[Long]
public sealed class KeyboardTests(ConsoleInBrowser console) : IClassFixture<ConsoleInBrowser>
{
    [Fact]
    public async Task Navigation_focuses_the_new_page_and_closing_a_dialog_restores_the_focus()
    {
        await console.CreateGroupWithOffset();
        var (page, _) = await console.Visit("/topics");
        await page.GetByRole(AriaRole.Link, new() { Name = "read" }).PressAsync("Enter");
        await Expect(page.GetByRole(AriaRole.Main)).ToBeFocusedAsync();
        await page.Keyboard.PressAsync("Tab");
        await Expect(page.GetByRole(AriaRole.Main).GetByRole(AriaRole.Link, new() { Name = "Topics" }))
            .ToBeFocusedAsync();

        var tab = page.GetByRole(AriaRole.Link, new() { Name = "Configs" });
        await tab.PressAsync("Enter");
        await Expect(page.GetByText("cleanup.policy").First).ToBeVisibleAsync();
        await Expect(tab).ToBeFocusedAsync();

        var button = page.GetByRole(AriaRole.Button, new() { Name = "Edit cleanup.policy" });
        await button.PressAsync("Enter");
        await Expect(page.GetByLabel("Value", new() { Exact = true })).ToBeFocusedAsync();
        await page.Keyboard.PressAsync("Enter");
        await Expect(page.Locator("dialog")).ToHaveCountAsync(0);
        await Expect(button).ToBeFocusedAsync();
    }

    [Fact]
    public async Task The_focused_element_is_visible_and_outlined_when_tabbing_in_both_directions()
    {
        Assert.SkipUnless(ConsoleInBrowser.HasBrowser, ConsoleInBrowser.WithoutBrowser);
        using var admin = new AdminClient(console.Node.Options(), console.Node.Platform);
        (await admin.CreateTopics([new NewTopic("walked") { Partitions = 1 }]))[0].ThrowIfFailed();
        await using var producer = new Producer(console.Node.Options(), new ProducerOptions(), console.Node.Platform);
        await Task.WhenAll(
            Enumerable
                .Range(0, 40)
                .Select(at => producer.Send(new ProducerRecord("walked") { Value = Encoding.UTF8.GetBytes($"{at}") }))
        );
        var (page, _) = await console.Visit("/topic/walked/records");
        await Expect(page.Locator(".message")).ToHaveCountAsync(40);
        foreach (var key in new[] { "Tab", "Shift+Tab" })
        {
            for (var at = 0; at < 60; at++)
            {
                await page.Keyboard.PressAsync(key);
                Assert.Equal(
                    "",
                    await page.EvaluateAsync<string>(
                        """
                        () => {
                          const one = document.activeElement;
                          if (one === document.body) return '';
                          const box = one.getBoundingClientRect(), style = getComputedStyle(one);
                          const top = document.elementFromPoint(box.left + 5, Math.max(0, box.top + 5));
                          return style.outlineStyle !== 'none' && (one === top || one.contains(top)) ? '' : one.outerHTML;
                        }
                        """
                    )
                );
            }
        }
    }
}
