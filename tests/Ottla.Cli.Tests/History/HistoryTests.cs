using System.IO.Compression;
using System.Text;
using System.Text.Json.Nodes;
using Ottla.Client.Admin;
using Ottla.Client.Producing;
using Ottla.Protocol.Primitives;
using Ottla.TestSupport.Tools;

namespace Ottla.Cli.Tests.History;

public sealed class HistoryTests : IAsyncDisposable
{
    private readonly SkippingClock _clock = new();
    private readonly GrowingCluster _cluster;

    public HistoryTests() =>
        _cluster = new(
            ("offsets.topic.replication.factor", "1"),
            ("offsets.topic.num.partitions", "1"),
            ("transaction.state.log.replication.factor", "1"),
            ("transaction.state.log.min.isr", "1"),
            ("transaction.state.log.num.partitions", "1"),
            ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
            ("allow.everyone.if.no.acl.found", "true"),
            ("ssl.key.password", "planted-1"),
            ("sasl.oauthbearer.jwks.endpoint.url", "https://user:planted-2@localhost/keys")
        )
        {
            HistoryClock = _clock,
        };

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task Each_change_is_listed_once_with_its_user_and_its_old_value()
    {
        await _cluster.GrowTo(2);
        await _cluster.Create("t", [1, 2]);
        await Succeed("configs", "--alter --topic t --add-config retention.ms=5000");
        await Succeed("configs", "--alter --topic t --add-config retention.ms=6000");
        await Succeed("topics", "--alter --topic t --partitions 2");
        await Succeed("configs", "--alter --user bob --add-config SCRAM-SHA-256=[password=planted]");
        await Succeed("configs", "--alter --user bob --add-config producer_byte_rate=1024");
        await Succeed("acls", "--add --allow-principal User:bob --operation Read --topic other");
        await Succeed("topics", "--delete --topic t");
        await _cluster.WaitForMetadata();

        var rows = (await Rows("changes")).FindAll(row => (string?)row["principal"] is not null);

        Assert.Equal(
            [
                "Topic:t created  1 partition",
                "Topic:t set retention.ms  5000",
                "Topic:t changed retention.ms 5000 6000",
                "Topic:t changed partitions 1 2",
                "User:bob set SCRAM-SHA-256  [hidden]",
                "Quota:user=bob set producer_byte_rate  1024",
                "Topic:other added ACL  (Topic:LITERAL:other",
                "Topic:t deleted 2 partitions ",
                "Topic:t removed retention.ms 6000 ",
            ],
            rows.Select(row => $"{row["resource"]} {row["change"]} {Start(row["oldValue"])} {Start(row["newValue"])}")
        );
        Assert.All(rows, row => Assert.Equal("User:ANONYMOUS 127.0.0.1", $"{row["principal"]} {row["host"]}"));
        Assert.Matches(
            @"was deleted at [\d :-]+ UTC by User:ANONYMOUS from 127.0.0.1",
            (await Run("doctor", "--topic t")).Out
        );

        static string Start(JsonNode? value) => $"{value}".Split(',')[0];
    }

    [Fact]
    public async Task A_deletion_is_known_while_the_broker_that_received_it_is_down_and_that_broker_is_named()
    {
        await _cluster.GrowTo(2);
        await _cluster.Create("t", [1]);
        await _cluster.DeleteThrough(broker: 2, "t");
        await _cluster.WaitForMetadata();
        await _cluster.StopLast();

        var run = await History("changes", "--topic t");

        Assert.Matches("Topic:t +deleted", run.Out);
        Assert.Contains("The history of broker 2 is missing: the broker is down", run.Error);
        Assert.Equal(1, run.Status);
    }

    [Fact]
    public async Task Lag_and_size_are_those_of_their_time_also_after_the_leader_has_moved()
    {
        await _cluster.GrowTo(2);
        await _cluster.Create("shop.orders", [2, 1]);
        await Produce("shop.orders", 10);
        await Commit("g", "shop.orders", 4);
        await _clock.SkipMinutes(1, brokers: 2);
        var then = _clock.GetUtcNow().ToUnixTimeMilliseconds();
        await _cluster.Admin.Replicas.Reassign(
            new Dictionary<TopicPartition, IReadOnlyList<int>?> { [new("shop.orders", 0)] = [1] },
            mayChangeFactor: true
        );
        await _cluster.WaitForLoad("1/1 0/0", "shop.orders");
        await Produce("shop.orders", 30);
        await _clock.SkipMinutes(60, brokers: 2);

        Assert.Equal(6, (int)Assert.Single(await Rows("lag", $"--at {then}"))["lag"]!);
        Assert.Equal(36, (int)(await Rows("lag", "--group g"))[^1]["lag"]!);
        var before = Assert.Single(await Rows("topics", $"--topic shop.orders --at {then}"));
        var after = (await Rows("topics", "--topic shop.orders"))[^1];
        Assert.Equal(2 * (int)before["bytes"]!, (int)before["bytesOnDisks"]!);
        Assert.InRange((int)after["bytes"]!, 3 * (int)before["bytes"]!, 5 * (int)before["bytes"]!);
        var prefix = Assert.Single(await Rows("disk"), row => (string?)row["prefix"] == "shop");
        Assert.True((long)prefix["growthPerDay"]! > 0);
    }

