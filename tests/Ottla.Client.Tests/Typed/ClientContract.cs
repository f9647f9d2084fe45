using System.Collections.Concurrent;
using System.Text.Json.Serialization;
using System.Text.RegularExpressions;
using Ottla.Client.Producing.Transactions;

namespace Ottla.Client.Tests.Typed;

public sealed record Order(string Id, int Quantity);

[JsonSerializable(typeof(Order))]
internal sealed partial class OrderJson : JsonSerializerContext;

public sealed class OttlaContractTests(OttlaCluster cluster) : ClientContract(cluster), IClassFixture<OttlaCluster>;

[Long]
[Trait("Needs", "Kafka")]
public sealed class ApacheKafkaContractTests(ApacheKafka cluster) : ClientContract(cluster), IClassFixture<ApacheKafka>;

/// <summary>What the typed client does on any cluster.</summary>
public abstract class ClientContract(ITestCluster cluster) : SharedClusterTests(cluster)
{
    [Fact, Long]
    public async Task A_share_consumer_accepts_releases_and_rejects()
    {
        var topic = await Topic(1, "accepted", "released", "rejected", "thrown");
        await Kafka.Admin.SetGroupConfigAsync(Group, "share.auto.offset.reset", "earliest");
        var seen = new List<string>();
        await using var consumer = Kafka.CreateShareConsumer<string, string>(Group);
        await Assert.ThrowsAsync<FormatException>(async () =>
        {
            await foreach (var record in consumer.ConsumeAsync(topic, Token))
            {
                seen.Add($"{record.Value} {record.DeliveryCount}");
                if (record.Value == "released" && record.DeliveryCount == 1)
                    consumer.Release(record);
                if (record.Value == "rejected")
                    consumer.Reject(record);
                if (record.Value == "thrown")
                    throw new FormatException();
            }
        });

        var again = await consumer.ConsumeAsync(topic, Token).Take(6 - seen.Count).ToListAsync();
        seen.AddRange(again.Select(record => $"{record.Value} {record.DeliveryCount}"));
        Assert.Equal(["accepted 1", "rejected 1", "released 1", "released 2", "thrown 1", "thrown 2"], seen.Order());
    }

    [Theory]
    [InlineData(KafkaGroupProtocol.Classic)]
    [InlineData(KafkaGroupProtocol.Consumer)]
    [InlineData(null)]
    public async Task A_topic_that_was_created_again_is_read_from_its_beginning(KafkaGroupProtocol? protocol)
    {
        var topic = await Topic(1, "old", "old");
        await using var consumer = Kafka.CreateConsumer<string, string>(Group, options =>
            (options.GroupProtocol, options.AutoCommitInterval) = (protocol ?? default, TimeSpan.Zero)
        );
        if (protocol is null)
            consumer.Assign(new KafkaPartition(topic, 0));
        else
            consumer.Subscribe(topic);
        await using var records = consumer.ConsumeAsync(Token).GetAsyncEnumerator();
        Assert.True(await records.MoveNextAsync() && await records.MoveNextAsync());
        await Kafka.Admin.DeleteTopicAsync(topic);
        await using var producer = Kafka.CreateProducer<string, string>();
        await Kafka.Admin.CreateTopicAsync(topic, 2);
        for (var i = 0; i < 4; i++)
            await producer.SendAsync(new(topic, null, "new") { Partition = 0 }, Token);
        Assert.True(await records.MoveNextAsync());
        Assert.Equal(("new", 0), (records.Current.Value, records.Current.Offset));
        Assert.Equal(0, (await consumer.GetCommittedOffsetsAsync()).Values.Sum());
    }

