using System.Text;
using Microsoft.Playwright;
using Ottla.Client.Admin;
using Ottla.Client.Producing;
using Ottla.Protocol.Batches;
using static Microsoft.Playwright.Assertions;

namespace Ottla.Console.Tests.Pages;

/// <summary>Tests filtering, decoding, paging, exporting and producing on the messages page.</summary>
[Long]
public sealed class RecordsPageTests(ConsoleInBrowser console) : IClassFixture<ConsoleInBrowser>
{
    [Fact]
    public async Task The_isolation_level_hides_or_labels_aborted_records_and_markers()
    {
        await CreateTopic("transfers", transactionalId: "bank", async producer =>
        {
            producer.BeginTransaction();
            await producer.Send(new ProducerRecord("transfers") { Value = "paid"u8.ToArray() });
            await producer.CommitTransaction();
            producer.BeginTransaction();
            await producer.Send(new ProducerRecord("transfers") { Value = "regretted"u8.ToArray() });
            await producer.AbortTransaction();
        });
        var (page, browserErrors) = await console.Visit("/topic/transfers/records?from=earliest");
        await Expect(page.Locator(".message")).ToHaveCountAsync(2);
        await page.GetByLabel("Isolation level").SelectOptionAsync("Read committed");
        await Expect(page.Locator(".message")).ToHaveCountAsync(1);
        await Expect(page.GetByText("regretted")).ToHaveCountAsync(0);
        await page.GetByLabel("Isolation level").SelectOptionAsync("Show aborted");
        await Expect(page.Locator(".message")).ToHaveCountAsync(4);
        await Expect(page.Locator(".message", new() { HasText = "regretted" })).ToContainTextAsync("aborted");
        await Expect(page.GetByText("commit marker")).ToBeVisibleAsync();
        await Expect(page.GetByText("abort marker")).ToBeVisibleAsync();
        Assert.Empty(browserErrors);
    }

    [Fact]
    public async Task A_message_fits_on_the_first_screen_of_a_phone()
    {
        await CreateTopic("phone", null, async producer =>
            await producer.Send(new ProducerRecord("phone") { Value = "hello"u8.ToArray() })
        );
        var (page, _) = await console.Visit("/topic/phone/records", width: 390);
        await page.SetViewportSizeAsync(390, 664);
        await Expect(page.Locator(".message")).ToBeInViewportAsync(new() { Ratio = 0.99f });
        await page.GetByRole(AriaRole.Button, new() { Name = "Options" }).ClickAsync();
        await Expect(page.GetByLabel("Isolation level")).ToBeVisibleAsync();
    }

    [Fact]
    public async Task Binary_values_are_read_and_filtered_by_a_schema_that_is_given()
    {
        await CreateTopic("binary", null, async producer =>
        {
            // {"city": "Oslo", "temp": 3} and {"city": "Rome", "temp": 30} in Avro
            foreach (var value in (string[])["084f736c6f06", "08526f6d653c"])
                await producer.Send(
                    new ProducerRecord("binary") { Key = new byte[] { 14 }, Value = Convert.FromHexString(value) }
                );
        });
        var (page, browserErrors) = await console.Visit("/topic/binary/records");
        await page.GetByRole(AriaRole.Button, new() { Name = "Set schema" }).ClickAsync();
        await page.GetByLabel("Key schema").FillAsync("\"long\"");
        await page.GetByLabel("Value schema")
            .FillAsync(
                """{"type":"record","name":"W","fields":[{"name":"city","type":"string"},{"name":"temp","type":"int"}]}"""
            );
        await page.GetByRole(AriaRole.Button, new() { Name = "Apply" }).ClickAsync();
        await Expect(page.GetByText("""{"city":"Oslo","temp":3}""")).ToBeVisibleAsync();
        await page.GetByLabel("Filter").FillAsync("value.temp > 20 and key = 7");
        await page.GetByLabel("Filter").PressAsync("Enter");
        await Expect(page.Locator(".message")).ToHaveCountAsync(1);
        await Expect(page.GetByText("""{"city":"Rome","temp":30}""")).ToBeVisibleAsync();
        Assert.Empty(browserErrors);
    }

