using System.Text;
using System.Text.Json;
using Microsoft.Playwright;
using Ottla.Client.Admin;
using Ottla.Client.Producing;
using Ottla.Web;
using static Microsoft.Playwright.Assertions;

namespace Ottla.Console.Tests.Pages;

/// <summary>What is typed is what is stored, and what is shown or exported is what the log has.</summary>
[Long]
public sealed class ExactRecordTests(ConsoleInBrowser console) : IClassFixture<ConsoleInBrowser>, IDisposable
{
    private readonly PreparedCluster _cluster = new(console);

    [Fact]
    public async Task A_tombstone_goes_to_every_partition_that_holds_its_key()
    {
        await _cluster.Create(new NewTopic("people") { Partitions = 6 });
        await _cluster.Send(ValueIn(1), ValueIn(4));
        var (page, _) = await console.Visit("/topic/people");
        await page.Locator(".message").First.ClickAsync();
        await page.Click("Produce a copy");
        await page.Input("Mode").SelectOptionAsync("tombstone");
        await page.Submit("Produce");
        await page.Says("1 to partition 1, 1 to partition 4.");
        Assert.Null((await _cluster.Read("people", partition: 4, offset: 1)).Value);

        await page.Click("Produce");
        await page.Input("Mode").SelectOptionAsync("tombstone");
        await page.Input("Key").FillAsync("c81");
        await page.Submit("Produce");
        await page.Says("No earlier message has the key c81");

        static ProducerRecord ValueIn(int partition) =>
            new("people")
            {
                Partition = partition,
                Key = "c18"u8.ToArray(),
                Value = "private"u8.ToArray(),
            };
    }

    [Fact]
    public async Task A_copy_has_the_same_partition_and_headers()
    {
        await _cluster.Create(new NewTopic("traced") { Partitions = 6 });
        var original = new ProducerRecord("traced")
        {
            Partition = 2,
            Key = "bob"u8.ToArray(),
            Value = "v"u8.ToArray(),
            Headers = [new("trace", "a\r\nb=1\nc"u8.ToArray()), new(" x=y", []), new("a:b", null)],
        };
        await _cluster.Send(original);
        var (page, _) = await console.Visit("/topic/traced");
        await page.Locator(".message").ClickAsync();
        await page.Click("Produce a copy");
        await page.Submit("Produce");
        await page.Says("partition 2, offset 1");
        var copy = await _cluster.Read("traced", partition: 2, offset: 1);
        Assert.Equal(original.Headers.Select(header => header.Key), copy.Headers.Select(header => header.Key));
        Assert.Equal(original.Headers.Select(header => header.Value), copy.Headers.Select(header => header.Value));
    }

    [Fact]
    public async Task A_quoted_decimal_is_refused_and_a_number_shows_its_stored_size_and_bytes()
    {
        await using var web = ServeWithRegistry();
        var page = await OpenDecimalTopic("prices", web);
        await page.Click("Produce");
        await page.Input("Value").FillAsync("\"12.50\"");
        await page.Submit("Produce");
        await page.Modal().Shows("nothing was produced");
        await page.Input("Value").FillAsync("12.50");
        await page.Submit("Produce");
        await page.Locator(".message .value").Shows("12.5");

        await page.Locator(".message").ClickAsync();
        await page.Locator(".message-part").First.Shows("8 B");
        await page.Click("Hex");
        await page.Locator(".message-content").Shows("04 04 e2");
    }

    [Fact]
    public async Task Produce_waits_for_a_slow_registry_and_writes_no_text_if_it_fails()
    {
        await using var web = ServeWithRegistry();
        var page = await OpenDecimalTopic("slow", web);
        var held = new TaskCompletionSource<IRoute>();
        await page.RouteAsync("**/api/subjects", held.SetResult);
        await page.Click("Produce");
        await page.Input("Value").FillAsync("1.5");
        await page.Submit("Produce");
        await page.Modal().Shows("Waiting for the schema registry");
        await (await held.Task).FulfillAsync(new() { Status = 502, Body = "The registry is down." });
        await page.Modal().Shows("Nothing was produced, because the topic may have a schema.");
        Assert.Equal(0, await _cluster.End("slow"));

        await page.Input("Encode values with").SelectOptionAsync("");
        await page.Submit("Produce");
        await page.Says("offset 0");
    }

    [Fact]
    public async Task An_export_has_all_matches_of_the_typed_filter()
    {
        await _cluster.Create("many", records: 12_000);
        var (page, _) = await console.Visit("/topic/many");
        await page.GetByLabel("Filter", new() { Exact = true }).FillAsync("offset >= 500");
        await page.Click("Export");
        var file = await page.RunAndWaitForDownloadAsync(() => page.Submit("Download"));
        var lines = await File.ReadAllLinesAsync(await file.PathAsync(), Encoding.UTF8);
        Assert.Equal(11_500, lines.Length);
        Assert.Contains("order 500", lines[0]);
    }