    [Fact]
    public async Task Find_says_which_groups_may_have_skipped_a_record()
    {
        await _cluster.GrowTo(1);
        await _cluster.Create("t", [1]);
        await Commit("late", "t", 1);
        await Succeed("topics", "--delete --topic t");
        await _cluster.Create("t", [1]);
        await Produce("t", 5);
        await Commit("first", "t", 3);
        await Commit("reset", "t", 1);
        await Commit("reset", "t", 3);
        await Commit("late", "t", 0);
        await Succeed("console-consumer", "--topic t --group late --max-messages 5");

        var found = await Find("--from-offset 0 --until-offset 3");

        Assert.Equal(
            [
                "first may-have-skipped, late no-skip-recorded, reset may-have-skipped",
                "first may-have-skipped, late no-skip-recorded, reset may-have-skipped",
                "first may-have-skipped, late no-skip-recorded, reset may-have-skipped",
            ],
            found
        );
        await _cluster.GrowTo(2);
        await _cluster.StopLast();
        Assert.Equal(
            "first may-have-skipped, late skip-unknown, reset may-have-skipped",
            (await Find("--until-offset 1"))[0]
        );

        async Task<List<string>> Find(string range)
        {
            var run = await _cluster.Run("records", "find", $"--topic t {range} --output json", Runner());
            var groups = run.Lines.Select(line => JsonNode.Parse(line)!["groups"]!.AsArray());
            return
            [
                .. groups.Select(list =>
                    string.Join(", ", list.Select(group => $"{group!["group"]} {group["verdict"]}").Order())
                ),
            ];
        }
    }

    [Fact]
    public async Task A_reset_of_each_partition_in_turn_and_a_move_from_a_deleted_offset_are_recorded()
    {
        await _cluster.GrowTo(1);
        await _cluster.Create("t", [.. Enumerable.Repeat<int[]>([1], 12)]);
        await Succeed("consumer-groups", "--group wide --topic t --reset-offsets --to-earliest --execute");
        foreach (var partition in Enumerable.Range(0, 12))
            await _cluster.Admin.Groups.AlterOffsets(
                "wide",
                new Dictionary<TopicPartition, Offset> { [new("t", partition)] = new(1) }
            );
        await _cluster.Create("short", [1]);
        await Produce("short", 10);
        await Commit("late", "short", 0);
        await _cluster.Admin.DeleteRecords(new Dictionary<TopicPartition, Offset> { [new("short", 0)] = new(7) });
        await _clock.SkipMinutes(1, brokers: 1);
        Assert.Equal(3, (int)Assert.Single(await Rows("lag", "--group late"))["lag"]!);
        await Succeed("console-consumer", "--topic short --group late --from-beginning --max-messages 3");
        await _clock.SkipMinutes(1, brokers: 1);

        var changes = (await Rows("changes")).ConvertAll(row => $"{row["change"]} {row["oldValue"]} {row["newValue"]}");

        Assert.Equal(12, changes.Count(change => change.StartsWith("reset in t-", StringComparison.Ordinal)));
        Assert.Contains("move from a deleted offset in short-0 0 10", changes);
    }

    [Fact]
    public async Task A_jump_in_a_transaction_is_recorded_only_if_that_commits()
    {
        await _cluster.GrowTo(1);
        await _cluster.Create("t", [1]);
        await using var producer = new Producer(
            _cluster.Client,
            new() { TransactionalId = "mover" },
            _cluster.Platform
        );
        await producer.InitTransactions();

        foreach (var (offset, commits) in new[] { (9, false), (2, true), (5, true) })
        {
            producer.BeginTransaction();
            await producer.SendOffsets(
                new Dictionary<TopicPartition, Offset> { [new("t", 0)] = new(offset) },
                new("g")
            );
            await (commits ? producer.CommitTransaction() : producer.AbortTransaction());
        }

        var rows = await TestWait.Until(() => Rows("changes", "--group g"), rows => rows.Count >= 2);
        Assert.Equal(
            ["first commit in t-0 2", "reset in t-0 5"],
            rows.Select(row => $"{row["change"]} {row["newValue"]}")
        );
    }