    [Fact]
    public async Task Search_results_are_exported_to_a_file()
    {
        await CreateTopic("saved", null, async producer =>
        {
            await producer.Send(
                new ProducerRecord("saved")
                {
                    Key = "a"u8.ToArray(),
                    Value = Encoding.UTF8.GetBytes("say \"hi\",\nthen go"),
                }
            );
            await producer.Send(new ProducerRecord("saved") { Value = new byte[] { 0xff, 0x00 }, Partition = 0 });
        });
        var (page, _) = await console.Visit("/topic/saved/records?from=earliest");
        Assert.Matches(
            "^partition,offset,timestamp,key,value,timestamp_iso,headers\r\n0,0,[0-9]+,\"a\",\"say \"\"hi\"\",\nthen go\",[-0-9T:.]+Z,\r\n0,1,[0-9]+,,0xff00,",
            await Save("csv")
        );
        var lines = await Save("json");
        Assert.Contains("\"key\":\"a\",\"value\":\"say \\\"hi\\\",\\nthen go\",", lines, StringComparison.Ordinal);
        Assert.EndsWith(
            "\"key\":null,\"value\":{\"hex\":\"ff00\"},\"partitionCount\":1}\n",
            lines,
            StringComparison.Ordinal
        );

        async Task<string> Save(string format)
        {
            await page.GetByRole(AriaRole.Button, new() { Name = "Export" }).ClickAsync();
            await page.GetByLabel("Format", new() { Exact = true }).SelectOptionAsync(format);
            var file = await page.RunAndWaitForDownloadAsync(() =>
                page.GetByRole(AriaRole.Button, new() { Name = "Download" }).ClickAsync()
            );
            using var text = new StreamReader(await file.CreateReadStreamAsync());
            return await text.ReadToEndAsync();
        }
    }

