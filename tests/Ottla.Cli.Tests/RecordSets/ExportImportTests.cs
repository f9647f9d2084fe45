using System.Text;
using Ottla.Client.Producing;
using Ottla.Protocol.Batches;
using Ottla.TestSupport.Tools;
using static Ottla.Cli.Tests.RecordSets.RecordsCluster;

namespace Ottla.Cli.Tests.RecordSets;

public sealed class ExportImportTests
{
    [Fact]
    public async Task An_export_and_its_import_keep_every_byte_null_timestamp_and_partition()
    {
        await using var cluster = await Start();
        await cluster.Create("from", partitions: 3);
        await cluster.Create("to", partitions: 3);
        var random = new Random(136);
        await cluster.Produce(
            Enumerable
                .Range(0, 600)
                .Select(_ => new ProducerRecord("from")
                {
                    Partition = random.Next(3),
                    Key = RandomField(),
                    Value = RandomField(),
                    Headers =
                    [
                        .. Enumerable
                            .Range(0, random.Next(3))
                            .Select(_ => new RecordHeader($"é\n{random.Next(2)}", RandomField())),
                    ],
                    TimestampMs = random.Next(4) == 0 ? -1 : random.NextInt64(1_700_000_000_000),
                })
        );
        var expected = await cluster.Dump("from");
        await cluster.Abort(Record("from", 0, "aborted", "x"));

        Assert.Equal(
            "Exported 600 records of from.\n",
            (await cluster.Succeed("export", "--topic from --file /out.jsonl")).Out
        );
        var preview = await cluster.Succeed("import", "--file /out.jsonl --to-topic to --ignore-schema-ids");
        Assert.StartsWith("Would import 600 records of from to to, into the same partitions.", preview.Out);
        Assert.Empty(await cluster.Read("to"));
        await cluster.Succeed("import", "--file /out.jsonl --to-topic to --ignore-schema-ids --execute");
        Assert.Equal(expected, await cluster.Dump("to"));

        await cluster.Fail("export", "--topic to --file /out.jsonl", "exists already");
        Assert.Equal(
            601,
            (await cluster.Succeed("export", "--topic from --isolation-level read_uncommitted")).Lines.Count
        );

        byte[]? RandomField() =>
            random.Next(50) switch
            {
                0 => Encoding.UTF8.GetBytes("a" + string.Concat(Enumerable.Repeat("😀", 20_000))),
                < 10 => null,
                < 20 => [],
                < 30 => "\uFEFF\"\\\r\n\0\u2028😀{\"hex\":\"00\"}"u8.ToArray(),
                _ => random.GetItems<byte>([0, 1, 65, 0x80, 0xC3, 0xFF], random.Next(30)),
            };
    }

    [Fact]
    public async Task An_invalid_line_is_named_and_nothing_is_imported()
    {
        await using var cluster = await Start();
        await cluster.Create("t");
        (string Line, string Error)[] cases =
        [
            ("""{"value":"cut""", "invalid JSON"),
            ("""{"value":"a","value":"b"}""", "invalid JSON"),
            ("""{"key":"k"}""", "expected an object with the member"),
            ("""{"Key":"k","value":"v"}""", "unknown member \"Key\""),
            ("""{"value":{"id":1}}""", "must be a string, null or"),
            ("""{"value":{"hex":"0g"}}""", "hexadecimal"),
            ("""{"value":"\ud800"}""", "not valid UTF-8"),
            ("""{"value":"v","timestamp":1.5}""", "must be an integer"),
            ("""{"value":"v","partition":2,"partitionCount":1}""", "must be between"),
            ("""{"value":"v","headers":{"a":"b"}}""", "must be an array"),
            ("""{"value":"v","transaction":"aborted"}""", "aborted"),
        ];
        foreach (var (line, error) in cases)
        {
            cluster.Runner.WithFile("/in.jsonl", $"{{\"value\":\"good\"}}\n{line}\n");
            var run = await cluster.Fail("import", "--file /in.jsonl --to-topic t --execute", error);
            Assert.Contains("line 2", run.Error);
        }

        await cluster.Fail("import", "--file /in.jsonl --execute", "--to-topic");
        await cluster.Fail("import", "--file /in.jsonl --to-topic missing --execute", "Topic missing does not exist.");
        cluster.Runner.WithFile("/in.jsonl", """{"topic":"other","value":"v","partition":0.0}""");
        await cluster.Fail("import", "--file /in.jsonl --topic t --execute", "--to-topic names the destination");
        await cluster.Fail("import", "--file /missing --to-topic t", "Cannot read /missing");
        Assert.Empty(await cluster.Read("t"));
    }

    [Fact]
    public async Task A_file_saved_on_Windows_is_read_like_a_clean_one()
    {
        await using var cluster = await Start();
        await cluster.Create("t");
        const string Text = "\uFEFF{\"value\":\"é\"}\r\n \r\n\uFEFF{ \"value\": \"b\" }";
        foreach (var encoding in (Encoding[])[Encoding.UTF8, Encoding.Unicode])
            await cluster.Succeed(
                "import",
                "--file /in --to-topic t --execute",
                new ToolRunner().WithFile("/in", encoding.GetBytes(Text))
            );
        Assert.Equal(
            ["é", "b", "é", "b"],
            (await cluster.Read("t")).Select(record => RecordsCluster.Text(record.Value))
        );
    }

    [Fact]
    public async Task A_stopped_import_continues_at_the_line_that_it_names()
    {
        await using var cluster = await Start();
        await cluster.Create("t", partitions: 1, "max.message.bytes=1000");
        var lines = $"{{\"value\":\"1\"}}\n\n{{\"value\":\"{new string('x', 2_000)}\"}}\n";
        var runner = new ToolRunner { Input = Encoding.UTF8.GetBytes(lines) };
        var stopped = await cluster.Fail("import", "--file - --to-topic t --execute", "confirmed 1 record.", runner);
        Assert.Equal("--from-line 3", Continuation(stopped));

        await cluster.Create("larger");
        await cluster.Succeed("import", "--file - --to-topic larger --execute --from-line 3", runner);
        Assert.Equal(2_000, Assert.Single(await cluster.Read("larger")).Value?.Length);
    }

    [Fact]
    public async Task A_decoded_export_says_so_and_is_not_imported()
    {
        await using var cluster = await Start();
        await cluster.ProduceAvro("people", "\"a\"|{\"id\":1,\"email\":null}");
        Assert.Contains("for reading", (await cluster.Succeed("export", "--topic people --decode --file /out")).Out);
        Assert.EndsWith("""{\"id\":1,\"email\":null}","decoded":true}""" + "\n", cluster.ReadFile("/out"));
        await cluster.Fail("import", "--file /out --execute", "only for reading");
    }

    [Fact]
    public async Task An_export_fails_while_an_open_transaction_holds_back_records()
    {
        await using var cluster = await Start();
        await cluster.Create("t");
        await using var open = await cluster.BeginTransaction("open", Record("t", 0, "a", "1"));
        await cluster.Produce(Record("t", 0, "b", "2"));
        cluster.Runner.WithFile("/quick", "default.api.timeout.ms=1000\nrequest.timeout.ms=1000");
        var run = await cluster.Fail("export", "--topic t --file /out --command-config /quick", "/out was not created");
        Assert.Contains("t-0 at offset 0", run.Error);
        Assert.Equal(["quick"], cluster.Runner.Files.List("/").Select(entry => entry.Name));

        await open.CommitTransaction();
        Assert.Equal(2, (await cluster.Succeed("export", "--topic t")).Lines.Count);
    }
}
