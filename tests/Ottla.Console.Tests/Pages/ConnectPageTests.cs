using Microsoft.Playwright;
using Ottla.Console.Tests.Connectors;
using Ottla.Diagnosis.Connectors;
using static Microsoft.Playwright.Assertions;

namespace Ottla.Console.Tests.Pages;

[Long]
public sealed class ConnectPageTests(ConsoleInBrowser console) : IClassFixture<ConsoleInBrowser>
{
    [Fact]
    public async Task Without_a_URL_the_page_says_how_to_set_one()
    {
        var (page, _) = await console.Visit("/connect");
        await Expect(page.GetByText("ottla.connect.url")).ToBeVisibleAsync();
    }

    [Theory]
    [InlineData(1366)]
    [InlineData(390)]
    public async Task A_failed_connector_shows_its_trace_and_can_be_restarted_paused_and_resumed(int width)
    {
        Assert.SkipUnless(ConsoleInBrowser.HasBrowser, ConsoleInBrowser.WithoutBrowser);
        AccessibilityChecker.SkipWithoutAxe();
        using var worker = new MockWorker { Name = "<img src=x>/../100% a+b&" + new string('w', 80) };
        await using var web = console.Serve(options =>
            options with
            {
                Connect = new ConnectMonitor(new(worker.Url), options.Platform),
            }
        );
        var (page, browserErrors) = await console.Visit("/connect", width, web);
        await Expect(page.GetByText("task failed")).ToBeInViewportAsync();
        await AccessibilityChecker.AssertNoViolations(page);

        await page.GetByRole(AriaRole.Link, new() { Name = worker.Name }).PressAsync("Enter");
        await Expect(page.GetByText("Root cause: java.sql.SQLException: <b>login</b> refused")).ToBeVisibleAsync();
        await page.GetByText("Stack trace").ClickAsync();
        await Expect(page.GetByText("Driver.open")).ToBeVisibleAsync();
        Assert.Equal(width, await page.EvaluateAsync<int>("document.documentElement.scrollWidth"));
        await AccessibilityChecker.AssertNoViolations(page);

        foreach (var button in new[] { "Restart task 1", "Pause", "Resume" })
        {
            await page.GetByRole(AriaRole.Button, new() { Name = button }).PressAsync("Enter");
            await page.Locator("dialog [type=submit]").ClickAsync();
            await Expect(page.GetByText($"accepted the request to {button}")).ToBeVisibleAsync();
        }

        var path = $"/connectors/{Uri.EscapeDataString(worker.Name)}";
        Assert.Equal([$"POST {path}/tasks/1/restart", $"PUT {path}/pause", $"PUT {path}/resume"], worker.Changes);
        Assert.Empty(browserErrors);

        worker.Override = _ => new(503);
        await Expect(page.GetByRole(AriaRole.Alert)).ToContainTextAsync("status 503");
    }
}
