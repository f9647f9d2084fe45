using System.Text.Json;
using Ottla.Client.Consuming;
using Ottla.Protocol.Primitives;
using static Ottla.Cli.Tests.RecordSets.RecordsCluster;

namespace Ottla.Cli.Tests.RecordSets;

public sealed class FindTests
{
    [Fact]
    public async Task Each_match_has_the_state_of_its_transaction()
    {
        await using var cluster = await Start();
        await cluster.Create("orders");
        await cluster.Produce(Record("orders", 0, "plain", "4711"), Record("orders", 0, "other", "4712"));
        await cluster.Abort(Record("orders", 0, "aborted", "4711"));
        await using var open = await cluster.BeginTransaction("open", Record("orders", 0, "open", "4711"));
        await cluster.Produce(Record("orders", 0, "plain-later", "4711"));
        await cluster.Abort(Record("orders", 0, "aborted-later", "4711"));
        await using var reopened = await cluster.BeginTransaction(
            "twice",
            Record("orders", 0, "committed-later", "4711")
        );
        await reopened.CommitTransaction();
        reopened.BeginTransaction();
        await reopened.Send(Record("orders", 0, "open-later", "4711"));

        string[] expected =
        [
            "plain committed",
            "aborted aborted",
            "open open",
            "plain-later held-back",
            "aborted-later aborted",
            "committed-later held-back",
            "open-later open",
        ];
        Assert.Equal(expected, await States("--filter 4711"));
        // The abort marker has the offset 7.
        Assert.Equal(["aborted-later aborted"], await States("--from-offset 6 --until-offset 7"));

        async Task<IEnumerable<string>> States(string selection) =>
            (await cluster.Succeed("find", $"--topic orders {selection} --output json"))
                .Lines.Select(line => JsonElement.Parse(line))
                .Select(match => $"{match.GetProperty("key")} {match.GetProperty("transaction")}");
    }

    [Fact]
    public async Task Each_group_of_the_topic_is_placed_without_a_claim_that_it_processed_the_record()
    {
        await using var cluster = await Start(configure: options =>
            options.Config["group.initial.rebalance.delay.ms"] = "0"
        );
        await cluster.Create("orders", partitions: 2);
        await cluster.Create("other");
        await cluster.Produce(
            Record("orders", 0, "a", "1"),
            Record("orders", 0, "b", "4711") with
            {
                TimestampMs = 1_000,
            }
        );
        foreach (
            var (group, topic, partition, offset) in new[]
            {
                ("at", "orders", 0, 1),
                ("past", "orders", 0, 2),
                ("beside", "orders", 1, 0),
                ("unrelated", "other", 0, 0),
            }
        )
            await cluster.Admin.Groups.AlterOffsets(
                group,
                new Dictionary<TopicPartition, Offset> { [new(topic, partition)] = new(offset) }
            );
        await using var member = new Consumer(
            cluster.Options,
            new ConsumerOptions { GroupId = "new", AutoCommit = false },
            AdministeredCluster.Platform
        );
        member.Subscribe(["orders"]);
        await TestWait.Until(() => member.Poll(20).AsTask(), _ => member.Assignment.Count == 2);

        Assert.Equal(
            """
            orders-0, offset 1, 1970-01-01 00:00:01.000 UTC
              key: b
              value: 4711
              group at: the record is still ahead of it (committed offset 1)
              group beside: it has no offset in this partition
              group new: it has no offset in this partition
              group past: it is past the record (committed offset 2); whether it skipped the record is unknown
            Found 1 record in orders, other.
            Only groups that you may describe are listed.
            The history of broker 1 is missing: it is turned off.

            """,
            (await cluster.Succeed("find", "--topics o.* --filter 4711")).Out
        );
    }

