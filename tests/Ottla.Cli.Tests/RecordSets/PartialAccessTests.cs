using Ottla.Client.Admin;
using Ottla.Protocol.Primitives;
using Ottla.Testing;
using static Ottla.Cli.Tests.RecordSets.RecordsCluster;

namespace Ottla.Cli.Tests.RecordSets;

/// <summary>`ottla records` with too few rights, and with a node down.</summary>
public sealed class PartialAccessTests
{
    [Fact]
    public async Task A_user_who_may_only_read_one_topic_can_find_and_export_it_and_writes_nothing()
    {
        await using var cluster = await Start(configure: options =>
        {
            (options.Security, options.EnforceAcls) = (EmbeddedSecurity.SaslPlaintext, true);
            options.Users["support"] = "support-secret";
        });
        foreach (var user in (string[])["admin", "support"])
        {
            var properties = AdministeredCluster.PropertiesOf(cluster.Kafka, user, usesScram: false);
            cluster.Runner.WithFile(
                $"/{user}",
                string.Join('\n', properties.Select(entry => $"{entry.Key}={entry.Value}"))
            );
        }

        foreach (var topic in (string[])["orders", "listed", "hidden"])
        {
            await cluster.Create(topic, partitions: 1, "cleanup.policy=compact");
            await cluster.Produce(Record(topic, 0, "k", "4711"));
        }

        await cluster.Admin.Groups.AlterOffsets(
            "private",
            new Dictionary<TopicPartition, Offset> { [new("orders", 0)] = new(0) }
        );
        foreach (var (topic, operation) in new[] { ("listed", "Describe"), ("orders", "Read") })
        {
            var acl =
                $"--bootstrap-server {cluster.Servers} --command-config /admin --add --allow-principal User:support";
            Assert.Equal(
                0,
                (await cluster.Runner.Run("acls", $"{acl} --topic {topic} --operation {operation}".Split(' '))).Status
            );
        }

        const string As = "--command-config /support";
        var found = await TestWait.Until(() => cluster.Run("find", $"{As} --topic orders"), run => run.Status == 0);
        Assert.Contains("Found 1 record in orders.", found.Out);
        Assert.DoesNotContain("private", found.Out);
        await cluster.Succeed("export", $"{As} --topic orders --file /out");
        await cluster.Fail("find", $"{As} --topic hidden", "no permission for topic hidden");
        await cluster.Fail("find", $"{As} --topics .*", "Read permission");
        await cluster.Fail("export", $"{As} --topic listed --file /listed", "/listed was not created");
        await cluster.Fail("erase", $"{As} --topic orders --key k --execute", "DescribeConfigs");
        var copy = await cluster.Fail("copy", $"{As} --topic orders --to-topic listed --execute", "Write permission");
        Assert.Equal("--resume orders:0:0-1", Continuation(copy));
        await cluster.Fail("import", $"{As} --file /out --execute", "confirmed 0 records");
        Assert.Single(await cluster.Read("listed"));

        // A destination gets no credentials of the source, so this copy works only without SASL there.
        await using var open = await Start();
        await open.Create("orders");
        await cluster.Succeed("copy", $"{As} --topic orders --to-bootstrap-server {open.Servers} --execute");
        Assert.Single(await open.Read("orders"));
    }

    [Fact]
    [Long]
    public async Task With_a_node_down_a_replicated_topic_is_complete_and_an_offline_partition_is_a_failure()
    {
        await using var cluster = await Start(brokers: 3);
        var compacted = new Dictionary<string, string?> { ["cleanup.policy"] = "compact" };
        await cluster.Admin.CreateTopics([
            new NewTopic("single")
            {
                Assignment =
                [
                    [1],
                    [3],
                ],
                Configs = compacted,
            },
            new NewTopic("safe")
            {
                Assignment =
                [
                    [3, 1, 2],
                ],
            },
        ]);
        await cluster.Produce(
            Record("single", 0, "k", "a"),
            Record("single", 1, "k", "b"),
            Record("safe", 0, "d", "c")
        );
        await cluster.Admin.Groups.AlterOffsets(
            "billing",
            new Dictionary<TopicPartition, Offset> { [new("safe", 0)] = new(0) }
        );
        await cluster.Kafka.GetBroker(3).KillAsync();
        Assert.Contains("billing: the record is still ahead", (await cluster.Succeed("find", "--topic safe")).Out);
        Assert.Single((await cluster.Succeed("export", "--topic safe")).Lines);

        cluster.Runner.WithFile("/quick", "default.api.timeout.ms=3000\nrequest.timeout.ms=3000");
        const string Single = "--topic single --command-config /quick";
        Assert.Contains("value: a", (await cluster.Fail("find", Single, "Cannot read single-1")).Out);
        await cluster.Fail("export", $"{Single} --file /out", "Cannot read single-1");
        await cluster.Fail("copy", $"{Single} --to-topic safe --execute", "Cannot read single-1");
        await cluster.Fail("erase", $"{Single} --key k --execute", "Cannot read single-1");
        Assert.False(cluster.Runner.Files.FileExists("/out"));
        Assert.Equal(("0-1", "0-1"), (await cluster.Range("single"), await cluster.Range("safe")));

        var stopped = await cluster.Fail(
            "copy",
            "--topic safe --to-topic single --command-config /quick --execute",
            "To continue"
        );
        Assert.EndsWith("--resume safe:0:0-1", Continuation(stopped));
    }
}
