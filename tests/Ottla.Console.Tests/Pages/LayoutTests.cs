using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Ottla.Console.Tests.Pages;

[Long]
public sealed class LayoutTests(ConsoleInBrowser console) : IClassFixture<ConsoleInBrowser>
{
    [Theory]
    [InlineData(1366)]
    [InlineData(390)]
    public async Task A_long_name_pushes_no_column_out_and_the_menu_takes_one_row(int width)
    {
        await console.CreateGroupWithOffset(new string('w', 240));
        var (page, _) = await console.Visit("/groups", width);
        await Expect(page.GetByText("wwww")).ToBeVisibleAsync();

        Assert.Equal(0, await page.Locator(".scroll").EvaluateAsync<int>("box => box.scrollWidth - box.clientWidth"));
        var tops = await page.Locator("header nav a")
            .EvaluateAllAsync<int[]>("links => links.map(link => link.offsetTop)");
        Assert.Single(tops.Distinct());
    }

    [Theory]
    [InlineData("advice", "Cluster healthy", 0)]
    [InlineData("stall", "1 problem", 1)]
    public async Task A_finding_is_one_line_below_the_figures_and_advice_has_no_color(
        string harm,
        string headline,
        int warnings
    )
    {
        await console.CreateGroupWithOffset();
        var (page, _) = await console.Visit("/topics");
        var overview = $$"""
            {"controller":1,"brokers":[],"topics":1,"partitions":1,"offline":0,"underReplicated":0,"isComplete":true,
             "findings":[{"rule":"group-stuck","harm":"{{harm}}","summary":"{{new string('x', 400)}}",
                          "remedy":"Restart it.","details":[],"subjects":[{"kind":"group","name":"readers"}]}]}
            """;
        await page.RouteAsync("**/api/overview", route => route.FulfillAsync(new() { Body = overview }));
        await page.GotoAsync("/");
        await Expect(page.Locator("h1")).ToHaveTextAsync(headline);
        var finding = page.Locator(".figures ~ .findings .finding");
        Assert.InRange((await finding.BoundingBoxAsync())!.Height, 20, 40);
        await finding.ClickAsync();
        await Expect(page.GetByText("Restart it.")).ToBeVisibleAsync();
        await Expect(page.Locator(".warn")).ToHaveCountAsync(warnings);

        await page.GetByRole(AriaRole.Link, new() { Name = "Groups" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Row, new() { Name = "readers" })).ToBeVisibleAsync();
        await Expect(page.Locator(".warn")).ToHaveCountAsync(warnings);
    }
}