    [Fact]
    public async Task A_share_group_is_placed_by_its_start_offset_and_an_unreadable_group_is_a_failure()
    {
        await using var cluster = await Start(configure: options =>
            options.Config["share.coordinator.state.topic.num.partitions"] = "1"
        );
        await cluster.Produce(Record("jobs", 0, "a", "1"), Record("jobs", 0, "b", "2"));
        var offsets = new Dictionary<TopicPartition, Offset> { [new("jobs", 0)] = new(1) };
        await cluster.Admin.ShareGroups.AlterOffsets("workers", offsets);
        await cluster.Admin.Groups.AlterOffsets("billing", offsets);
        using var fault = cluster.Kafka.Faults.FailNext("OffsetFetch", "UNKNOWN_SERVER_ERROR", count: int.MaxValue);

        var run = await cluster.Fail("find", "--topic jobs", "The offsets of these groups cannot be read: billing.");
        Assert.Matches(
            "(?s)workers: it is past the record .start offset 1.*workers: the record is not behind",
            run.Out
        );
    }

    [Fact]
    public async Task A_range_of_times_has_late_records_of_all_partitions()
    {
        await using var cluster = await Start();
        await cluster.Create("wide", partitions: 70);
        var noon = DateTimeOffset.Parse("2026-01-31T12:00:00Z").ToUnixTimeMilliseconds();
        long[] minutes = [-1, 0, 60, 90, -5, 59];
        await cluster.Produce(
            from partition in Enumerable.Range(0, 70)
            from minute in minutes
            select Record("wide", partition, null, $"{minute}") with
            {
                TimestampMs = noon + (minute * 60_000),
            }
        );

        var run = await cluster.Succeed(
            "find",
            "--topic wide --from 2026-01-31T13:00+01:00 --until '2026-01-31 13:00'"
        );
        Assert.Equal(
            [new("  value: 0", 70), new("  value: 59", 70)],
            run.Lines.Where(line => line.Contains("value")).CountBy(line => line)
        );
        Assert.Contains("from 2026-01-31 12:00:00.000 UTC until 2026-01-31 13:00:00.000 UTC.", run.Out);

        var offsets = await cluster.Runner.Run(
            "get-offsets",
            "--bootstrap-server",
            cluster.Servers,
            "--topic-partitions",
            "wide:3",
            "--time",
            "2026-01-31 14:00+01:00"
        );
        Assert.Equal("wide:3:2\n", offsets.Out);
        Assert.Contains("2026-01-31 13:00:00.000 UTC", offsets.Notices);
    }

    [Fact]
    public async Task A_filter_sees_Avro_fields_and_fails_if_it_cannot()
    {
        await using var cluster = await Start();
        await cluster.ProduceAvro(
            "people",
            "\"a\"|{\"id\":1,\"email\":\"a@example.com\"}\n\"b\"|{\"id\":2,\"email\":null}"
        );
        var run = await cluster.Succeed("find", "--topic people --filter 'value.id = 2'");
        Assert.Contains("value: {\"id\":2,\"email\":null}\nFound 1 record", run.Out);

        await cluster.Produce(Record("people", 0, "c", null) with { Value = new byte[] { 0, 0, 0, 0, 99, 4, 0 } });
        foreach (var action in (string[])["find", "export"])
        {
            await cluster.Fail(
                action,
                "--topic people --filter 'value.id = 2'",
                "offset 2 of people-0 has the schema ID 99"
            );
            await cluster.Succeed(action, "--topic people --filter 'value.id = 2' --ignore-schema-ids");
        }
    }

    [Fact]
    public async Task Invalid_selections_are_refused()
    {
        await using var cluster = await Start();
        await cluster.Create("orders");
        await cluster.Fail("find", "--filter x", "Select topics");
        await cluster.Fail("find", "--topic order", "Topic order does not exist.");
        await cluster.Fail("find", "--topics x.*", "No topic that you may describe matches x.*");
        await cluster.Fail("find", "--topic orders --partition 1", "no partition 1");
        await cluster.Fail("find", "--topic orders --filter ''", "--filter is empty");
        await cluster.Fail("find", "--topic orders --filter 'city = x'", "Invalid filter at position 1");
        await cluster.Fail("find", "--topic orders --from 1h --until 2h", "must be after --from");
        await cluster.Fail("find", "--topic orders --from 01/02/2026", "Invalid time");
        await cluster.Fail("erase", "--topic orders --key a --filter a", "unrecognized arguments: '--filter'");
        Assert.DoesNotContain("order", (await cluster.Admin.ListTopics(false)).Select(topic => topic.Name));
    }
}
