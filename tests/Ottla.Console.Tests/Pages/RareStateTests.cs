using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Ottla.Console.Tests.Pages;

/// <summary>
/// Checks the accessibility of states that a single node cannot reach or that take long to arise, using mocked API
/// responses.
/// </summary>
[Long]
public sealed class RareStateTests(ConsoleInBrowser console) : IClassFixture<ConsoleInBrowser>
{
    [Fact]
    public Task A_share_group() =>
        AssertAccessible(
            "/group/buyers",
            "/api/group?*",
            """
            {"id":"buyers","kind":"share","state":"Stable","assignor":"simple","coordinator":1,
             "members":[{"id":"m","client":"shop","host":"/127.0.0.1","partitions":["read-0"]}],
             "partitions":[{"topic":"read","partition":0,"committed":1,"end":4,"lag":3}]}
            """
        );

    [Fact]
    public Task A_streams_group() =>
        AssertAccessible(
            "/group/sums",
            "/api/group?*",
            """
            {"id":"sums","kind":"streams","state":"NotReady","assignor":"sticky","members":[],
             "partitions":[{"topic":"read","partition":0,"committed":1,"end":4,"lag":3}]}
            """,
            "Reset offsets"
        );

    [Fact]
    public Task A_reassignment_in_progress() =>
        AssertAccessible(
            "/topic/read/partitions",
            "/api/topic?*",
            """
            {"name":"read","id":"x","internal":false,"partitions":[
             {"index":0,"leader":2,"replicas":[1,2,3],"isr":[1,2],"elr":[3],"start":0,"end":9,"bytes":900,"move":{"adding":[3],"removing":[1],"copied":300}},
             {"index":1,"leader":-1,"replicas":[1,2],"isr":[2]}]}
            """
        );

    [Fact]
    public Task A_rebalance_in_progress() =>
        AssertAccessible(
            "/balance",
            "/api/balance",
            """
            {"skew":{"replicas":50,"leaders":0,"bytes":50},"plannedSkew":{"replicas":0,"leaders":0,"bytes":0},"blocked":1,"warnings":[],
             "brokers":[{"id":1,"isDraining":true,"isOffline":false,"now":{"replicas":2,"leaders":1,"bytes":9},"planned":{"replicas":1,"leaders":1,"bytes":4}}],
             "active":{"count":1,"bytes":9,"copied":3,"rows":[{"topic":"read","partition":0,"from":[1],"to":[2],"disks":[],"bytes":9,"copied":3}]},
             "planned":{"count":2,"bytes":9,"copied":0,"rows":[{"topic":"read","partition":1,"from":[1],"to":[2],"disks":[{"broker":2,"to":"/b"}],"bytes":9}]}}
            """
        );

    [Fact]
    public Task A_stopped_mirror() =>
        AssertAccessible(
            "/mirrors",
            "/api/mirrors",
            """
            {"mirrors":[{"name":"old","state":"Stopped","source":"a:1","topics":".*","throttle":9,"lag":4,"problems":["A gap."],"left":1,
             "partitions":[{"topic":"read","partition":0,"state":"Stopped","end":1,"lag":4,"lagMs":9000,"reason":"It was truncated."}]}]}
            """
        );

    [Fact]
    public Task Open_transactions() =>
        AssertAccessible(
            "/transactions",
            "/api/transactions",
            """
            {"left":2,"open":[
             {"id":"bank","state":"Ongoing","producer":7,"epoch":0,"coordinator":1,"timeoutMs":60000,"start":1,"partitions":["read-0"],"left":0},
             {"id":"shop","state":"PrepareAbort","producer":8,"epoch":0,"coordinator":1,"timeoutMs":60000,"partitions":[],"left":0}]}
            """,
            "Abort bank"
        );

    [Fact]
    public Task Hanging_transactions() =>
        AssertAccessible(
            "/transactions",
            "/api/transactions/hanging",
            """
            {"partitions":5,"hanging":[{"topic":"read","partition":0,"producer":7,"epoch":0,"start":1,"last":2}]}
            """,
            "Find hanging transactions"
        );

    [Fact]
    public Task Access_rules() =>
        AssertAccessible(
            "/access",
            "/api/acls",
            """
            {"left":1,"rows":[{"type":"Topic","name":"read","pattern":"Prefixed","principal":"User:a","host":"*","operation":"Read","permission":"Deny"}]}
            """,
            "Add ACL",
            "Delete User:a Deny Read Topic read Prefixed *"
        );

