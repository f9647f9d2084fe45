using System.Net;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Ottla.Console.Tests.Pages;

/// <summary>The console of a node that `ottla security init` has set up.</summary>
[Long]
public sealed class KafkaLoginTests(ConsoleInBrowser console) : IClassFixture<ConsoleInBrowser>
{
    [Fact]
    public async Task A_kafka_user_sees_and_changes_only_what_acls_allow()
    {
        Assert.SkipUnless(ConsoleInBrowser.HasBrowser, ConsoleInBrowser.WithoutBrowser);
        using var node = new SecuredNode();
        await node.Start("ottla.audit.file=audit.jsonl");
        var (admin, httpPort) = (node.Admin, node.HttpPort);
        await node.Run($"topics {admin} --create --topic orders");
        await node.Run($"topics {admin} --create --topic payroll");
        await node.Run(
            $"configs {admin} --alter --entity-type users --entity-name alice --add-config SCRAM-SHA-256=[password=alice-secret]"
        );
        await node.Run($"acls {admin} --add --allow-principal User:alice --operation Read --topic orders");

        using var anonymous = new HttpClient { BaseAddress = new($"http://127.0.0.1:{httpPort}") };
        foreach (var path in new[] { "/api/topics", "/metrics", "/segments?topic=payroll&partition=0" })
            Assert.Equal((path, HttpStatusCode.Unauthorized), (path, (await anonymous.GetAsync(path)).StatusCode));

        // The admin is a PLAIN user, and the listener prefers SCRAM.
        var password = (await File.ReadAllLinesAsync(Path.Combine(node.Folder, "secure/admin-librdkafka.properties")))[
            ^1
        ]["sasl.password=".Length..];
        Assert.Equal(
            HttpStatusCode.OK,
            (await anonymous.PostAsJsonAsync("/api/login", new { user = "admin", password })).StatusCode
        );
        foreach (var subject in new[] { "orders-value", "payroll-value" })
            (await anonymous.PostAsJsonAsync("/api/subject/register", SchemaOf(subject))).EnsureSuccessStatusCode();
        Assert.Contains("Delete", await anonymous.GetStringAsync("/api/rights?kind=subject&subject=without-topic"));

        var message = new { topic = "orders", records = new[] { new { value = "text" } } };
        (await anonymous.PostAsJsonAsync("/api/records", message)).EnsureSuccessStatusCode();
        var secret = new
        {
            kind = "broker",
            of = "1",
            name = "plugin.password",
            value = "plugin-secret",
        };
        var changed = (await anonymous.PostAsJsonAsync("/api/configs", secret)).EnsureSuccessStatusCode();
        Assert.DoesNotContain(secret.value, await changed.Content.ReadAsStringAsync());

        await using var liveView = await anonymous.GetStreamAsync("/api/records?topic=orders&from=end");
        (await anonymous.PostAsJsonAsync("/api/logout", new { })).EnsureSuccessStatusCode();
        await Assert.ThrowsAnyAsync<IOException>(() => liveView.CopyToAsync(Stream.Null).WaitAsync(TestWait.Timeout));

        var (page, _) = await console.Visit(httpPort, "/topics");
        await LogIn(page, "mistyped");
        await Expect(page.GetByRole(AriaRole.Alert))
            .ToContainTextAsync("Invalid user name or password", new() { Timeout = 60_000 });
        await LogIn(page, "alice-secret");
        await Expect(page.GetByRole(AriaRole.Link, new() { Name = "orders" }))
            .ToBeVisibleAsync(new() { Timeout = 60_000 });
        await Expect(page.GetByText("payroll")).ToHaveCountAsync(0);

        await AssertReadOnlyBrowsing(page, Path.Combine(node.Folder, "audit.jsonl"));
        foreach (var resource in (string[])["topic=payroll", "kind=subject&subject=payroll-value"])
            Assert.Contains(
                "\"operations\":[]",
                await (await page.APIRequest.GetAsync($"/api/rights?{resource}")).TextAsync()
            );
        await CannotListClientsOrResend(page);

        // A topic that the user may not describe looks like one that does not exist.
        var (hidden, absent) = (
            await page.APIRequest.GetAsync("/api/records?topic=payroll"),
            await page.APIRequest.GetAsync("/api/records?topic=absent")
        );
        Assert.False(hidden.Ok);
        Assert.Equal(await absent.TextAsync(), (await hidden.TextAsync()).Replace("payroll", "absent"));
        Assert.Equal(
            403,
            (
                await page.APIRequest.PostAsync(
                    "/api/topics",
                    new()
                    {
                        DataObject = new
                        {
                            name = "mine",
                            partitions = 1,
                            replicas = 1,
                        },
                    }
                )
            ).Status
        );
        var unwritten = await page.APIRequest.PostAsync("/api/records", new() { DataObject = message });
        Assert.Contains("Write permission on topic orders", await unwritten.TextAsync());
        Assert.Contains("orders-value", await (await page.APIRequest.GetAsync("/api/subjects")).TextAsync());
        Assert.Equal(
            403,
            (
                await page.APIRequest.PostAsync("/api/subject/register", new() { DataObject = SchemaOf("orders-key") })
            ).Status
        );
        foreach (var path in new[] { "overview", "traffic", "subjects" })
            Assert.DoesNotContain("payroll", await (await page.APIRequest.GetAsync($"/api/{path}")).TextAsync());
    }

