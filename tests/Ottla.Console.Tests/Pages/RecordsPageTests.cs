using System.Text;
using Microsoft.Playwright;
using Ottla.Client.Admin;
using Ottla.Client.Producing;
using static Microsoft.Playwright.Assertions;

namespace Ottla.Console.Tests.Pages;

/// <summary>What people look for in records beyond reading them.</summary>
[Long]
public sealed class RecordsPageTests(ConsoleInBrowser console) : IClassFixture<ConsoleInBrowser>
{
    [Fact]
    public async Task Aborted_records_and_markers_are_passed_over_or_shown_as_such()
    {
        await Make("transfers", transactionalId: "bank", async producer =>
        {
            producer.BeginTransaction();
            await producer.Send(new ProducerRecord("transfers") { Value = "paid"u8.ToArray() });
            await producer.CommitTransaction();
            producer.BeginTransaction();
            await producer.Send(new ProducerRecord("transfers") { Value = "regretted"u8.ToArray() });
            await producer.AbortTransaction();
        });
        var (page, complaints) = await console.Visit("/topic/transfers/records?from=earliest");
        await Expect(page.Locator(".records > li")).ToHaveCountAsync(2);
        await page.GetByLabel("Transactions").SelectOptionAsync("Committed ones");
        await page.GetByRole(AriaRole.Button, new() { Name = "Read", Exact = true }).ClickAsync();
        await Expect(page.Locator(".records > li")).ToHaveCountAsync(1);
        await Expect(page.GetByText("regretted")).ToHaveCountAsync(0);
        await page.GetByLabel("Transactions").SelectOptionAsync("With aborted ones marked");
        await page.GetByRole(AriaRole.Button, new() { Name = "Read", Exact = true }).ClickAsync();
        await Expect(page.Locator(".records > li")).ToHaveCountAsync(4);
        await Expect(page.Locator(".records > li", new() { HasText = "regretted" })).ToContainTextAsync("aborted");
        await Expect(page.GetByText("marker: commit")).ToBeVisibleAsync();
        await Expect(page.GetByText("marker: abort")).ToBeVisibleAsync();
        Assert.Empty(complaints);
    }

    [Fact]
    public async Task Binary_values_are_read_and_filtered_by_a_schema_that_is_given()
    {
        await Make("binary", null, async producer =>
        {
            // {"city": "Oslo", "temp": 3} and {"city": "Rome", "temp": 30} in Avro
            foreach (var value in (string[])["084f736c6f06", "08526f6d653c"]) await producer.Send(new ProducerRecord("binary") { Value = Convert.FromHexString(value) });
        });
        var (page, complaints) = await console.Visit("/topic/binary/records");
        await page.GetByRole(AriaRole.Button, new() { Name = "Avro or Protobuf" }).ClickAsync();
        await page.GetByLabel("Schema").FillAsync("""{"type":"record","name":"W","fields":[{"name":"city","type":"string"},{"name":"temp","type":"int"}]}""");
        await page.GetByRole(AriaRole.Button, new() { Name = "Use it" }).ClickAsync();
        await Expect(page.GetByText("""{"city":"Oslo","temp":3}""")).ToBeVisibleAsync();
        await page.GetByLabel("Filter").FillAsync("value.temp > 20");
        await page.GetByLabel("Filter").PressAsync("Enter");
        await Expect(page.Locator(".records > li")).ToHaveCountAsync(1);
        await Expect(page.GetByText("""{"city":"Rome","temp":30}""")).ToBeVisibleAsync();
        Assert.Empty(complaints);
    }

    [Fact]
    public async Task What_was_found_is_saved_as_a_file()
    {
        await Make("saved", null, async producer =>
        {
            await producer.Send(new ProducerRecord("saved") { Key = "a"u8.ToArray(), Value = Encoding.UTF8.GetBytes("say \"hi\",\nthen go") });
            await producer.Send(new ProducerRecord("saved") { Value = new byte[] { 0xff, 0x00 }, Partition = 0 });
        });
        var (page, _) = await console.Visit("/topic/saved/records?from=earliest");
        Assert.Matches("partition,offset,timestamp,key,value\r\n0,0,[0-9]+,\"a\",\"say \"\"hi\"\",\nthen go\"\r\n0,1,[0-9]+,,0xff00\r\n", await Save("Save as CSV"));
        var lines = await Save("Save as JSON lines");
        Assert.Contains("\"key\":\"a\",\"value\":\"say \\\"hi\\\",\\nthen go\"}\n", lines, StringComparison.Ordinal);
        Assert.EndsWith("\"key\":null,\"value\":{\"hex\":\"ff00\"}}\n", lines, StringComparison.Ordinal);

        async Task<string> Save(string button)
        {
            var file = await page.RunAndWaitForDownloadAsync(() => page.GetByRole(AriaRole.Button, new() { Name = button }).ClickAsync());
            using var text = new StreamReader(await file.CreateReadStreamAsync());
            return await text.ReadToEndAsync();
        }
    }

