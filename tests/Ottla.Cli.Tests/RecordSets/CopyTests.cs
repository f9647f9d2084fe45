using System.Text.Json;
using Ottla.RecordSets.Masking;
using Ottla.TestSupport.Tools;
using static Ottla.Cli.Tests.RecordSets.RecordsCluster;

namespace Ottla.Cli.Tests.RecordSets;

public sealed class CopyTests
{
    [Fact]
    public async Task A_copy_keeps_equal_partitions_and_otherwise_the_order_of_each_key()
    {
        await using var cluster = await Start();
        await cluster.Create("from", partitions: 3);
        await cluster.Create("equal", partitions: 3);
        await cluster.Create("more", partitions: 5, "retention.ms=3600000");
        await cluster.Produce(
            Enumerable
                .Range(0, 2_100)
                .Select(i => Record("from", i % 21 % 3, $"k{i % 21}", $"{i}") with { TimestampMs = i })
        );
        var expected = await cluster.Dump("from");
        await cluster.Abort(Record("from", 0, "aborted", "x"));

        await cluster.Fail("copy", "--topic from --to-topic more --execute", "older than the retention.ms of more");
        await cluster.Fail(
            "copy",
            "--topic from --to-topic equal --mask-if-present headers.emial --mask-secret /secret --execute",
            "No selected record has headers.emial"
        );
        var preview = await cluster.Succeed("copy", "--topic from --to-topic more --accept-expired");
        Assert.StartsWith("Would copy 2,100 records of from to more, into partitions by key", preview.Out);
        Assert.Empty(await cluster.Read("more"));

        await cluster.Succeed("copy", "--topic from --to-topic equal --compression gzip --execute");
        Assert.Equal(expected, await cluster.Dump("equal"));
        await cluster.AlterConfig("more", "retention.ms", "-1");
        await cluster.Succeed("copy", "--topic from --to-topic more --execute");
        var byKey = (await cluster.Read("more")).GroupBy(record => Text(record.Key)).ToList();
        Assert.Equal(21, byKey.Count);
        Assert.All(byKey, records => Assert.Single(records.DistinctBy(record => record.Partition)));
        Assert.All(byKey, records =>
            Assert.Equal(Enumerable.Range(0, 100), records.Select(record => (int)record.TimestampMs / 21))
        );

        // The end is fixed at the start, so a replay into the same topic ends.
        Assert.StartsWith(
            "Copied 2,100",
            (await cluster.Succeed("copy", "--topic equal --to-topic equal --execute")).Out
        );
        await cluster.Fail("copy", "--topic from --execute", "Name the destination");
        await cluster.Fail("copy", $"--topic from --to-bootstrap-server {cluster.Servers} --execute", "Both addresses");
    }

    [Fact]
    public async Task Masked_fields_still_join_across_runs_and_formats()
    {
        await using var cluster = await Start();
        await cluster.ProduceAvro("people", "\"4711\"|{\"id\":4711,\"email\":\"a@example.com\"}");
        await cluster.Produce(
            Record("orders", 0, "4711", """{"buyer": {"id": 4711}, "sum": 1.50}""") with
            {
                Headers = [new("by", "a@example.com"u8.ToArray())],
            }
        );
        await cluster.Create("people2");
        await cluster.Create("orders2");
        await cluster.Succeed(
            "copy",
            "--topic people --to-topic people2 --mask key,value.id --mask value.email --mask-secret /s"
        );
        Assert.False(cluster.Runner.Files.FileExists("/s"));
        await cluster.Succeed(
            "copy",
            "--topic people --to-topic people2 --mask key,value.id --mask value.email --mask-secret /s --execute"
        );
        await cluster.Succeed(
            "copy",
            "--topic orders --to-topic orders2 --mask key,value.buyer.id,headers.by --mask-secret /s --execute"
        );

        var person = JsonElement.Parse((await cluster.Succeed("export", "--topic people2 --decode")).Out);
        var fields = JsonElement.Parse(person.GetProperty("value").GetString()!);
        var id = fields.GetProperty("id").GetInt32();
        var order = Assert.Single(await cluster.Read("orders2"));
        Assert.NotEqual(4711, id);
        Assert.Equal($"\"{id}\"", person.GetProperty("key").GetString());
        Assert.Equal(($"{id}", $$"""{"buyer": {"id": {{id}}}, "sum": 1.50}"""), (Text(order.Key), Text(order.Value)));
        Assert.Matches("^[0-9a-f]{32}$", Text(order.Headers[0].Value));
        Assert.Equal(fields.GetProperty("email").GetString(), Text(order.Headers[0].Value));
    }

    [Theory]
    [InlineData(
        "proto",
        """syntax = "proto3"; message A { int32 n = 1; } message B { int64 id = 1; double sum = 2; string note = 3; }""",
        " --value-message B"
    )]
    [InlineData("json", """{"type":"object"}""", "")]
    [InlineData(
        "avsc",
        """{"type":"record","name":"B","fields":[{"name":"id","type":["string","int"]},{"name":"note","type":"string"},"""
            + """{"name":"sum","type":{"type":"bytes","logicalType":"decimal","precision":6,"scale":2}}]}""",
        ""
    )]
    public async Task A_masked_record_is_readable_with_its_schema(string extension, string schema, string more)
    {
        await using var cluster = await Start();
        await cluster.Create("to");
        var producer = new ToolRunner { Input = """{"id":4711,"sum":1234.56,"note":"kept"}"""u8.ToArray() }.WithFile(
            $"/v.{extension}",
            schema
        );
        var arguments =
            $"--bootstrap-server {cluster.Servers} --topic from --schema-registry {cluster.Kafka.SchemaRegistryUrl}";
        Assert.Equal(
            "",
            (
                await producer.Run("console-producer", $"{arguments} --value-schema /v.{extension}{more}".Split(' '))
            ).Error
        );
        cluster.Runner.WithFile("/s", "\uFEFFa secret of some length\r\n");
        await cluster.Succeed(
            "copy",
            "--topic from --to-topic to --mask value.id,value.sum --mask-secret /s --execute"
        );

        var found = await cluster.Succeed("find", "--topic to --filter 'value.note = kept and value.sum < 100'");
        Assert.Contains(new Pseudonyms("a secret of some length"u8.ToArray()).OfNumber("4711"), found.Out);
    }