    [Fact]
    public async Task Reading_to_the_end_passes_markers_and_leaves_later_records_for_the_next_loop()
    {
        var topic = await Topic(2);
        await using var producer = Kafka.CreateProducer<string, string>(options => options.TransactionalId = Group);
        await using var consumer = Kafka.CreateConsumer<string, string>(groupId: null);
        Assert.Empty(await consumer.ConsumeToEndAsync(topic, Token).ToListAsync());
        await Write("first");
        await foreach (var record in consumer.ConsumeToEndAsync(topic, Token))
        {
            Assert.Equal("first", record.Value);
            await Write("second");
        }

        Assert.Equal("second", (await consumer.ConsumeToEndAsync(Token).SingleAsync()).Value);

        // The aborted transaction can only write after the marker of the committed one.
        async Task Write(string value)
        {
            foreach (var commits in (bool[])[true, false])
            {
                await using var transaction = await producer.BeginTransactionAsync(Token);
                await producer.SendAsync(topic, "key", commits ? value : "aborted", Token);
                if (commits)
                    await transaction.CommitAsync(Token);
            }
        }
    }

    [Fact]
    public async Task JSON_keys_headers_and_tombstones_arrive_as_they_were_sent()
    {
        var topic = await Topic(1);
        var timestamp = DateTimeOffset.FromUnixTimeMilliseconds(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - 1_000);
        await using var producer = Kafka.CreateProducer<string, Order>(OrderJson.Default.Order);
        var delivery = await producer.SendAsync(
            new(topic, "a", new("a", 2))
            {
                Headers = new() { ["source"] = "till" },
                Timestamp = timestamp,
            },
            Token
        );
        await producer.SendTombstoneAsync(topic, "", Token);
        await producer.SendAsync(topic, new Order("b", 3), Token);
        Assert.Equal(new KafkaDelivery(topic, 0, 0, timestamp), delivery);

        await using var consumer = Kafka.CreateConsumer<string, Order>(Group, OrderJson.Default.Order);
        var records = await consumer.ConsumeAsync(topic, Token).Take(3).ToListAsync();
        Assert.Equal(
            [("a", new Order("a", 2)), ("", null!), (null!, new Order("b", 3))],
            records.Select(record => (record.Key, record.Value))
        );
        Assert.Equal(
            [(true, false), (true, true), (false, false)],
            records.Select(record => (record.HasKey, record.IsTombstone))
        );
        Assert.Equal(("till", timestamp), (records[0].Headers["source"], records[0].Timestamp));
    }

    [Theory]
    [InlineData("throws", 2)]
    [InlineData("breaks", 2)]
    [InlineData("is cancelled inside", 2)]
    [InlineData("is cancelled after", 3)]
    [InlineData("commits and breaks", 3)]
    [InlineData("commits its offset and breaks", 3)]
    [InlineData("commits a later offset and breaks", 5)]
    [InlineData("closes", 2)]
    public async Task Only_finished_records_are_committed_when_the_loop(string ends, long committed)
    {
        var topic = await Topic(1, "0", "1", "2", "3", "4");
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Token);
        var consumer = Kafka.CreateConsumer<string, string>(Group);
        var failure = await Record.ExceptionAsync(async () =>
        {
            await foreach (var record in consumer.ConsumeAsync(topic, stop.Token))
            {
                Assert.InRange(record.Offset, 0, 2);
                if (record.Offset < 2)
                    continue;
                if (ends == "throws")
                    throw new FormatException();
                if (ends.StartsWith("is cancelled", StringComparison.Ordinal))
                    await stop.CancelAsync();
                if (ends == "is cancelled inside")
                    stop.Token.ThrowIfCancellationRequested();
                if (ends == "closes")
                    await consumer.CloseAsync();
                if (ends == "commits and breaks")
                    await consumer.CommitAsync(record);
                if (ends.EndsWith("offset and breaks", StringComparison.Ordinal))
                    await consumer.CommitAsync(
                        new Dictionary<KafkaPartition, long> { [record.TopicPartition] = committed }
                    );
                if (ends.EndsWith("breaks", StringComparison.Ordinal))
                    break;
            }
        });
        await consumer.DisposeAsync();

