using Microsoft.Playwright;
using Ottla.Client.Admin;
using Ottla.Client.Producing;
using Ottla.Protocol.Primitives;
using static Microsoft.Playwright.Assertions;

namespace Ottla.Console.Tests.Pages;

/// <summary>An action applies what its dialog showed, or refuses. The pages have the width of a phone.</summary>
[Long]
public sealed class ConfirmationTests(ConsoleInBrowser console) : IClassFixture<ConsoleInBrowser>, IDisposable
{
    private const int Phone = 390;

    private readonly PreparedCluster _cluster = new(console);

    [Fact]
    public async Task A_reset_applies_its_preview_although_more_records_have_arrived()
    {
        var page = await OpenReset("growing");
        await page.Input("Reset to").SelectOptionAsync("latest");
        await page.Submit("Preview");
        await page.Locator(".preview").Shows("growing-0530");
        await page.AssertFitsWindow();
        await _cluster.Fill("growing", 25);
        await page.Submit("Reset");
        await page.Says("were reset");
        Assert.Equal(30, await _cluster.Committed("growing"));
    }

    [Fact]
    public async Task A_preview_is_discarded_if_the_choice_changes_while_it_loads()
    {
        var page = await OpenReset("undecided");
        var held = new TaskCompletionSource<IRoute>();
        await page.RouteAsync("**/api/group/preview", held.SetResult);
        await page.Submit("Preview");
        await page.Input("Reset to").SelectOptionAsync("latest");
        await (await held.Task).ContinueAsync();
        var submit = page.Modal().Locator("[type=submit]");
        await Expect(submit).ToBeEnabledAsync();
        await Expect(submit).ToHaveTextAsync("Preview");
    }

    [Fact]
    public async Task A_reset_is_refused_if_a_consumer_without_membership_has_committed_since_the_preview()
    {
        var page = await OpenReset("manual");
        await page.Submit("Preview");
        await page.Locator(".preview").Shows("manual-050");
        await _cluster.Commit("manual", "manual", 7);
        await page.Submit("Reset");
        await page.Modal().Shows("may still be committing");
        await page.Modal().Shows("its offsets have just been committed");
        Assert.Equal(7, await _cluster.Committed("manual"));
    }

    [Fact]
    public async Task A_reset_is_refused_if_the_topic_was_created_again_since_the_preview()
    {
        await _cluster.Create("reborn", records: 4);
        var (page, _) = await console.Visit("/groups", Phone);
        await page.Click("Set offsets of a new group");
        await page.Input("Group ID").FillAsync("reborn");
        await page.Input("Topic").FillAsync("reborn");
        await page.Submit("Preview");
        await page.Locator(".preview").Shows("reborn-0");
        await _cluster.Admin.DeleteTopics(["reborn"]);
        await _cluster.Create("reborn", records: 9);
        await page.Submit("Reset");
        await page.Modal().Shows("was created again since the preview");
    }

    [Fact]
    public async Task A_reset_to_a_deleted_offset_says_so_first()
    {
        var page = await OpenReset("short");
        await _cluster.Admin.DeleteRecords(new Dictionary<TopicPartition, Offset> { [new("short", 0)] = new(20) });
        await page.Input("Reset to").SelectOptionAsync("offset");
        await page.Input("Offset").FillAsync("11");
        await page.Submit("Preview");
        await page.Modal().Shows("short-0 starts at offset 20, so it has no offset 11.");
        await page.Submit("Cancel");

        await page.Click("Reset the offset of short-0");
        await page.Input("New offset").FillAsync("11");
        await page.Submit("Reset");
        await page.Modal().Shows("so it has no offset 11. Nothing was changed.");
        Assert.Equal(5, await _cluster.Committed("short"));
    }

    [Fact]
    public async Task A_group_that_has_never_committed_is_reset_to_a_time_with_seconds()
    {
        await _cluster.Create("unread", records: 4);
        var (page, _) = await console.Visit("/groups", Phone);
        await page.Click("Set offsets of a new group");
        await page.Input("Group ID").FillAsync("newcomer ");
        await page.Input("Topic").FillAsync("unread");
        await page.Input("Reset to").SelectOptionAsync("time");
        await page.Modal().Shows("In the time zone");
        await page.Input("Time").FillAsync("2999-01-01T00:00:07");
        await page.Submit("Preview");
        await page.Modal().Shows("unread-0 has no message since that time");
        await page.Submit("Reset");
        await page.Says("were reset");
        Assert.Equal(4, await _cluster.Committed("newcomer"));
    }