    [Fact]
    public Task Dynamic_voters_and_an_offline_broker() =>
        AssertAccessible(
            "/brokers",
            "/api/overview",
            """
            {"controller":1,"readOnly":false,"topics":1,"partitions":1,"offline":1,"underReplicated":1,"underMinIsr":1,"trafficProblem":"Nobody tells.",
             "problems":[{"text":"A broker is gone.","advice":"Start it."}],
             "brokers":[{"id":1,"host":"a","port":1,"isFenced":false,"leads":1,"replicas":1,"outOfSync":1},
              {"id":2,"host":"","port":0,"isFenced":true,"leads":0,"replicas":1,"outOfSync":1}],
             "quorum":[{"id":1,"directory":"d","leads":true,"votes":true,"lag":0},{"id":3,"directory":"f","leads":false,"votes":true,"lag":2},
              {"id":2,"directory":"e","leads":false,"votes":false,"lag":9}]}
            """,
            "Remove voter: node 3",
            "Add voter: node 2"
        );

    [Fact]
    public Task A_broker_that_can_be_unregistered() =>
        AssertAccessible(
            "/broker/2",
            "/api/overview",
            """
            {"controller":1,"readOnly":false,"topics":1,"partitions":1,"offline":0,"underReplicated":0,"problems":[],
             "brokers":[{"id":2,"host":"","port":0,"isFenced":true,"leads":0,"replicas":1,"outOfSync":1}]}
            """,
            "Unregister"
        );

    [Fact]
    public async Task The_page_shows_how_long_the_cluster_has_not_responded()
    {
        var (page, _) = await console.Visit("/nowhere");
        await page.RouteAsync("**/api/groups", _ => Task.CompletedTask);
        await page.GotoAsync("/groups");
        await Expect(page.GetByText("No response for")).ToBeVisibleAsync(new() { Timeout = 20_000 });
    }

    [Fact]
    public async Task A_reloaded_page_shows_cached_data_and_its_age_while_the_cluster_is_unresponsive()
    {
        await console.CreateGroupWithOffset();
        var (page, _) = await console.Visit("/groups");
        var group = page.GetByRole(AriaRole.Link, new() { Name = "readers" });
        await Expect(group).ToBeVisibleAsync(new() { Timeout = 20_000 });
        await page.RouteAsync("**/api/groups", _ => Task.CompletedTask);
        await page.ReloadAsync();
        await Expect(page.GetByRole(AriaRole.Alert))
            .ToContainTextAsync("The data shown is", new() { Timeout = 20_000 });
        await Expect(group).ToBeVisibleAsync();
    }

    [Theory]
    [InlineData("topics", "{}", "missing name")]
    [InlineData("records", """{"topic":"t","records":[null]}""", "missing an item of records")]
    [InlineData("transaction/abort", """{"name":"nobody"}""", "TRANSACTIONAL_ID_NOT_FOUND")]
    [InlineData("topics", """{"name":"wide","partitions":1,"replicas":99}""", "(INVALID_REPLICATION_FACTOR).")]
    public async Task An_invalid_change_is_rejected_with_its_reason(string path, string request, string reason)
    {
        Assert.SkipUnless(ConsoleInBrowser.HasBrowser, ConsoleInBrowser.WithoutBrowser);
        await using var web = console.Serve(static options => options);
        using var client = new HttpClient();
        using var body = new StringContent(request, null, "application/json");
        using var response = await client.PostAsync(new Uri($"http://127.0.0.1:{web.Port}/api/{path}"), body);
        Assert.Contains(reason, await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    private async Task AssertAccessible(string path, string apiRoute, string response, params string[] buttons)
    {
        AccessibilityChecker.SkipWithoutAxe();
        await console.CreateGroupWithOffset();
        var (page, _) = await console.Visit("/nowhere");
        await page.RouteAsync($"**{apiRoute}", route =>
            route.FulfillAsync(new() { ContentType = "application/json", Body = response })
        );
        await page.GotoAsync(path);
        await Expect(page.GetByText("Loading…")).ToHaveCountAsync(0);
        await AccessibilityChecker.AssertNoViolations(page);
        foreach (var name in buttons)
        {
            await page.GetByRole(AriaRole.Button, new() { Name = name, Exact = true }).ClickAsync();
            await AccessibilityChecker.AssertNoViolations(page);
            await page.Keyboard.PressAsync("Escape");
        }
    }
}