        Assert.Equal(
            ends == "throws" ? typeof(FormatException)
                : stop.IsCancellationRequested ? typeof(OperationCanceledException)
                : null,
            failure?.GetType()
        );
        Assert.Equal(committed, Assert.Single(await Kafka.Admin.GetCommittedOffsetsAsync(Group)).Value);
    }

    [Fact]
    public async Task A_record_that_cannot_be_deserialized_stops_the_loop_until_it_is_skipped()
    {
        var topic = await Topic(1, "not JSON", """{"Id":"a","Quantity":1}""");
        await using var consumer = Kafka.CreateConsumer<string, Order>(Group, OrderJson.Default.Order);
        var invalid = await Assert.ThrowsAsync<KafkaDeserializationException>(async () =>
        {
            await foreach (var record in consumer.ConsumeAsync(topic, Token))
                _ = record.Value;
        });
        Assert.Contains($"value at offset 0 of {topic}-0 as Order", invalid.Message);

        var records = await consumer.ConsumeAsync(topic, Token).Take(2).ToListAsync();
        Assert.Equal("not JSON"u8, records[0].RawValue!.Value.Span);
        Assert.Equal([true, false], records.Select(record => record.Error is not null));
    }

    [Fact]
    public async Task A_paused_partition_returns_nothing_until_another_thread_resumes_it()
    {
        var topic = await Topic(2, "a0", "b0", "a1", "b1", "a2", "b2");
        await using var consumer = Kafka.CreateConsumer<string, string>(Group);
        await using var records = consumer.ConsumeAsync(topic, Token).GetAsyncEnumerator();
        Assert.True(await records.MoveNextAsync());
        var paused = records.Current.TopicPartition;
        consumer.Pause(paused);
        for (var offset = 0; offset < 3; offset++)
            await Next(1 - paused.Partition, offset);
        var waiting = Next(paused.Partition, 1);
        Assert.Equal(1, (await consumer.GetPositionsAsync())[paused]);
        Assert.False(waiting.IsCompleted);
        consumer.Resume(paused);
        await waiting;

        async Task Next(int partition, long offset)
        {
            Assert.True(await records.MoveNextAsync());
            Assert.Equal((partition, offset), (records.Current.Partition, records.Current.Offset));
        }
    }

    [Fact]
    public async Task Seeking_works_in_the_callback_in_the_loop_and_without_a_group()
    {
        var partition = new KafkaPartition(await Topic(1, "0", "1", "2", "3"), 0);
        await using var consumer = Kafka.CreateConsumer<string, string>(Group, options => options.OnPartitionsAssigned =
                (self, assigned) =>
                {
                    self.Seek(assigned[0], 2);
                    return default;
                });
        Assert.Throws<InvalidOperationException>(() => consumer.Seek(partition, 0));
        var seen = new List<long>();
        await foreach (var record in consumer.ConsumeAsync(partition.Topic, Token))
        {
            seen.Add(record.Offset);
            if (seen.Count == 1)
                consumer.SeekToBeginning(partition);
            if (seen.Count == 3)
                break;
        }

        Assert.Equal([2, 0, 1], seen);
        await using var reader = Kafka.CreateConsumer<string, string>(groupId: null);
        reader.Assign(partition);
        reader.Seek(partition, 3);
        Assert.Equal("3", (await reader.ConsumeAsync(Token).FirstAsync()).Value);
        Assert.Equal(new KafkaWatermarks(0, 4), await reader.GetWatermarksAsync(partition));
    }

    [Fact]
    public async Task Unsubscribing_commits_and_leaves_and_the_consumer_can_subscribe_again()
    {
        var (first, second) = (await Topic(1, "0", "1"), await Topic(1, "other"));
        await using var consumer = Kafka.CreateConsumer<string, string>(Group);
        await consumer.ConsumeAsync(first, Token).Take(2).ToListAsync();
        await consumer.UnsubscribeAsync();
        Assert.Empty(consumer.Assignment);
        Assert.Empty((await Kafka.Admin.DescribeGroupAsync(Group)).Members);
        Assert.Equal(1, (await consumer.GetCommittedOffsetsAsync())[new(first, 0)]);

        consumer.Subscribe(new Regex($"^{second}$"));
        Assert.Equal("other", (await consumer.ConsumeAsync(Token).FirstAsync()).Value);
        Assert.Equal("1", (await consumer.ConsumeAsync(first, Token).FirstAsync()).Value);
    }

    [Theory]
    [InlineData(KafkaGroupProtocol.Classic)]
    [InlineData(KafkaGroupProtocol.Consumer)]
    public async Task A_rebalance_between_two_records_hands_over_without_loss_or_duplicate(KafkaGroupProtocol protocol)
    {
        const int Count = 400;
        var topic = await Topic(2, [.. Enumerable.Range(0, Count).Select(number => $"{number}")]);
        var seen = new ConcurrentQueue<string>();
        var consumers = Enumerable
            .Range(0, 2)
            .Select(_ => Kafka.CreateConsumer<string, string>(Group, options => options.GroupProtocol = protocol))
            .ToList();
        var loops = new List<Task> { Read(consumers[0]) };
        await TestWait.Until(() => !seen.IsEmpty);
        loops.Add(Read(consumers[1]));
        await TestWait.Until(() => consumers.TrueForAll(consumer => consumer.Assignment.Count == 1));
        await TestWait.Until(
            async () => (await Kafka.Admin.GetCommittedOffsetsAsync(Group)).Values.Sum(),
            committed => committed == Count
        );
        foreach (var consumer in consumers)
            await consumer.DisposeAsync();
        await Task.WhenAll(loops);
        Assert.Equal(Enumerable.Range(0, Count), seen.Select(int.Parse).Order());

        async Task Read(IKafkaConsumer<string, string> consumer)
        {
            await foreach (var record in consumer.ConsumeAsync(topic, Token))
            {
                seen.Enqueue(record.Value);
                if (consumers[1].Assignment.Count == 0)
                    await Task.Delay(20);
            }
        }
    }

    [Fact]
    public async Task A_transaction_commits_records_and_offsets_together_and_disposing_aborts_it()
    {
        var (input, output) = (await Topic(1, "a", "b"), await Topic(1));
        await using var consumer = Kafka.CreateConsumer<string, string>(Group, options => options.AutoCommit = false);
        await using var producer = Kafka.CreateProducer<string, string>(options => options.TransactionalId = Group);
        var records = await consumer.ConsumeAsync(input, Token).Take(2).ToListAsync();
        foreach (
            var (record, commits) in ((KafkaRecord<string, string>, bool)[])[(records[1], false), (records[0], true)]
        )
        {
            await using var transaction = await producer.BeginTransactionAsync(Token);
            await producer.SendAsync(output, record.Value, Token);
            await transaction.SendOffsetAsync(consumer, record, Token);
            if (commits)
                await transaction.CommitAsync(Token);
        }

        await using var reader = Kafka.CreateConsumer<string, string>(groupId: null);
        reader.Assign(new KafkaPartition(output, 0));
        Assert.Equal("a", (await reader.ConsumeAsync(Token).FirstAsync()).Value);
        await TestWait.Until(
            async () => (await consumer.GetCommittedOffsetsAsync()).Values.ToArray(),
            offsets => offsets is [1]
        );
    }

    [Theory]
    [InlineData("is too large")]
    [InlineData("names a missing partition")]
    [InlineData("has no topic")]
    [InlineData("is cancelled")]
    [InlineData("fails in the partitioner")]
    public async Task A_transaction_cannot_commit_without_an_unawaited_send_that(string fault)
    {
        var topic = await Topic(1);
        await using var producer = Kafka.CreateProducer<string, string>(options =>
        {
            options.TransactionalId = Group;
            if (fault == "fails in the partitioner")
                options.Partitioner = (message, _) => message.Value == "credit" ? throw new FormatException() : 0;
        });
        KafkaMessage<string, string> refused = fault switch
        {
            "is too large" => new(topic, "k", new string('x', 2 << 20)),
            "names a missing partition" => new(topic, "k", "credit") { Partition = 9 },
            "has no topic" => new("", "k", "credit"),
            _ => new(topic, "k", "credit"),
        };
        await using (var transaction = await producer.BeginTransactionAsync(Token))
        {
            await producer.SendAsync(topic, "debit", Token);
            var send = producer.SendAsync(refused, new CancellationToken(canceled: fault == "is cancelled"));
            var failure = await Assert.ThrowsAsync<BrokerException>(() => transaction.CommitAsync(Token));
            Assert.Equal(TransactionFault.Abortable, failure.InTransaction);
            Assert.NotNull(await Record.ExceptionAsync(() => send));
        }

        await using var next = await producer.BeginTransactionAsync(Token);
        await producer.EnqueueAsync(topic, "k", "next", Token);
        await next.CommitAsync(Token);
        await using var reader = Kafka.CreateConsumer<string, string>(groupId: null);
        reader.Assign(new KafkaPartition(topic, 0));
        Assert.Equal("next", (await reader.ConsumeAsync(Token).FirstAsync()).Value);
    }

    [Fact]
    public async Task Admin_calls_take_effect_and_throw_their_errors()
    {
        var topic = await Topic(1, "0", "1");
        await Fails("TOPIC_ALREADY_EXISTS", Kafka.Admin.CreateTopicAsync(topic));
        await Fails("UNKNOWN_TOPIC_OR_PARTITION", Kafka.Admin.DescribeTopicAsync("missing"));
        await Fails("INVALID_CONFIG", Kafka.Admin.SetTopicConfigAsync(topic, "retention.ms", "soon"));
        await Fails("GROUP_ID_NOT_FOUND", Kafka.Admin.DeleteGroupAsync(Group));

        await Kafka.Admin.DeleteRecordsAsync(new(topic, 0), 1);
        Assert.Equal(new KafkaWatermarks(1, 2), await Kafka.Admin.GetWatermarksAsync(new(topic, 0)));
        await Kafka.Admin.SetTopicConfigAsync(topic, "retention.ms", "1234567");
        await TestWait.Until(
            () => Kafka.Admin.GetTopicConfigAsync(topic),
            config => config["retention.ms"] == "1234567"
        );
        await Kafka.Admin.CreatePartitionsAsync(topic, 3);
        await TestWait.Until(
            () => Kafka.Admin.DescribeTopicAsync(topic),
            description => description.Partitions.Count == 3
        );
        await Kafka.Admin.DeleteTopicAsync(topic);
        await TestWait.Until(() => Kafka.Admin.ListTopicsAsync(), topics => !topics.Contains(topic));

        static async Task Fails(string error, Task call) =>
            Assert.Equal(error, (await Assert.ThrowsAsync<BrokerException>(() => call)).ErrorName);
    }

    [Fact]
    public async Task Killing_the_leader_loses_reorders_and_duplicates_no_written_record()
    {
        var topic = await Topic(1);
        await using var producer = Kafka.CreateProducer<int, long>(options =>
            options.DeliveryTimeout = TimeSpan.FromMinutes(10)
        );
        await using var consumer = Kafka.CreateConsumer<int, long>(Group);
        var seen = new ConcurrentDictionary<long, long>();
        var reading = Read();
        var sent = 0;
        await producer.SendAsync(topic, 0, sent++, Token);
        await TestWait.Until(() => !seen.IsEmpty);
        var killing = Task.Run(() => Cluster.KillAndRestartLeader(topic));
        while (!killing.IsCompleted || sent < 100)
        {
            await producer.EnqueueAsync(topic, 0, sent++, Token);
            await Task.Delay(1);
        }

        await killing;
        await producer.FlushAsync(Token);
        await TestWait.Until(() => seen.Count >= sent);
        await consumer.DisposeAsync();
        await reading;
        Assert.Equal(sent, (await Kafka.Admin.GetWatermarksAsync(new(topic, 0))).High);
        Assert.All(seen, record => Assert.Equal(record.Key, record.Value));

        async Task Read()
        {
            await foreach (var record in consumer.ConsumeAsync(topic, Token))
                seen[record.Offset] = record.Value;
        }
    }
}
