using System.Collections.Concurrent;
using Microsoft.Playwright;
using Ottla.Testing;
using Ottla.TestSupport.Clients;
using static Microsoft.Playwright.Assertions;

namespace Ottla.Console.Tests.Pages;

[Long]
public sealed class BulkDeletionTests(ConsoleInBrowser console) : IClassFixture<ConsoleInBrowser>
{
    [Fact]
    public async Task A_denied_topic_stays_listed_with_its_error_and_the_others_are_deleted_and_audited()
    {
        Assert.SkipUnless(ConsoleInBrowser.HasBrowser, ConsoleInBrowser.WithoutBrowser);
        var kafka = await InProcessCluster.Start(options =>
        {
            options.Security = EmbeddedSecurity.SaslPlaintext;
            options.EnforceAcls = true;
            options.Users["alice"] = "secret-of-alice";
        });
        await using var admin = new AdministeredCluster(AdministeredCluster.PropertiesOf(kafka, "admin"), kafka);
        await using var alice = new AdministeredCluster(
            AdministeredCluster.PropertiesOf(kafka, "alice"),
            embedded: null
        );
        foreach (var topic in (string[])["kept", "old-a", "old-b", "old-c"])
            await kafka.CreateTopicAsync(topic);
        using var producer = new RawClient(admin.Options, kafka.Clock);
        await producer.Produce("old-c");
        ConcurrentQueue<string> audited = [];
        await using var ofAdmin = console.Serve(_ => OptionsOf(admin));
        await using var ofAlice = console.Serve(_ =>
            OptionsOf(alice) with
            {
                Audit = entry => audited.Enqueue(entry.Detail ?? entry.Outcome),
            }
        );
        var (page, _) = await console.Visit("/access", of: ofAdmin);
        await AddAcl(page, "Deny", "Delete", "old-b");
        await AddAcl(page, "Allow", "All", "*");
        await page.GotoAsync("/topics");
        await page.GetByLabel("Select all listed").CheckAsync();
        await Click(page, "Delete 4 topics");
        await Expect(page.GetByText("old-c has 1 recent user.")).ToBeVisibleAsync();

        (page, _) = await console.Visit("/topics", of: ofAlice);
        await page.GetByLabel("Search topics").FillAsync("old");
        await page.GetByLabel("Select all listed").CheckAsync();
        await page.GetByLabel("Search topics").FillAsync("old-a");
        await Click(page, "Delete 3 topics");
        await Expect(page.GetByText("hidden by the search")).ToHaveCountAsync(2);
        await page.GetByLabel("Type delete").FillAsync("delete");
        await Click(page, "Delete");

        await Expect(page.GetByRole(AriaRole.Alert)).ToContainTextAsync("Deleting 1 topic failed");
        await Expect(page.Locator(".candidates li")).ToContainTextAsync("not authorized");
        Assert.Equal(["Deleted topic old-a.", "HTTP 403", "Deleted topic old-c."], audited);
        await AccessibilityChecker.AssertNoViolations(page);
        await Click(page, "Cancel");
        await page.GetByLabel("Search topics").FillAsync("");
        await Expect(page.Locator("tbody a")).ToHaveTextAsync(["kept", "old-b"]);
    }

    [Fact]
    public async Task Closing_the_dialog_keeps_the_groups_that_are_not_yet_deleted()
    {
        foreach (var group in (string[])["one", "two", "three"])
            await console.CreateGroupWithOffset(group);
        var (page, browserErrors) = await console.Visit("/groups");
        var held = new TaskCompletionSource<IRoute>(TaskCreationOptions.RunContinuationsAsynchronously);
        await page.RouteAsync("**/api/group/delete", async route =>
        {
            if (!held.TrySetResult(route))
                await route.ContinueAsync();
        });
        await page.GetByLabel("Select all listed").CheckAsync();
        await Click(page, "Delete 3 groups");
        await Click(page, "Delete");
        await Click(page, "Cancel");
        await (await held.Task).ContinueAsync();

        await Expect(page.Locator("tbody tr")).ToHaveCountAsync(2);
        await Click(page, "Delete 2 groups");
        await Click(page, "Delete");
        await Expect(page.Locator(".toast")).ToHaveTextAsync("Deleted 2 groups.");
        await Expect(page.GetByText("There are no consumer groups yet")).ToBeVisibleAsync();
        Assert.Empty(browserErrors);
    }

    [Fact]
    public async Task The_topic_of_the_registry_is_deleted_only_on_its_own_page_after_a_warning()
    {
        var (page, _) = await console.Visit("/topics");
        var topic = new
        {
            name = "_schemas",
            partitions = 1,
            replicas = 1,
        };
        await page.APIRequest.PostAsync("/api/topics", new() { DataObject = topic });
        await page.GetByLabel("Show internal topics").CheckAsync();
        await Expect(page.GetByLabel("Select _schemas")).ToBeDisabledAsync();
        await page.GotoAsync("/topic/_schemas");
        await Click(page, "Delete");
        await Expect(page.GetByRole(AriaRole.Dialog)).ToContainTextAsync("Every schema, subject and compatibility");
    }

    private static ConsoleOptions OptionsOf(AdministeredCluster user) =>
        new(() => user.Options.BootstrapServers, AdministeredCluster.Platform) { Connection = user.Options };

    private static async Task AddAcl(IPage page, string permission, string operation, string topic)
    {
        var acl = new
        {
            type = "Topic",
            name = topic,
            pattern = "Literal",
            principal = "User:alice",
            host = "*",
            operation,
            permission,
        };
        await Expect(await page.APIRequest.PostAsync("/api/acls", new() { DataObject = acl })).ToBeOKAsync();
    }

    private static Task Click(IPage page, string button) =>
        page.GetByRole(AriaRole.Button, new() { Name = button, Exact = true }).ClickAsync();
}
