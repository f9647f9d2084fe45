using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Ottla.Console.Tests.Pages;

[Long]
public sealed class HistoryPageTests(ConsoleInBrowser console) : IClassFixture<ConsoleInBrowser>
{
    [Fact]
    public async Task A_topic_shows_who_changed_it_also_after_its_deletion()
    {
        Assert.SkipUnless(ConsoleInBrowser.HasBrowser, ConsoleInBrowser.WithoutBrowser);
        using var node = new SecuredNode();
        await node.Start();
        await node.Run($"topics {node.Admin} --create --topic orders --config retention.ms=5000000");
        await node.Run($"configs {node.Admin} --alter --topic orders --add-config retention.ms=6000000");
        await node.Run(
            $"consumer-groups {node.Admin} --group billing --topic orders --reset-offsets --to-earliest --execute"
        );
        var (page, _) = await console.Visit(node.HttpPort, "/topic/orders/history");
        var login = await File.ReadAllLinesAsync(Path.Combine(node.Folder, "secure/admin-librdkafka.properties"));
        await page.APIRequest.PostAsync(
            "/api/login",
            new() { DataObject = new { user = "admin", password = login[^1]["sasl.password=".Length..] } }
        );

        await page.ReloadAsync();

        await Expect(Row(page, "changed retention.ms")).ToContainTextAsync("50000006000000User:admin at 127.0.0.1");
        await Expect(Row(page, "Group:billing: first commit in orders-0")).ToBeVisibleAsync();
        await Expect(page.GetByText("is missing before").First).ToBeVisibleAsync();
        await page.GotoAsync("/group/billing");
        await Expect(Row(page, "first commit in orders-0")).ToContainTextAsync("User:admin");
        await node.Run($"topics {node.Admin} --delete --topic orders");
        await page.GotoAsync("/topic/orders");
        await Expect(Row(page, "deleted")).ToContainTextAsync("User:admin");
    }

    [Fact]
    public async Task A_group_has_a_chart_without_a_history_and_the_chosen_period_with_one()
    {
        await console.CreateGroupWithOffset();
        var (page, complaints) = await console.Visit("/group/readers");
        await Expect(page.GetByText("Lag since 20")).ToBeVisibleAsync();
        await Expect(page.GetByText("it is turned off").First).ToBeVisibleAsync();
        const string Week = """{"points":[{"at":907200000,"lag":5},{"at":1252800000,"lag":9}],"missing":[]}""";
        await page.RouteAsync("**/api/trend?group=readers&hours=168", route =>
            route.FulfillAsync(new() { Body = Week, ContentType = "application/json" })
        );

        await page.GetByRole(AriaRole.Button, new() { Name = "Week" }).ClickAsync();

        await Expect(page.GetByText("Lag since 1970-01-11")).ToBeVisibleAsync();
        Assert.Empty(complaints);
    }

    private static ILocator Row(IPage page, string text) =>
        page.GetByRole(AriaRole.Row).Filter(new() { HasText = text });
}
