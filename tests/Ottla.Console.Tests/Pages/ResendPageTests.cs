using System.Text;
using Microsoft.Playwright;
using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Client.Producing;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using static Microsoft.Playwright.Assertions;

namespace Ottla.Console.Tests.Pages;

[Long]
public sealed class ResendPageTests(ConsoleInBrowser console) : IClassFixture<ConsoleInBrowser>
{
    [Fact]
    public async Task Selected_records_keep_their_bytes_except_for_an_edit()
    {
        var binary = Enumerable.Range(0, 20_000).Select(at => (byte)at).ToArray();
        await Create("copies");
        await Create(
            "originals",
            new("")
            {
                Key = Array.Empty<byte>(),
                Value = binary,
                Headers = [new("h", [0xff]), new("h", null), new("h", [])],
            },
            new("")
            {
                Key = "a\r\nb"u8.ToArray(),
                Value = "typo"u8.ToArray(),
                Headers = [new("h", [0xfe])],
            },
            new("") { Key = new byte[] { 0x80 } }
        );
        var (page, browserErrors) = await console.Visit("/topic/originals/records");
        await OpenDialog(page, 2, 0);
        await page.GetByLabel("To topic").FillAsync("copies");
        await page.GetByLabel("To topic").PressAsync("Enter");
        await Expect(page.GetByText("Resent 2 messages from originals to copies.")).ToBeVisibleAsync();
        Assert.Equal([$" {Convert.ToHexString(binary)} h=FF,h=null,h=", "80 null "], await Read("copies", 2));

        await OpenDialog(page, 1);
        await page.GetByRole(AriaRole.Dialog).GetByLabel("Value", new() { Exact = true }).FillAsync("ok");
        await page.GetByLabel("To topic").PressAsync("Enter");
        await Expect(page.Locator(".message")).ToHaveCountAsync(4);
        Assert.Equal("610D0A62 6F6B h=FE", (await Read("originals", 4))[3]);
        Assert.Empty(browserErrors);
        Assert.Contains("Nothing was sent", await ResendWithOtherTimestamp(page, "originals"));
    }

    [Fact]
    public async Task A_record_that_fits_only_compressed_goes_to_the_partition_of_its_key()
    {
        var key = "a"u8.ToArray();
        using var admin = new AdminClient(console.Node.Options(), console.Node.Platform);
        await admin.CreateTopics([new NewTopic("narrow") { Partitions = 1 }, new NewTopic("wide") { Partitions = 7 }]);
        var compressing = new ProducerOptions { Compression = CompressionType.Gzip, MaxRequestSizeBytes = 4 << 20 };
        await using var producer = new Producer(console.Node.Options(), compressing, console.Node.Platform);
        await producer.Send(new ProducerRecord("narrow") { Key = key, Value = new byte[2 << 20] });
        var expected = (await producer.Send(new ProducerRecord("wide") { Key = key })).Partition;
        Assert.NotEqual(0, expected);

        var (page, _) = await console.Visit("/topic/narrow/records");
        await OpenDialog(page, 0);
        await page.GetByLabel("To topic").FillAsync("wide");
        await page.GetByLabel("To topic").PressAsync("Enter");
        await Expect(page.GetByText("Resent 1 message from narrow to wide.")).ToBeVisibleAsync();
        Assert.Equal(2, (await producer.Send(new ProducerRecord("wide") { Key = key })).Offset.Value);
    }

    [Fact]
    public async Task A_dead_letter_topic_is_redriven_once_and_never_by_a_read_only_console()
    {
        await Create("jobs");
        await Create(
            "jobs.failed",
            new ProducerRecord("")
            {
                Value = "ok"u8.ToArray(),
                Headers =
                [
                    Header("group", "workers"),
                    Header("topic", "jobs"),
                    Header("partition", "0"),
                    Header("offset", "0"),
                ],
            }
        );
        using var admin = new AdminClient(console.Node.Options(), console.Node.Platform);
        await admin.Groups.AlterOffsets(
            "workers",
            new Dictionary<TopicPartition, Offset> { [new("jobs", 0)] = Offset.Zero }
        );

        await using var readOnly = console.Serve(options => options with { IsReadOnly = true });
        var (page, _) = await console.Visit("/topic/jobs.failed/records", of: readOnly);
        await Expect(page.Locator(".message")).ToHaveCountAsync(1);
        await Expect(page.GetByRole(AriaRole.Button, new() { NameRegex = new("Select|Redrive") })).ToHaveCountAsync(0);
        Assert.Contains("read-only", await ResendWithOtherTimestamp(page, "jobs.failed"));

        (page, _) = await console.Visit("/topic/jobs.failed/records");
        foreach (var result in new[] { "Sent 1 dead letter of group workers", "Sent 0 dead letters" })
        {
            await page.GetByRole(AriaRole.Button, new() { Name = "Redrive" }).ClickAsync();
            await page.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Button, new() { Name = "Redrive" }).ClickAsync();
            await Expect(page.GetByText(result)).ToBeVisibleAsync();
        }

        Assert.Equal(["null 6F6B "], await Read("jobs", 1));

        static RecordHeader Header(string name, string value) =>
            new($"dead-letter.{name}", Encoding.UTF8.GetBytes(value));
    }

    internal static async Task OpenDialog(IPage page, params int[] offsets)
    {
        await page.GetByRole(AriaRole.Button, new() { Name = "Select", Exact = true }).ClickAsync();
        foreach (var offset in offsets)
            await page.GetByLabel($"Select message 0/{offset}").CheckAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = $"Resend {offsets.Length}" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Dialog)).ToBeVisibleAsync();
    }

    private static async Task<string> ResendWithOtherTimestamp(IPage page, string topic)
    {
        var request = new
        {
            topic,
            target = topic,
            keepsPartitions = true,
            records = new[]
            {
                new
                {
                    partition = 0,
                    offset = 0,
                    time = 1,
                },
            },
        };
        return await (
            await page.APIRequest.PostAsync("/api/records/resend", new() { DataObject = request })
        ).TextAsync();
    }

    private async Task Create(string topic, params ProducerRecord[] records)
    {
        using var admin = new AdminClient(console.Node.Options(), console.Node.Platform);
        (await admin.CreateTopics([new NewTopic(topic) { Partitions = 1 }]))[0].ThrowIfFailed();
        await using var producer = new Producer(console.Node.Options(), new(), console.Node.Platform);
        foreach (var record in records)
            await producer.Send(record with { Topic = topic });
    }

    private async Task<List<string>> Read(string topic, int count)
    {
        await using var consumer = new Consumer(
            console.Node.Options(),
            new() { AutoCommit = false },
            console.Node.Platform
        );
        consumer.Assign(new Dictionary<TopicPartition, StartAt?> { [new(topic, 0)] = StartAt.At(Offset.Zero) });
        using var timeout = new CancellationTokenSource(TestWait.Timeout);
        List<ConsumedRecord> records = [];
        while (records.Count < count)
            records.AddRange(await consumer.Poll(500, timeout.Token));
        return records.ConvertAll(record =>
            $"{Hex(record.Key?.ToArray())} {Hex(record.Value?.ToArray())} "
            + string.Join(',', record.Headers.Select(header => $"{header.Key}={Hex(header.Value)}"))
        );

        static string Hex(byte[]? bytes) => bytes is null ? "null" : Convert.ToHexString(bytes);
    }
}