    [Fact]
    public async Task Null_keys_and_tombstones_are_produced_and_displayed()
    {
        await CreateTopic("bare", null, _ => Task.CompletedTask);
        var (page, _) = await console.Visit("/topic/bare/records");
        await page.GetByRole(AriaRole.Button, new() { Name = "Produce", Exact = true }).ClickAsync();
        await page.GetByLabel("Value", new() { Exact = true }).FillAsync("alone\u0007");
        await page.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Button, new() { Name = "Produce" }).ClickAsync();
        await Expect(page.Locator(".message .key")).ToHaveTextAsync("null");
        await Expect(page.Locator(".message")).ToContainTextAsync("alone\\u0007");
        await page.GetByRole(AriaRole.Button, new() { Name = "Produce", Exact = true }).ClickAsync();
        await page.GetByLabel("Mode").SelectOptionAsync("tombstone");
        await page.GetByLabel("Key", new() { Exact = true }).FillAsync("gone");
        await page.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Button, new() { Name = "Produce" }).ClickAsync();
        await Expect(page.Locator(".message").First).ToContainTextAsync("tombstone");
    }

    [Fact]
    public async Task The_produce_dialog_previews_the_partition_of_a_key()
    {
        await CreateTopic("keyed", null, _ => Task.CompletedTask, partitions: 7);
        var (page, _) = await console.Visit("/topic/keyed/records");
        await page.GetByRole(AriaRole.Button, new() { Name = "Produce", Exact = true }).ClickAsync();
        await page.GetByLabel("Key", new() { Exact = true }).FillAsync("london");
        var partitionHint = page.GetByText("Maps to partition");
        await Expect(partitionHint).ToBeVisibleAsync();
        var partition = (await partitionHint.TextContentAsync())!.Split(' ')[^1];
        await page.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Button, new() { Name = "Produce" }).ClickAsync();
        await Expect(page.Locator(".toast")).ToContainTextAsync($"partition {partition},");
    }

    [Fact]
    public async Task A_truncated_value_can_be_loaded_in_full_with_exact_numbers()
    {
        var text = $$"""{"id":12345678901234567890,"text":"{{new string('x', 300_000)}}","last":[1,{}]}""";
        await CreateTopic("long", null, producer =>
            producer.Send(new ProducerRecord("long") { Value = Encoding.UTF8.GetBytes(text) })
        );
        var (page, browserErrors) = await console.Visit("/topic/long/records");
        await page.Locator(".message").ClickAsync();
        await Expect(page.GetByText("the first 4.0 KiB")).ToBeVisibleAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = "Load all" }).ClickAsync();
        await Expect(page.GetByText("the first")).ToHaveCountAsync(0);
        await Expect(page.Locator(".json-number").First).ToHaveTextAsync("12345678901234567890");
        await page.GetByRole(AriaRole.Button, new() { Name = "Collapse \"last\"" }).ClickAsync();
        await Expect(page.Locator(".message-content")).ToContainTextAsync("\"last\": [ 2 items ]");
        await page.Context.GrantPermissionsAsync(["clipboard-read", "clipboard-write"]);
        await page.GetByRole(AriaRole.Button, new() { Name = "Copy value" }).ClickAsync();
        await Expect(page.Locator(".toast")).ToHaveTextAsync("Copied the value.");
        Assert.Equal(text, await page.EvaluateAsync<string>("navigator.clipboard.readText()"));
        await page.GetByRole(AriaRole.Button, new() { Name = "Hex" }).ClickAsync();
        await Expect(page.Locator(".message-content")).ToContainTextAsync("000000  7b 22 69 64 22 3a 31 32");
        Assert.Empty(browserErrors);
    }

    [Fact]
    public async Task The_limit_selects_the_newest_or_oldest_matching_records()
    {
        // Use recent timestamps, so that retention does not delete the records during the test.
        var since = TimeProvider.System.GetUtcNow().AddMinutes(-1).ToUnixTimeMilliseconds();
        await CreateTopic(
            "counted",
            null,
            async producer =>
            {
                await Send(0);
                await Task.WhenAll(Enumerable.Range(1, 2_999).Select(Send));

                Task Send(int at) =>
                    producer.Send(
                        new ProducerRecord("counted")
                        {
                            Partition = at % 3,
                            TimestampMs = since + at,
                            Value = Encoding.UTF8.GetBytes($$"""{"n":{{at}},"tens":{{at / 10}}}"""),
                        }
                    );
            },
            partitions: 3
        );
        var (page, browserErrors) = await console.Visit("/topic/counted/records?limit=20");
        await ExpectRows("""{"n":2999,""", """{"n":2980,""");
        await ApplyFilter("value.tens > 5");
        await ExpectRows("""{"n":2999,""", """{"n":2980,""");
        await ApplyFilter("value.tens < 5");
        await ExpectRows("""{"n":49,""", """{"n":30,""");
        await page.GetByLabel("Start from").SelectOptionAsync("Oldest first");
        await ApplyFilter("value.tens > 5");
        await ExpectRows("""{"n":60,""", """{"n":79,""");
        Assert.Empty(browserErrors);

        async Task ApplyFilter(string filter)
        {
            await page.GetByLabel("Filter").FillAsync(filter);
            await page.GetByLabel("Filter").PressAsync("Enter");
        }

        async Task ExpectRows(string first, string last)
        {
            var rows = page.Locator(".message");
            await Expect(rows.First).ToContainTextAsync(first);
            await Expect(rows).ToHaveCountAsync(20);
            await Expect(rows.Last).ToContainTextAsync(last);
        }
    }

    [Fact]
    public async Task A_record_with_headers_is_produced_and_copied()
    {
        await CreateTopic("headed", null, _ => Task.CompletedTask);
        var (page, browserErrors) = await console.Visit("/topic/headed/records");
        await page.GetByRole(AriaRole.Button, new() { Name = "Produce", Exact = true }).ClickAsync();
        await page.GetByLabel("Value", new() { Exact = true }).FillAsync("first");
        await page.GetByLabel("Headers").FillAsync("trace=1\ntrace=2=3\nflag");
        await page.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Button, new() { Name = "Produce" }).ClickAsync();
        await page.Locator(".message").ClickAsync();
        await Expect(page.Locator(".message-headers")).ToHaveTextAsync("trace1trace2=3flagnull");
        await page.GetByRole(AriaRole.Button, new() { Name = "Produce a copy" }).ClickAsync();
        await page.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Button, new() { Name = "Produce" }).ClickAsync();
        await Expect(page.Locator(".message")).ToHaveCountAsync(2);
        await page.Locator(".message").First.ClickAsync();
        await Expect(page.Locator(".message-headers")).ToHaveTextAsync("trace1trace2=3flagnull");
        Assert.Empty(browserErrors);
    }

    [Fact]
    public async Task A_live_tail_catches_up_after_its_tab_was_hidden()
    {
        await CreateTopic("followed", null, _ => Task.CompletedTask);
        await using var producer = new Producer(console.Node.Options(), new ProducerOptions(), console.Node.Platform);
        var (page, _) = await console.Visit("/topic/followed/records?from=end");
        await Expect(page.GetByText("waiting for new messages")).ToBeVisibleAsync();
        await Write("seen");
        await Expect(page.GetByText("seen")).ToBeVisibleAsync();
        var isAborted = false;
        page.RequestFailed += (_, request) =>
            isAborted |= request.Url.Contains("records/search", StringComparison.Ordinal);
        await SetTabVisibility(isHidden: true);
        await TestWait.Until(() => isAborted);
        await Write("missed");
        await Expect(page.GetByText("missed")).ToHaveCountAsync(0);
        await SetTabVisibility(isHidden: false);
        await Expect(page.GetByText("missed")).ToBeVisibleAsync();
        await Write("new");
        await Expect(page.Locator(".message")).ToHaveCountAsync(3);

        Task Write(string value) =>
            producer.Send(new ProducerRecord("followed") { Value = Encoding.UTF8.GetBytes(value) });

        Task SetTabVisibility(bool isHidden) =>
            page.EvaluateAsync(
                "isHidden => { Object.defineProperty(document, 'hidden', { value: isHidden, configurable: true }); document.dispatchEvent(new Event('visibilitychange')); }",
                isHidden
            );
    }

    [Theory]
    [InlineData("latest", 1)]
    [InlineData("latest", 0)]
    [InlineData("latest", 37)]
    [InlineData("earliest", 1)]
    [InlineData("earliest", 37)]
    public async Task Paging_shows_each_message_once_whatever_the_order_of_timestamps(string from, int step)
    {
        var topic = $"paged-{from}-{step}";
        var since = TimeProvider.System.GetUtcNow().AddMinutes(-1).ToUnixTimeMilliseconds();
        await CreateTopic(
            topic,
            null,
            producer =>
                Task.WhenAll(
                    Enumerable
                        .Range(0, 100)
                        .Select(at =>
                            producer.Send(
                                new ProducerRecord(topic)
                                {
                                    Partition = at % 4 % 3,
                                    TimestampMs = since + (at * step % 100),
                                    Value = Encoding.UTF8.GetBytes($"{at}"),
                                }
                            )
                        )
                ),
            partitions: 3
        );
        var (page, browserErrors) = await console.Visit($"/topic/{topic}/records?limit=20&from={from}");
        var (values, next) = (
            page.Locator(".message .value"),
            page.GetByRole(AriaRole.Button, new() { Name = "Next" })
        );
        var seen = new List<string>();
        for (var number = 1; number <= 5; number++)
        {
            if (number > 1)
                await next.ClickAsync();
            if (number > 1)
                await Expect(values.GetByText(seen[^1], new() { Exact = true })).ToHaveCountAsync(0);
            await Expect(values).ToHaveCountAsync(20);
            await Expect(page.GetByRole(AriaRole.Button, new() { Name = "Stop" })).ToHaveCountAsync(0);
            seen.AddRange(await values.AllTextContentsAsync());
        }

        await Expect(next).ToBeDisabledAsync();
        Assert.Equal(Enumerable.Range(0, 100), seen.Select(int.Parse).Order());
        await page.GetByRole(AriaRole.Button, new() { Name = "Previous" }).ClickAsync();
        await Expect(values).ToHaveTextAsync(seen[60..80]);
        Assert.Empty(browserErrors);
    }

    [Fact]
    public async Task The_table_is_filtered_and_an_invalid_filter_is_marked()
    {
        string[] cities = ["Paris", "Lyon", "Rome"];
        await CreateTopic("weather", null, producer => Task.WhenAll(
                cities.Select(city =>
                    producer.Send(
                        new ProducerRecord("weather")
                        {
                            Key = Encoding.UTF8.GetBytes(city.ToLowerInvariant()),
                            Value = Encoding.UTF8.GetBytes($$"""{"city":"{{city}}","celsius":20}"""),
                            Headers = [new RecordHeader("source", city == "Rome" ? "x"u8.ToArray() : "y"u8.ToArray())],
                        }
                    )
                )
            ));
        var (page, _) = await console.Visit("/topic/weather/records?from=earliest");
        await Expect(page.GetByRole(AriaRole.Columnheader))
            .ToHaveTextAsync(["Offset", "Partition", "Timestamp", "Key", "Value", "Headers"]);
        Assert.Matches(
            @"^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{3} (UTC|[+-]\d\d:\d\d)$",
            await page.Locator(".message .timestamp").First.TextContentAsync()
        );
        await ApplyFilter("key = paris or key = lyon", "paris", "lyon");
        await ApplyFilter("value.city = 'Paris'", "paris");
        await ApplyFilter("headers.source = x", "rome");
        await ApplyFilter("value.celsius >");
        await Expect(page.GetByRole(AriaRole.Alert))
            .ToContainTextAsync("Invalid filter at position 16: expected a value after '>'.");
        await page.GetByRole(AriaRole.Button, new() { Name = "Help" }).ClickAsync();
        await Expect(page.GetByText("headers.source = web")).ToBeVisibleAsync();

        await ApplyFilter("", "paris", "lyon", "rome");
        await page.Locator(".message").First.ClickAsync();
        AccessibilityChecker.SkipWithoutAxe();
        await AccessibilityChecker.AssertNoViolations(page);
        await page.SetViewportSizeAsync(360, 800);
        Assert.True(
            await page.EvaluateAsync<bool>("document.documentElement.scrollWidth <= innerWidth"),
            "The page is wider than the screen."
        );

        async Task ApplyFilter(string filter, params string[] keys)
        {
            await page.GetByLabel("Filter").FillAsync(filter);
            await page.GetByLabel("Filter").PressAsync("Enter");
            await Expect(page.Locator(".message .key")).ToHaveTextAsync(keys);
        }
    }

    [Theory]
    [InlineData("fffffff9", "Integer", "-7")]
    [InlineData("4035800000000000", "Double", "21.5")]
    [InlineData("123e4567e89b12d3a456426614174000", "UUID", "123e4567-e89b-12d3-a456-426614174000")]
    [InlineData("70617269730000019c13ec9e00", "Time window", "12:00:00.000Z")]
    [InlineData("00200000000000010000019c13ec9e00", "Time window", "9007199254740993")]
    [InlineData("70617269730000019c13edff840000019c13ec9e00", "Session window", "12:01:30.500Z")]
    [InlineData("70617269730000019c13ec9e0000000003", "Window store changelog", "sequence")]
    public async Task A_format_is_offered_when_the_bytes_fit_and_stays_in_the_address(
        string hex,
        string format,
        string shown
    )
    {
        var record = new ProducerRecord(hex) { Key = Convert.FromHexString(hex), Value = "8 letter"u8.ToArray() };
        await CreateTopic(hex, null, producer => producer.Send(record));
        var (page, browserErrors) = await console.Visit($"/topic/{hex}");
        await page.GetByRole(AriaRole.Button, new() { Name = $"Show keys as {format}" }).ClickAsync();
        await page.ReloadAsync();
        await Expect(page.Locator(".message .key")).ToContainTextAsync(shown);
        await Expect(page.Locator(".format-offers")).ToHaveCountAsync(0);
        Assert.Empty(browserErrors);
    }

    [Fact]
    public async Task The_produce_form_fits_a_laptop_and_keeps_its_key_and_headers_for_several_lines()
    {
        await CreateTopic("again", null, _ => Task.CompletedTask);
        var (page, browserErrors) = await console.Visit("/topic/again?valueFormat=long");
        await page.SetViewportSizeAsync(1366, 768);
        var produce = page.GetByRole(AriaRole.Button, new() { Name = "Produce", Exact = true });
        await produce.ClickAsync();
        await page.GetByLabel("Key", new() { Exact = true }).FillAsync("paris");
        await page.GetByLabel("Headers").FillAsync("trace=1");
        await page.GetByLabel("Value", new() { Exact = true }).FillAsync("1");
        await Expect(produce.Last).ToBeInViewportAsync(new() { Ratio = 1 });
        await produce.Last.ClickAsync();
        await Expect(page.Locator(".message .value")).ToHaveTextAsync("1");
        Assert.InRange((await page.Locator(".message").BoundingBoxAsync())!.Y, 0, 320);

        await produce.ClickAsync();
        await page.GetByLabel("Mode").SelectOptionAsync("lines");
        await page.GetByLabel("Key separator").FillAsync(":");
        await page.GetByRole(AriaRole.Textbox, new() { Name = "Messages" }).FillAsync("2\nlyon:3");
        await produce.Last.ClickAsync();
        await Expect(page.Locator(".message .key")).ToHaveTextAsync(["lyon", "paris", "paris"]);
        await Expect(page.Locator(".message .header-count")).ToHaveTextAsync(["1", "1", "1"]);
        Assert.Empty(browserErrors);
    }

    private async Task CreateTopic(
        string topic,
        string? transactionalId,
        Func<Producer, Task> write,
        int partitions = 1
    )
    {
        Assert.SkipUnless(ConsoleInBrowser.HasBrowser, ConsoleInBrowser.WithoutBrowser);
        using var admin = new AdminClient(console.Node.Options(), console.Node.Platform);
        (await admin.CreateTopics([new NewTopic(topic) { Partitions = partitions }]))[0].ThrowIfFailed();
        await using var producer = new Producer(
            console.Node.Options(),
            new ProducerOptions { TransactionalId = transactionalId },
            console.Node.Platform
        );
        if (transactionalId is not null)
            await producer.InitTransactions();
        await write(producer);
    }
}