    private static async Task CannotListClientsOrResend(IPage page)
    {
        await page.SetViewportSizeAsync(1366, 768);
        await page.GotoAsync("/");
        await Expect(page.GetByRole(AriaRole.Heading, new() { Level = 1 })).ToContainTextAsync("problem");
        await Expect(page.GetByRole(AriaRole.Link, new() { Name = "Live", Exact = true }))
            .ToBeInViewportAsync(new() { Ratio = 1 });
        await page.GotoAsync("/clients");
        await Expect(page.GetByText("only the errors of your own user")).ToBeVisibleAsync();
        await Expect(page.GetByRole(AriaRole.Alert))
            .ToContainTextAsync("You need the Describe permission on the cluster");
        await page.GotoAsync("/topic/orders/records");
        await ResendPageTests.OpenDialog(page, offsets: 0);
        await page.GetByLabel("To topic").PressAsync("Enter");
        await Expect(page.GetByRole(AriaRole.Alert)).ToContainTextAsync("Write permission on topic orders. 0 of 1");
    }

    /// <summary>
    /// Asserts that a read-only user is offered no changes, and that browsing adds no spurious entries to the audit
    /// log.
    /// </summary>
    private static async Task AssertReadOnlyBrowsing(IPage page, string auditFile)
    {
        await page.RunAndWaitForResponseAsync(
            () => page.GotoAsync("/topic/orders"),
            response => response.Url.Contains("rights?topic")
        );
        await Expect(page.GetByRole(AriaRole.Button, new() { Name = "Export" })).ToBeVisibleAsync();
        await Expect(page.GetByRole(AriaRole.Button, new() { NameRegex = new("Delete|Purge|Produce") }))
            .ToHaveCountAsync(0);
        Assert.Contains(
            "[\"Read\",\"Describe\"]",
            await (await page.APIRequest.GetAsync("/api/rights?topic=orders")).TextAsync()
        );
        await page.RunAndWaitForResponseAsync(
            () => page.GotoAsync("/subject?name=orders-value"),
            response => response.Url.Contains("rights?kind=subject")
        );
        await Expect(page.GetByText("Schema ID")).ToBeVisibleAsync();
        await Expect(page.GetByRole(AriaRole.Button, new() { NameRegex = new("Delete|New version|compatibility") }))
            .ToHaveCountAsync(0);
        string[] polled =
        [
            "overview",
            "quorum",
            "history",
            "trend",
            "changes?topic=orders",
            "topics",
            "topics/details",
            "topic?name=orders",
            "segments?name=orders",
            "groups",
            "subjects",
            "configs?kind=topic&of=orders",
            "configs?kind=broker&of=1",
            "broker?id=1",
            "balance",
            "mirrors",
            "transactions",
            "quotas",
            "users",
            "acls",
            "subscriptions",
            "clients",
            "overview",
        ];
        foreach (var path in polled)
            Assert.DoesNotContain(
                "ottla.http.listener",
                await (await page.APIRequest.GetAsync($"/api/{path}")).TextAsync()
            );
        Assert.True((await page.APIRequest.GetAsync("/api/records?topic=orders&from=earliest&as=csv")).Ok);

        var lines = await TestWait.Until(
            () => File.ReadAllLinesAsync(auditFile),
            all => all.Any(line => line.Contains("\"export\",\"principal\":\"User:alice\""))
        );
        // Only the session's test of DescribeConfigs is denied. A timeout can repeat it.
        var denials = lines.Where(line => line.Contains("\"denial\"")).ToList();
        Assert.InRange(denials.Count, 1, 3);
        Assert.All(denials, line => Assert.Contains("\"DescribeConfigs\",\"resource\":\"Cluster:", line));
        Assert.DoesNotContain(lines, line => line.Contains("User:admin") && line.Contains("\"failed\""));
    }

    private static object SchemaOf(string subject) =>
        new
        {
            subject,
            type = "JSON",
            text = "{}",
            references = Array.Empty<int>(),
        };

    private static async Task LogIn(IPage page, string password)
    {
        await page.GetByLabel("User").FillAsync("alice");
        await page.GetByLabel("Password").FillAsync(password);
        await page.GetByRole(AriaRole.Button, new() { Name = "Log in" }).ClickAsync();
    }
}