    [Fact]
    public async Task An_abort_after_the_commit_is_refused_and_fences_nobody()
    {
        await _cluster.Create("paid", records: 0);
        await using var producer = new Producer(
            _cluster.Client,
            new() { TransactionalId = "payer" },
            console.Node.Platform
        );
        await producer.InitTransactions();
        producer.BeginTransaction();
        await producer.Send(new ProducerRecord("paid"));
        var (page, _) = await console.Visit("/transactions", Phone);
        await page.Click("Abort payer");
        await producer.CommitTransaction();
        await page.Submit("Abort");
        await page.Modal().Shows("has already committed");

        producer.BeginTransaction();
        await producer.Send(new ProducerRecord("paid"));
        await page.Submit("Abort");
        await page.Modal().Shows("another one has begun");
        await producer.CommitTransaction();
    }

    [Fact]
    public async Task Records_before_an_offset_are_deleted_as_previewed_and_leave_the_list()
    {
        await _cluster.Create("trimmed", records: 10);
        var (page, _) = await console.Visit("/topic/trimmed", Phone);
        await page.Click("Trim");
        await page.Input("Delete before").SelectOptionAsync("offset");
        await page.Input("Offset").FillAsync("12");
        await page.Submit("Preview");
        await page.Modal().Shows("This deletes 10 messages");
        await page.AssertFitsWindow();
        await _cluster.Fill("trimmed", 3);
        await page.Input("Offset").PressAsync("Enter");
        await page.Input("Allow these messages to be deleted").CheckAsync();
        await page.Submit("Delete");
        await Expect(page.Locator(".message")).ToHaveCountAsync(3);
        Assert.Equal(10, await _cluster.Start("trimmed"));
    }

    [Fact]
    public async Task A_retention_that_deletes_records_shows_its_unit_and_needs_consent()
    {
        await _cluster.Create("kept", records: 10);
        var (page, _) = await console.Visit("/topic/kept/configs", Phone);
        await page.Click("Edit retention.ms");
        await page.Input("Value").FillAsync("3");
        await page.Modal().Shows("That is 3 ms.");
        await page.Submit("Save");
        await page.Modal().Shows("can delete up to 10 existing messages of kept");
        await page.AssertFitsWindow();
        await page.Input("Value").FillAsync("86400");
        await page.Submit("Save");
        await page.Modal().Shows("can delete up to 10 existing messages of kept");
        await page.Input("Value").FillAsync("2 days");
        await page.Submit("Save");
        await page.Says("set retention.ms to 172800000");

        await page.Click("Edit retention.ms");
        await page.Input("Value").FillAsync("3");
        await page.Submit("Save");
        await page.Input("Allow existing messages to be deleted").CheckAsync();
        await page.Submit("Save");
        await page.Says("set retention.ms to 3.");
    }

    [Fact]
    public async Task A_config_is_set_for_all_brokers()
    {
        var (page, _) = await console.Visit("/broker/1", Phone);
        await page.GetByLabel("Search configs").FillAsync("min.insync.replicas");
        await page.Click("Edit min.insync.replicas");
        await page.Input("Value").FillAsync("1");
        await page.Input("For all brokers that do not override it").CheckAsync();
        await page.Submit("Save");
        await page.Says("All brokers: set min.insync.replicas to 1.");
    }

    [Fact]
    public async Task A_new_password_replaces_that_of_every_mechanism()
    {
        const int oldIterations = 4096;
        await _cluster.Admin.Scram.Alter("bob", [(ScramMechanism.Sha256, oldIterations, "old")], []);
        var (page, _) = await console.Visit("/access", Phone);
        await page.Click("Add user");
        await page.Input("User").FillAsync("bob");
        await page.Input("Password").FillAsync("new");
        await page.Submit("Add");
        await page.Says("SCRAM-SHA-256 and SCRAM-SHA-512");
        var credentials = await TestWait.Until(() => _cluster.Admin.Scram.Describe("bob"), found => found.Count == 2);
        Assert.DoesNotContain(credentials, credential => credential.Iterations == oldIterations);

        var deleted = await page.APIRequest.PostAsync("/api/user/delete", new() { DataObject = new { name = "bob" } });
        Assert.True(deleted.Ok, await deleted.TextAsync());
        await TestWait.Until(() => _cluster.Admin.Scram.Describe("bob"), found => found.Count == 0);
    }