    [Fact]
    public async Task An_export_starts_at_the_typed_offset_and_ends_with_its_dialog()
    {
        await _cluster.Create("partial", records: 100);
        var (page, _) = await console.Visit("/topic/partial/records?from=offset&value=1");
        await page.GetByLabel("Offset", new() { Exact = true }).FillAsync("90");
        await page.Click("Export");
        var file = await page.RunAndWaitForDownloadAsync(() => page.Submit("Download"));
        Assert.Equal(10, (await File.ReadAllLinesAsync(await file.PathAsync())).Length);

        var marked = await page.APIRequest.GetAsync("/api/records?topic=partial&from=earliest&committed=marked&as=csv");
        Assert.Contains("CSV cannot mark aborted messages", await marked.TextAsync());

        var (held, cancelled) = (new TaskCompletionSource<IRoute>(), new TaskCompletionSource<string>());
        await page.RouteAsync(address => address.Contains("as=json", StringComparison.Ordinal), held.SetResult);
        await page.Click("Export");
        await page.Submit("Download");
        await held.Task;
        page.RequestFailed += (_, request) => cancelled.TrySetResult(request.Url);
        await page.Submit("Cancel");
        Assert.Contains("as=json", await cancelled.Task.WaitAsync(TimeSpan.FromSeconds(30)));
    }

    [Fact]
    public async Task The_results_follow_the_address()
    {
        await _cluster.Create("browsed", records: 3);
        var (page, _) = await console.Visit("/topic/browsed/records?filter=offset=1");
        await Expect(page.Locator(".message")).ToHaveCountAsync(1);
        await page.GetByRole(AriaRole.Link, new() { Name = "Messages", Exact = true }).ClickAsync();
        await Expect(page.Locator(".message")).ToHaveCountAsync(3);
        await page.GoBackAsync();
        await Expect(page.Locator(".message")).ToHaveCountAsync(1);
    }

    [Fact]
    public async Task A_time_in_a_filter_is_local_and_between_is_refused()
    {
        await _cluster.Create("timed", records: 1);
        var (page, _) = await console.Visit("/topic/timed");
        var browser = await page.Context.NewCDPSessionAsync(page);
        await browser.SendAsync("Emulation.setTimezoneOverride", new() { ["timezoneId"] = "Asia/Tokyo" });
        var filter = page.GetByLabel("Filter", new() { Exact = true });
        await filter.FillAsync("timestamp > 2026-01-31 12:00 and timestamp < 2999-01-01T00:00Z");
        await page.Click("Search");
        await Expect(filter).ToHaveValueAsync("timestamp > 2026-01-31T12:00+09:00 and timestamp < 2999-01-01T00:00Z");
        await Expect(page.Locator(".message")).ToHaveCountAsync(1);

        const string notTheTimestamp = "headers.event-time = 2026-01-31 or value ~ 'job time=2026-01-31'";
        await filter.FillAsync($"{notTheTimestamp} or time < '2020-01-31'");
        await page.Click("Search");
        await Expect(filter).ToHaveValueAsync($"{notTheTimestamp} or time < '2020-01-31T00:00+09:00'");

        await page.GotoAsync("/topic/timed/records?filter=time>2026-01-31");
        await Expect(filter).ToHaveValueAsync("time>2026-01-31T00:00+09:00");

        await filter.FillAsync("timestamp between 2026-01-01 and 2999-01-01");
        await page.Click("Search");
        await page.Locator("#filter-error").Shows("expected one of the operators");
    }

    public void Dispose() => _cluster.Dispose();

    private WebServer ServeWithRegistry() =>
        console.Serve(options => options with { Registry = new(() => new(new Uri(console.Node.RegistryUrl))) });

    private async Task<IPage> OpenDecimalTopic(string topic, WebServer web)
    {
        await _cluster.Create(topic, records: 0);
        var (page, _) = await console.Visit($"/topic/{topic}", of: web);
        const string text = """{"type":"bytes","logicalType":"decimal","precision":10,"scale":2}""";
        var schema = JsonSerializer.Serialize(
            new
            {
                subject = $"{topic}-value",
                type = "AVRO",
                text,
                references = Array.Empty<string>(),
            }
        );
        var headers = new Dictionary<string, string> { ["Content-Type"] = "application/json" };
        Assert.True(
            (await page.APIRequest.PostAsync("/api/subject/register", new() { Data = schema, Headers = headers })).Ok
        );
        return page;
    }
}