    [Fact]
    public async Task A_record_without_key_has_none_and_a_tombstone_no_value()
    {
        await Make("bare", null, _ => Task.CompletedTask);
        var (page, _) = await console.Visit("/topic/bare/records");
        await page.GetByRole(AriaRole.Button, new() { Name = "Write records" }).ClickAsync();
        await page.GetByLabel("Value").FillAsync("alone\u0007");
        await page.GetByRole(AriaRole.Button, new() { Name = "Write", Exact = true }).ClickAsync();
        await Expect(page.Locator(".records > li")).ToContainTextAsync("no key");
        await Expect(page.Locator(".records > li")).ToContainTextAsync("alone\\u0007");
        await page.GetByRole(AriaRole.Button, new() { Name = "Write records" }).ClickAsync();
        await page.GetByLabel("What").SelectOptionAsync("tombstone");
        await page.GetByLabel("Key", new() { Exact = true }).FillAsync("gone");
        await page.GetByRole(AriaRole.Button, new() { Name = "Write", Exact = true }).ClickAsync();
        await Expect(page.Locator(".records > li").First).ToContainTextAsync("tombstone");
    }

    [Fact]
    public async Task A_key_says_to_which_partition_it_goes_before_it_is_written()
    {
        await Make("keyed", null, _ => Task.CompletedTask, partitions: 7);
        var (page, _) = await console.Visit("/topic/keyed/records");
        await page.GetByRole(AriaRole.Button, new() { Name = "Write records" }).ClickAsync();
        await page.GetByLabel("Key", new() { Exact = true }).FillAsync("london");
        var place = page.GetByText("Goes to partition");
        await Expect(place).ToBeVisibleAsync();
        var partition = (await place.TextContentAsync())!.Split(' ')[^1];
        await page.GetByRole(AriaRole.Button, new() { Name = "Write", Exact = true }).ClickAsync();
        await Expect(page.Locator(".toast")).ToContainTextAsync($"partition {partition},");
    }

