using Ottla.Cli.Options;
using static Ottla.Cli.Tests.RecordSets.RecordsCluster;

namespace Ottla.Cli.Tests.RecordSets;

public sealed class EraseTests
{
    [Fact]
    public async Task A_tombstone_goes_to_each_partition_with_the_key_and_the_values_are_gone_by_the_deadline()
    {
        await using var cluster = await Start();
        await cluster.Create("people", partitions: 4, "cleanup.policy=compact", "max.compaction.lag.ms=3600000");
        await cluster.Produce(
            Record("people", 0, "c18", "old"),
            Record("people", 0, "c18", "new"),
            Record("people", 1, "c180", "other")
        );
        await cluster.Produce(Record("people", 3, "c18", null));
        await cluster.Abort(Record("people", 2, "c18", "aborted"));

        Assert.Contains(
            "people-0: key c18 has 2 values. Would write",
            (await cluster.Succeed("erase", "--topic people --key c18")).Out
        );
        Assert.Equal(5, (await cluster.Read("people")).Count);
        var run = await cluster.Succeed(
            "erase",
            "--topic people --key c18 --execute",
            cluster.Runner with
            {
                Time = cluster.Kafka.Clock,
            }
        );
        Assert.Equal(
            [0, 2, 3],
            (await cluster.Read("people")).Where(record => record.Value is null).Select(record => record.Partition)
        );
        Assert.Contains("Backups", run.Out);

        var now = cluster.Kafka.Clock.GetUtcNow();
        var deadline = TypedTime.Parse(run.Out.Split("gone by ")[1].Split(',')[0], now)!.Value;
        Assert.InRange((deadline - now).TotalMinutes, 60, 66);
        await cluster.Kafka.Clock.AdvanceAsync(deadline - now);
        await TestWait.Until(
            () => cluster.Read("people"),
            records => records.Count(record => record.Value is not null) == 1
        );
        Assert.Contains("only tombstones", (await cluster.Succeed("erase", "--topic people --key c18 --execute")).Out);
    }

    [Fact]
    public async Task An_Avro_key_gets_a_tombstone_for_each_of_its_schema_IDs()
    {
        await using var cluster = await Start();
        await cluster.Create("people", partitions: 1, "cleanup.policy=compact");
        const string Key = """{"type":"record","name":"K","fields":[{"name":"id","type":"int"}]}""";
        const string Lines = "{\"id\":1}|1\n{\"id\":2}|2";
        await cluster.ProduceAvro("people", Lines, "\"int\"", Key);
        await cluster.ProduceAvro("people", Lines, "\"int\"", Key.Replace("\"K\",", "\"K\",\"doc\":\"v2\","));

        var run = await cluster.Succeed("erase", """--topic people --key '{ "id": 1 }' --execute""");
        Assert.Contains("can stay for ever", run.Out);
        var records = await cluster.Read("people");
        Assert.Equal(6, records.Count);
        Assert.NotEqual(records[0].Key!.Value.ToArray(), records[2].Key!.Value.ToArray());
        Assert.Equal(
            [records[0].Key!.Value.ToArray(), records[2].Key!.Value.ToArray()],
            records[4..].Select(record => record.Key!.Value.ToArray())
        );
    }

    [Fact]
    public async Task Binary_keys_need_their_format_and_a_key_that_is_nowhere_fails()
    {
        await using var cluster = await Start();
        await cluster.Create("plain");
        await cluster.Create("counts", partitions: 2, "cleanup.policy=compact");
        await cluster.Produce(
            Record("counts", 0, "4711", "text"),
            Record("counts", 1, null, "int") with
            {
                Key = new byte[] { 0, 0, 0x12, 0x67 },
            }
        );
        await cluster.Fail("erase", "--topics .* --key 4711 --execute", "not compacted: plain");
        await cluster.Fail("erase", "--topic counts --key 471 --execute", "No record has the key 471.");
        Assert.StartsWith(
            "counts-1: key 0x00001267",
            (await cluster.Succeed("erase", "--topic counts --key-hex 00001267")).Out
        );
        await cluster.Succeed("erase", "--topic counts --key 4711 --key-format int --execute");
        Assert.Equal(1, Assert.Single(await cluster.Read("counts"), record => record.Value is null).Partition);
    }
}
