using Microsoft.Playwright;
using Ottla.Client.Admin;
using Ottla.Client.Producing;
using Ottla.Protocol.Primitives;
using Ottla.Testing;
using Ottla.Web;
using static Microsoft.Playwright.Assertions;

namespace Ottla.Console.Tests.Pages;

/// <summary>Tests the pages while a broker is down, refuses a request or is being moved away from.</summary>
[Long]
public sealed class PartialResultTests(ConsoleInBrowser console) : IClassFixture<ConsoleInBrowser>, IAsyncLifetime
{
    private EmbeddedKafka _kafka = null!;
    private PreparedCluster _cluster = null!;
    private WebServer _web = null!;

    /// <summary>The topic `orders` has two records on broker 1 and two on broker 3.</summary>
    public async ValueTask InitializeAsync()
    {
        if (!ConsoleInBrowser.HasBrowser)
            return;
        _kafka = await EmbeddedKafka.StartAsync(options =>
        {
            (options.Brokers, options.Timeout) = (3, TestWait.Timeout);
            options.Config["min.insync.replicas"] = "1";
        });
        _cluster = new PreparedCluster(console, _kafka.GetBroker(1).Address);
        _web = _cluster.Serve();
        await Create("orders", [1], [3]);
        await _cluster.Fill("orders", 2);
        await _cluster.Fill("orders", 2, partition: 1);
    }

    public async ValueTask DisposeAsync()
    {
        if (!ConsoleInBrowser.HasBrowser)
            return;
        await _web.DisposeAsync();
        _cluster.Dispose();
        await _kafka.DisposeAsync();
    }

    [Fact]
    public async Task A_purge_names_the_partitions_that_it_has_emptied_and_does_not_start_without_a_leader()
    {
        var page = await Visit("/topic/orders");
        await Expect(page.Locator(".message")).ToHaveCountAsync(4);
        _kafka.Faults.FailNext("DeleteRecords", "UNKNOWN_SERVER_ERROR");
        await Purge();
        await page.Modal().Shows("were deleted. The deletion was not confirmed for orders-");
        await page.Submit("Cancel");
        await Expect(page.Locator(".message")).ToHaveCountAsync(2);

        await _cluster.Fill("orders", 1);
        await _kafka.GetBroker(3).StopAsync();
        await Purge();
        await page.Modal().Shows("Nothing was changed.");
        Assert.True(await _cluster.Start("orders") < 3);

        async Task Purge()
        {
            await page.Click("Purge");
            await page.Input("Type orders to confirm").FillAsync("orders");
            await page.Submit("Purge");
        }
    }

    [Fact]
    public async Task The_list_of_groups_says_that_a_coordinator_is_offline()
    {
        Assert.SkipUnless(ConsoleInBrowser.HasBrowser, ConsoleInBrowser.WithoutBrowser);
        await Create("__consumer_offsets", [1], [3]);
        await _cluster.Commit("a", "orders", 0);
        await _cluster.Commit("b", "orders", 0);
        await _kafka.GetBroker(3).StopAsync();
        var page = await Visit("/groups");
        await page.Locator("main").Shows("Some groups may be missing");
        await Expect(page.Locator("tbody tr")).ToHaveCountAsync(1);
    }

    [Fact]
    public async Task Segments_without_readable_configs_have_an_unknown_deletion()
    {
        Assert.SkipUnless(ConsoleInBrowser.HasBrowser, ConsoleInBrowser.WithoutBrowser);
        _kafka.Faults.FailNext("DescribeConfigs", "TOPIC_AUTHORIZATION_FAILED", int.MaxValue);
        var page = await Visit("/topic/orders/segments");
        await page.Locator("tbody tr").First.Shows("unknown");
    }

    [Fact]
    public async Task Live_shows_no_healthy_replica_after_the_last_node_has_stopped()
    {
        var page = await Visit("/live");
        await Expect(page.Locator(".cell.leader")).ToHaveCountAsync(2);
        await Task.WhenAll(_kafka.Brokers.Select(broker => broker.KillAsync()));
        await Expect(page.Locator("th.down")).ToHaveCountAsync(3);
        await Expect(page.Locator(".cell.behind")).ToHaveCountAsync(2);
    }

    [Fact]
    public async Task A_move_in_progress_keeps_the_replication_factor_and_is_no_failure()
    {
        Assert.SkipUnless(ConsoleInBrowser.HasBrowser, ConsoleInBrowser.WithoutBrowser);
        var throttled = new Dictionary<string, string?> { ["follower.replication.throttled.replicas"] = "0:3" };
        await _cluster.Create(
            new NewTopic("moved")
            {
                Assignment =
                [
                    [1, 2],
                ],
                Configs = throttled,
            }
        );
        await _cluster.Send([.. Enumerable.Repeat(new ProducerRecord("moved") { Value = new byte[512 << 10] }, 16)]);
        var rate = new ConfigChange("follower.replication.throttled.rate", ConfigOperation.Set, "1");
        var broker = new ConfigResource(ConfigResourceType.Broker, "3");
        await _cluster.Admin.AlterConfigs(
            new Dictionary<ConfigResource, IReadOnlyList<ConfigChange>> { [broker] = [rate] }
        );
        await _cluster.Admin.Replicas.Reassign(
            new Dictionary<TopicPartition, IReadOnlyList<int>?> { [new("moved", 0)] = [1, 3] },
            mayChangeFactor: true
        );
        var page = await Visit("/topic/moved/partitions");
        await page.Locator(".moving").Shows("Reassigning 1 partition");
        await page.Click("Reassign partitions");
        await Expect(page.Input("Replication factor")).ToHaveValueAsync("2");
        await page.Modal().Shows("A reassignment of 1 partition is in progress.");

        await page.GotoAsync("/live?topic=moved");
        await page.Locator(".cell.adding").Shows("copying");
    }

    private async Task<IPage> Visit(string path) => (await console.Visit(path, of: _web)).Page;

    private async Task Create(string name, params int[][] replicas)
    {
        await _cluster.Create(new NewTopic(name) { Assignment = replicas });
        await _kafka.WaitForReplicationAsync();
    }
}
