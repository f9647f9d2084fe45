using Microsoft.Playwright;
using Ottla.TestSupport.Processes;
using static Microsoft.Playwright.Assertions;

namespace Ottla.Console.Tests.Pages;

[Trait("Category", "Toolchain"), Trait("Needs", "Kafka")]
public sealed class ApacheKafkaPageTests(ConsoleInBrowser console) : IClassFixture<ConsoleInBrowser>, IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("ottla-console-kafka-");

    [Fact]
    public async Task The_main_pages_show_and_change_Apache_Kafka()
    {
        Assert.SkipUnless(ConsoleInBrowser.HasBrowser, ConsoleInBrowser.WithoutBrowser);
        Assert.SkipUnless(Directory.Exists(NodeProcess.KafkaHome), "Apache Kafka is not in KAFKA_HOME.");
        var (server, controller) = ($"127.0.0.1:{ReservedPort.Next()}", $"127.0.0.1:{ReservedPort.Next()}");
        await using var node = new NodeProcess(_folder.FullName, new Dictionary<string, string>());
        await node.StartKafkaWith(
            [
                "node.id=1",
                "process.roles=broker,controller",
                $"listeners=PLAINTEXT://{server},CONTROLLER://{controller}",
                $"controller.quorum.voters=1@{controller}",
                "offsets.topic.replication.factor=1",
                "offsets.topic.num.partitions=1",
                "log.cleaner.dedupe.buffer.size=16777216",
            ],
            ("LOG_DIR", _folder.FullName)
        );
        using var cluster = new PreparedCluster(console, server);
        await cluster.Create("orders", records: 10);
        await cluster.Commit("billing", "orders", 3);
        await using var web = cluster.Serve();
        var (page, _) = await console.Visit("/", of: web);

        await AssertPagesLoad(page);
        await page.GotoAsync("/groups");
        await page.Click("Set offsets of a new group");
        await page.Input("Group ID").FillAsync("audit");
        await page.Input("Topic").FillAsync("orders");
        await page.Input("Reset to").SelectOptionAsync("latest");
        await page.Submit("Preview");
        await page.Submit("Reset");
        await page.Says("were reset");
        Assert.Equal(10, await cluster.Committed("audit"));

        await page.GotoAsync("/topic/orders");
        await page.Click("Trim");
        await page.Input("Delete before").SelectOptionAsync("offset");
        await page.Input("Offset").FillAsync("4");
        await page.Submit("Preview");
        await page.Input("Allow these messages to be deleted").CheckAsync();
        await page.Submit("Delete");
        await Expect(page.Locator(".message")).ToHaveCountAsync(6);
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private static async Task AssertPagesLoad(IPage page)
    {
        var textByPath = new Dictionary<string, string>
        {
            ["/"] = "Partitions",
            ["/topics"] = "orders",
            ["/topic/orders"] = "order 9",
            ["/topic/orders/partitions"] = "End offset",
            ["/topic/orders/segments"] = "0 to 9",
            ["/topic/orders/configs"] = "7 days",
            ["/groups"] = "billing7",
            ["/group/billing"] = "orders07310",
            ["/transactions"] = "There are no open transactions.",
            ["/brokers"] = "online",
            ["/broker/1"] = "log.retention",
            ["/access"] = "There are no SCRAM users.",
            ["/live"] = "orders-0leader",
        };
        foreach (var (path, text) in textByPath)
        {
            await page.GotoAsync(path);
            await page.Locator("main").Shows(text);
            await Expect(page.GetByRole(AriaRole.Alert)).ToHaveCountAsync(0);
        }
    }
}