    [Fact]
    public async Task A_user_sees_only_what_it_may_describe_and_no_other_users()
    {
        await _cluster.GrowTo(1);
        foreach (var topic in new[] { "open", "closed" })
        {
            await _cluster.Create(topic, [1]);
            await Produce(topic, 1);
            await Commit("open", topic, 0);
            await Commit("closed", topic, 0);
        }

        await _cluster.Configure(ConfigResourceType.Topic, "open", "retention.ms", "7777777");
        await _clock.SkipMinutes(1, brokers: 1);
        await Succeed("acls", "--add --allow-principal User:ANONYMOUS --operation Describe --topic open");
        await Succeed("acls", "--add --deny-principal User:ANONYMOUS --operation All --topic closed --group closed");
        await Succeed("acls", "--add --allow-principal User:ANONYMOUS --operation All --cluster");
        await Run("acls", "--add --deny-principal User:ANONYMOUS --operation Describe --cluster");

        var text = new StringBuilder();
        foreach (var action in new[] { "changes", "lag", "topics", "disk" })
            text.Append((await History(action, "")).Out);

        Assert.Matches("(?s)Topic:open +created.*first commit in open-0.*open +open +1\n", $"{text}");
        Assert.DoesNotMatch("closed|7777777|ANONYMOUS|127.0.0.1|ACL|/a", $"{text}");
    }

    [Fact]
    public async Task A_bundle_has_the_history_and_no_planted_secret_or_record()
    {
        await _cluster.GrowTo(2);
        await _cluster.Create("t", [1]);
        await Produce("t", 3);
        await Commit("g", "t", 1);
        await Succeed("configs", "--alter --user bob --add-config SCRAM-SHA-256=[password=planted-3]");
        await Succeed(
            "configs",
            "--alter --broker 1 --add-config listener.name.x.ssl.key.password=planted-4,my.token=planted-5"
        );
        await _cluster.Configure(ConfigResourceType.Topic, "t", "retention.ms", "7777777");
        await _cluster.WaitForMetadata();
        await _clock.SkipMinutes(1, brokers: 2);
        var runner = Runner().WithFile("/client", "ssl.key.password=planted-6");

        var run = await _cluster.Run(
            "doctor",
            "--topic t --timeout 2000 --command-config /client --bundle /b.zip",
            runner
        );

        await using var archive = new ZipArchive(new MemoryStream(runner.Files.ReadAll("/b.zip", int.MaxValue)));
        var files = archive.Entries.ToDictionary(
            entry => entry.Name,
            entry => new StreamReader(entry.Open()).ReadToEnd()
        );
        Assert.All(files, file => Assert.DoesNotContain("planted", file.Value));
        Assert.Contains("topic t has 1 partition", files["findings.txt"]);
        Assert.Contains(Network.Connections.Software.Version, files["versions.txt"]);
        Assert.Matches("Topic:t +retention.ms .* 7777777", files["configs.txt"]);
        Assert.Matches("(?s)Broker:1 .*Broker:2 ", files["configs.txt"]);
        Assert.Matches("my.token", files["history-changes.txt"]);
        Assert.Matches("g +t +2", files["history-lag-day.txt"]);
        Assert.Contains("The metrics of broker 1 are missing", files["README.txt"]);
        Assert.Contains("Wrote the bundle /b.zip.", run.Error);
        Assert.Contains("already exists", (await _cluster.Run("doctor", "--bundle /b.zip", runner)).Error);
    }

    [Theory]
    [InlineData("--at noon", "not a valid time")]
    [InlineData("--at 2999-01-01", "in the future")]
    [InlineData("--from 1h --until 2h", "is after")]
    [InlineData("--at 1h --from 2h", "cannot be combined")]
    public async Task An_invalid_period_is_refused(string period, string error)
    {
        var run = await new ToolRunner().Run(
            "history",
            ["lag", "--bootstrap-server", "127.0.0.1:1", .. period.Split(' ')]
        );

        Assert.Contains(error, run.Error);
        Assert.Equal(1, run.Status);
    }

    private ToolRunner Runner() => new() { Time = _clock };

    private Task<ToolRun> Run(string verb, string args) => _cluster.Run(verb, args, Runner());

    private Task<ToolRun> History(string action, string args) => _cluster.Run("history", action, args, Runner());

    private async Task Succeed(string verb, string args)
    {
        var run = await Run(verb, args);
        Assert.True(run.Status == 0, run.Out + run.Error);
    }

    private async Task<List<JsonNode>> Rows(string action, string args = "")
    {
        var run = await History(action, $"{args} --output json");
        Assert.True(run.Status == 0, run.Error);
        return [.. run.Lines.Select(line => JsonNode.Parse(line)!)];
    }

    private async Task Produce(string topic, int count)
    {
        await using var producer = new Producer(_cluster.Client, new(), _cluster.Platform with { Time = _clock });
        for (var i = 0; i < count; i++)
            await producer.Send(
                new ProducerRecord(topic) { Key = "planted-key"u8.ToArray(), Value = "planted-value"u8.ToArray() }
            );
    }

    private Task Commit(string group, string topic, long offset) =>
        _cluster.Admin.Groups.AlterOffsets(
            group,
            new Dictionary<TopicPartition, Offset> { [new(topic, 0)] = new(offset) }
        );
}