    [Fact]
    public async Task A_record_that_cannot_be_masked_stops_the_copy_which_then_continues_there()
    {
        await using var cluster = await Start();
        await cluster.Create("from", partitions: 2);
        await cluster.Create("to", partitions: 2);
        await cluster.Produce(
            Enumerable
                .Range(0, 2_000)
                .Select(i => Record("from", i % 2, $"{i}", i == 1_501 ? "{}" : """{"email":"secret"}"""))
        );
        const string Copy = "--topic from --to-topic to --from 2h --mask-secret /s --execute";
        var stopped = await cluster.Fail(
            "copy",
            $"{Copy} --mask value.email",
            "Cannot mask the value at offset 750 of from-1: it has no value.email"
        );
        Assert.Contains($"confirmed {(await cluster.Read("to")).Count:N0} records.", stopped.Error);
        Assert.Contains("from:1:750-1000", stopped.Error);

        await cluster.Produce(Record("from", 1, "after the start", "{}"));
        await cluster.Succeed("copy", $"{Copy} --mask-if-present value.email {Continuation(stopped)}");
        var copies = await cluster.Read("to");
        Assert.Equal(
            Enumerable.Range(0, 2_000).OrderBy(i => i % 2).Select(i => $"{i}"),
            copies.Select(record => Text(record.Key))
        );
        Assert.DoesNotContain(copies, record => Text(record.Value).Contains("secret"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_copy_that_is_interrupted_or_refused_continues_without_a_gap(bool isInterrupted)
    {
        await using var cluster = await Start();
        await cluster.Create("from", partitions: 2);
        await cluster.Create("to", partitions: 2);
        await cluster.Produce(
            Enumerable.Range(0, 4_000).Select(i => Record("from", i % 2, $"{i}", new string('x', 2_000)))
        );
        using var interrupt = new CancellationTokenSource();
        var requests = 0;
        using var fault = cluster.Kafka.Faults.FailNext(
            isInterrupted ? "Fetch" : "Produce",
            isInterrupted ? "NOT_LEADER_OR_FOLLOWER" : "POLICY_VIOLATION",
            when: _ =>
            {
                if (Interlocked.Increment(ref requests) != 3)
                    return false;
                if (isInterrupted)
                    interrupt.Cancel();
                return true;
            }
        );

        const string Copy = "--topic from --to-topic to --execute";
        var stopped = await cluster.Fail(
            "copy",
            Copy,
            isInterrupted ? "Interrupted." : "POLICY_VIOLATION",
            cluster.Runner with
            {
                Interrupt = interrupt.Token,
            }
        );
        Assert.InRange((await cluster.Read("to")).Count, 0, 3_999);
        await cluster.Succeed("copy", $"{Copy} {Continuation(stopped)}");

        var copies = await cluster.Dump("to");
        if (stopped.Error.Contains("may be written twice"))
            copies = [.. Enumerable.Reverse(copies).Distinct().Reverse()];
        Assert.Equal(await cluster.Dump("from"), copies);
    }

    [Fact]
    public async Task A_schema_ID_must_mean_the_same_at_the_destination()
    {
        await using var source = await Start();
        await using var destination = await Start();
        await source.ProduceAvro("people", "\"a\"|{\"id\":1,\"email\":null}");
        await source.ProduceAvro("counts", "\"a\"|5", valueSchema: "\"int\"");
        await source.Succeed("export", "--topic people --file /people");
        await source.Succeed("export", "--topic counts --file /counts");
        await destination.Create("people");
        await destination.Create("counts");
        await AssertBothRefuse("people", "is unknown at the destination");

        await destination.ProduceAvro("people", "\"b\"|{\"id\":2,\"email\":null}");
        await destination.ProduceAvro("other", "\"a\"|5", valueSchema: "\"long\"");
        await AssertBothRefuse("counts", "is a different schema at the destination");
        await source.Succeed("copy", $"--topic people --to-bootstrap-server {destination.Servers} --execute");
        await destination.Succeed("import", "--file /people --execute", source.Runner);
        Assert.Contains(
            "Found 2 records",
            (await destination.Succeed("find", "--topic people --filter 'value.id = 1'")).Out
        );

        source.Runner.WithFile("/bare", source.ReadFile("/people").Split(",\"keySchema")[0] + "}");
        await destination.Fail("import", "--file /bare --execute", "cannot be compared", source.Runner);

        async Task AssertBothRefuse(string topic, string problem)
        {
            await source.Fail(
                "copy",
                $"--topic {topic} --to-bootstrap-server {destination.Servers} --execute",
                problem
            );
            await destination.Fail("import", $"--file /{topic} --execute", problem, source.Runner);
            Assert.Empty(await destination.Read(topic));
        }
    }
}