    [Theory]
    [InlineData("User:bob", "localhost", "The host must be an IP address")]
    [InlineData("User:bob", "127.0.0.*", "The host must be an IP address")]
    [InlineData("Users:bob", "*", "No client has the principal type Users")]
    public async Task A_deny_acl_that_would_match_nobody_is_refused(string principal, string host, string reason)
    {
        var (page, _) = await console.Visit("/topics");
        // The node has no authorizer, and the page offers the form only with one.
        await page.RouteAsync("**/api/acls", route =>
            route.Request.Method == "GET"
                ? route.FulfillAsync(new() { Body = """{"rows":[],"left":0}""" })
                : route.ContinueAsync()
        );
        await page.GotoAsync("/access");
        await page.Click("Add ACL");
        await page.Input("Principal").FillAsync(principal);
        await page.Input("Permission").SelectOptionAsync("Deny");
        await page.Input("Resource name").FillAsync("orders");
        await page.Input("Host").FillAsync(host);
        await page.Submit("Add");
        await page.Modal().Shows(reason);
    }

    [Fact]
    public async Task A_read_only_console_says_so()
    {
        await using var web = console.Serve(options => options with { IsReadOnly = true });
        var (page, _) = await console.Visit("/topics", Phone, web);
        await page.Locator("header").Shows("read-only");
        await page.AssertFitsWindow();
    }

    [Fact]
    public async Task A_failed_request_is_explained_and_a_denied_one_can_be_retried()
    {
        await _cluster.Create("guarded", records: 0);
        var (page, _) = await console.Visit("/topic/guarded");
        await page.RouteAsync("**/api/topic/partitions", route => route.AbortAsync());
        await page.Click("Add partitions");
        await page.Submit("Add");
        await page.Modal().Shows("The console is not responding.");

        await page.RouteAsync(
            "**/api/topics",
            route => route.FulfillAsync(new() { Status = 403, Body = "Denied." }),
            new() { Times = 1 }
        );
        await page.GotoAsync("/topics");
        await page.Click("Try again");
        await page.Locator("main").Shows("guarded");
    }

    [Fact]
    public async Task A_double_click_adds_one_node_to_a_lab()
    {
        var added = 0;
        await using var web = console.Serve(options =>
            options with
            {
                Lab = new(
                    () => [(1, "running")],
                    (_, _) => Task.FromResult($"Added {Interlocked.Increment(ref added)}."),
                    "token"
                ),
            }
        );
        var (page, _) = await console.Visit("/live#token", Phone, web);
        var button = page.GetByRole(AriaRole.Button, new() { Name = "Add node" });
        await button.DblClickAsync();
        await page.Says("Added");
        await Expect(button).ToBeEnabledAsync();
        Assert.Equal(1, added);
    }

    [Fact]
    public async Task A_user_who_sees_no_topic_is_not_told_that_there_are_none()
    {
        var (page, _) = await console.Visit("/groups");
        await page.RouteAsync("**/api/topics", route => route.FulfillAsync(new() { Body = "[]" }));
        await page.RouteAsync("**/api/overview", route => route.FulfillAsync(new() { Body = """{"user":"eve"}""" }));
        await page.GotoAsync("/topics");
        await page.Locator("main").Shows("There are no topics that you may describe.");
    }

    public void Dispose() => _cluster.Dispose();

    /// <summary>The topic has 30 records, and the group of the same name is at offset 5.</summary>
    private async Task<IPage> OpenReset(string name)
    {
        await _cluster.Create(name, records: 30);
        await _cluster.Commit(name, name, 5);
        var (page, _) = await console.Visit($"/group/{name}", Phone);
        await page.Click("Reset offsets");
        return page;
    }
}