    [Fact]
    public async Task A_value_that_was_cut_is_shown_whole_and_with_the_numbers_that_were_written()
    {
        var text = $$"""{"id":12345678901234567890,"text":"{{new string('x', 5_000)}}","last":[1,{}]}""";
        await Make("long", null, producer => producer.Send(new ProducerRecord("long") { Value = Encoding.UTF8.GetBytes(text) }));
        var (page, complaints) = await console.Visit("/topic/long/records");
        await page.Locator(".records .line").ClickAsync();
        await Expect(page.GetByText("the first 4.0 KiB")).ToBeVisibleAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = "Load whole" }).ClickAsync();
        await Expect(page.GetByText("the first")).ToHaveCountAsync(0);
        var shown = await page.Locator("pre").TextContentAsync();
        Assert.StartsWith("{\n  \"id\": 12345678901234567890,\n  \"text\": \"xx", shown, StringComparison.Ordinal);
        Assert.EndsWith("\"last\": [\n    1,\n    {}\n  ]\n}", shown, StringComparison.Ordinal);
        await page.GetByRole(AriaRole.Button, new() { Name = "As hex" }).ClickAsync();
        await Expect(page.Locator("pre")).ToContainTextAsync("000000  7b 22 69 64 22 3a 31 32");
        Assert.Empty(complaints);
    }

    [Fact]
    public async Task The_last_ones_are_the_last_ones_of_those_that_fit_too_and_who_begins_at_the_beginning_sees_it_first()
    {
        // not of long ago: retention would take them in the middle of the test
        var since = TimeProvider.System.GetUtcNow().AddMinutes(-1).ToUnixTimeMilliseconds();
        await Make("counted", null, async producer =>
        {
            await Send(0);
            await Task.WhenAll(Enumerable.Range(1, 2_999).Select(Send));

            Task Send(int at) => producer.Send(new ProducerRecord("counted")
            {
                Partition = at % 3, TimestampMs = since + at, Value = Encoding.UTF8.GetBytes($$"""{"n":{{at}},"tens":{{at / 10}}}"""),
            });
        }, partitions: 3);
        var (page, complaints) = await console.Visit("/topic/counted/records?limit=20");
        await Shows("""{"n":2999,""", """{"n":2980,""");
        await Find("value.tens > 5");
        await Shows("""{"n":2999,""", """{"n":2980,""");
        await Find("value.tens < 5");
        await Shows("""{"n":49,""", """{"n":30,""");
        await page.GetByLabel("From where").SelectOptionAsync("From the beginning");
        await Find("value.tens > 5");
        await Shows("""{"n":60,""", "");
        Assert.Empty(complaints);

        async Task Find(string filter)
        {
            await page.GetByLabel("Filter").FillAsync(filter);
            await page.GetByLabel("Filter").PressAsync("Enter");
        }

        async Task Shows(string first, string last)
        {
            var rows = page.Locator(".records > li");
            await Expect(rows.First).ToContainTextAsync(first);
            await Expect(rows).ToHaveCountAsync(20);
            await Expect(rows.Last).ToContainTextAsync(last);
        }
    }

    [Fact]
    public async Task A_record_with_headers_is_written_and_written_once_more()
    {
        await Make("headed", null, _ => Task.CompletedTask);
        var (page, complaints) = await console.Visit("/topic/headed/records");
        await page.GetByRole(AriaRole.Button, new() { Name = "Write records" }).ClickAsync();
        await page.GetByLabel("Value").FillAsync("first");
        await page.GetByLabel("Headers").FillAsync("trace=1\ntrace=2=3");
        await page.GetByRole(AriaRole.Button, new() { Name = "Write", Exact = true }).ClickAsync();
        await page.Locator(".records .line").ClickAsync();
        await Expect(page.Locator(".headers")).ToHaveTextAsync("trace1trace2=3");
        await page.GetByRole(AriaRole.Button, new() { Name = "Write one like it" }).ClickAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = "Write", Exact = true }).ClickAsync();
        await Expect(page.Locator(".records > li")).ToHaveCountAsync(2);
        await page.Locator(".records .line").First.ClickAsync();
        await Expect(page.Locator(".headers")).ToHaveTextAsync("trace1trace2=3");
        Assert.Empty(complaints);
    }

    [Fact]
    public async Task Who_follows_a_topic_and_looks_away_misses_nothing()
    {
        await Make("followed", null, _ => Task.CompletedTask);
        await using var producer = new Producer(console.Node.Options(), new ProducerOptions(), console.Node.Platform);
        var (page, _) = await console.Visit("/topic/followed/records?from=end");
        await Expect(page.GetByText("waiting for more")).ToBeVisibleAsync();
        await Write("seen");
        await Expect(page.GetByText("seen")).ToBeVisibleAsync();
        await Look(isHidden: true);
        await Write("missed");
        await Task.Delay(1_000, TestContext.Current.CancellationToken);
        await Expect(page.GetByText("missed")).ToHaveCountAsync(0);
        await Look(isHidden: false);
        await Expect(page.GetByText("missed")).ToBeVisibleAsync();
        await Write("new");
        await Expect(page.Locator(".records > li")).ToHaveCountAsync(3);

        Task Write(string value) => producer.Send(new ProducerRecord("followed") { Value = Encoding.UTF8.GetBytes(value) });

        Task Look(bool isHidden) => page.EvaluateAsync(
            "isHidden => { Object.defineProperty(document, 'hidden', { value: isHidden, configurable: true }); document.dispatchEvent(new Event('visibilitychange')); }", isHidden);
    }

    private async Task Make(string topic, string? transactionalId, Func<Producer, Task> write, int partitions = 1)
    {
        Assert.SkipUnless(ConsoleInBrowser.HasBrowser, ConsoleInBrowser.WithoutBrowser);
        using var admin = new AdminClient(console.Node.Options(), console.Node.Platform);
        (await admin.CreateTopics([new NewTopic(topic) { Partitions = partitions }]))[0].ThrowIfFailed();
        await using var producer = new Producer(console.Node.Options(), new ProducerOptions { TransactionalId = transactionalId }, console.Node.Platform);
        if (transactionalId is not null) await producer.InitTransactions();
        await write(producer);
    }
}
