using System.Text.RegularExpressions;
using Ottla.Histories.Clients;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Platform;

namespace Ottla.Client.Tests.Typed;

public sealed class OttlaProgressTests(OttlaCluster cluster) : ProgressContract(cluster), IClassFixture<OttlaCluster>;

[Trait("Category", "Exhaustive")]
[Trait("Needs", "Kafka")]
public sealed class ApacheKafkaProgressTests(ApacheKafka cluster)
    : ProgressContract(cluster),
        IClassFixture<ApacheKafka>;

/// <summary>On any cluster, the typed client keeps to the requested partitions, and none of them starves.</summary>
public abstract class ProgressContract(ITestCluster cluster) : SharedClusterTests(cluster)
{
    [Theory]
    [InlineData("beginning", 0)]
    [InlineData("time", 0)]
    [InlineData("offset", 1)]
    [InlineData("end", 4)]
    public async Task A_seek_outlasts_a_later_assignment(string target, int first)
    {
        var partition = new KafkaPartition(await Topic(1, "0", "1", "2", "3"), 0);
        await Kafka.Admin.SetCommittedOffsetsAsync(Group, new Dictionary<KafkaPartition, long> { [partition] = 2 });
        await using var consumer = Kafka.CreateConsumer<string, string>(Group);
        consumer.Assign(partition);
        Action seek = target switch
        {
            "beginning" => () => consumer.SeekToBeginning(partition),
            "time" => () => consumer.Seek(partition, DateTimeOffset.UnixEpoch),
            "offset" => () => consumer.Seek(partition, 1),
            _ => () => consumer.SeekToEnd(partition),
        };
        seek();
        consumer.Assign(partition);
        var records = await consumer.ConsumeToEndAsync(partition.Topic, Token).ToListAsync();
        Assert.Equal(Enumerable.Range(first, 4 - first), records.Select(record => (int)record.Offset));
    }

    [Fact]
    public async Task Automatic_commits_continue_after_a_seek_behind_an_explicit_commit()
    {
        var partition = new KafkaPartition(await Topic(1, "0", "1", "2", "3", "4"), 0);
        await using var consumer = Kafka.CreateConsumer<string, string>(Group);
        await foreach (var record in consumer.ConsumeAsync(partition.Topic, Token))
        {
            if (record.Offset == 3)
                break;
            await consumer.CommitAsync(new Dictionary<KafkaPartition, long> { [partition] = 5 });
            consumer.Seek(partition, 3);
        }

        Assert.Equal(3, (await consumer.GetCommittedOffsetsAsync())[partition]);
    }

    [Fact]
    public async Task A_record_above_the_fetch_size_is_read_beside_a_busy_partition()
    {
        const int Batches = 20;
        var partitions = await PartitionsOfOneBroker(2);
        await WriteBatches(partitions[0], Batches, bytes: 6_000);
        await WriteBatches(partitions[1], count: 1, bytes: 30_000);
        await using var consumer = Kafka.CreateConsumer<string, string>(groupId: null, options =>
            options.MaxPartitionFetchSize = 10_000
        );
        consumer.Assign(partitions);
        Array.ForEach(partitions, partition => consumer.Seek(partition, 0));
        var before = await consumer
            .ConsumeAsync(Token)
            .TakeWhile(record => record.TopicPartition == partitions[0])
            .CountAsync();
        Assert.InRange(before, 0, 2);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_backlog_does_not_wait_for_the_long_poll_of_an_idle_partition(bool isParallel)
    {
        const int Batches = 30;
        var partitions = await PartitionsOfOneBroker(2);
        await WriteBatches(partitions[0], Batches, bytes: 300);
        await using var consumer = Kafka.CreateConsumer<string, string>(groupId: null, options =>
        {
            options.FetchMaxWait = 10 * TestWait.Timeout;
            options.MaxPartitionFetchSize = 2_000;
            options.MaxPollRecords = 1;
        });
        consumer.Assign(partitions);
        var handled = 0;
        var reading = isParallel
            ? consumer.ProcessAsync((_, _) => Handle(), new() { MaxConcurrency = 1, MaxInFlight = 1 }, Token)
            : Read();
        await TestWait.Until(() => Volatile.Read(ref handled) == Batches);
        await consumer.CloseAsync();
        await reading;

        async Task Read()
        {
            await foreach (var _ in consumer.ConsumeAsync(Token))
                await Handle();
        }

        // The handler is slower than the broker, so that the partition's buffer fills.
        async Task Handle()
        {
            await Task.Delay(10);
            Interlocked.Increment(ref handled);
        }
    }

    /// <summary>A backoff in each poll would make the read last much longer than the test's timeout.</summary>
    [Fact]
    public async Task A_partition_that_does_not_exist_slows_no_other()
    {
        const int Count = 2_000;
        var topic = await Topic(1, [.. Enumerable.Repeat("v", Count)]);
        await using var consumer = Kafka.CreateConsumer<string, string>(Group, options => options.MaxPollRecords = 1);
        consumer.Assign(new KafkaPartition(topic, 0), new KafkaPartition(topic, 7));
        Assert.Equal(
            Count,
            await consumer.ConsumeAsync(Token).Take(Count).CountAsync().AsTask().WaitAsync(TestWait.Timeout)
        );
    }

    [Fact]
    public async Task A_pattern_does_not_recreate_a_deleted_topic()
    {
        var (kept, deleted) = (await Topic(2), await Topic(1));
        await using var leader = Kafka.CreateConsumer<string, string>(Group, options => options.AutoCommit = false);
        await using var newcomer = Kafka.CreateConsumer<string, string>(Group);
        // The leader neither fetches nor commits the topic, so it still has the name when it joins again.
        leader.Pause(new KafkaPartition(deleted, 0));
        leader.Subscribe(new Regex($"^({kept}|{deleted})$"));
        List<Task> loops = [leader.ConsumeAsync(Token).CountAsync().AsTask()];
        await TestWait.Until(() => leader.GetPositionsAsync(Token), positions => positions.Count == 3);
        await Kafka.Admin.DeleteTopicAsync(deleted);
        await TestWait.Until(() => Kafka.Admin.ListTopicsAsync(), topics => !topics.Contains(deleted));

        loops.Add(newcomer.ConsumeAsync(kept, Token).CountAsync().AsTask());
        await TestWait.Until(() => newcomer.Assignment.Count == 1);
        await Task.WhenAll(leader.CloseAsync(), newcomer.CloseAsync());
        await Task.WhenAll(loops);
        // The controller handles this after any creation that the rebalance has requested.
        await Kafka.Admin.CreateTopicAsync(deleted);
    }

    [Fact]
    public async Task A_share_loop_gets_only_its_own_topics_and_leaves_the_records_of_the_previous_loop()
    {
        var (first, second) = (await Topic(1, "0", "1", "2"), await Topic(1, "other"));
        await Kafka.Admin.SetGroupConfigAsync(Group, "share.auto.offset.reset", "earliest");
        await using var worker = Kafka.CreateShareConsumer<string, string>(Group);
        await worker.ConsumeAsync(first, Token).FirstAsync();
        Assert.Equal("other", (await worker.ConsumeAsync(second, Token).FirstAsync()).Value);
        var again = await worker.ConsumeAsync(first, Token).Take(3).ToListAsync();
        Assert.Equal(["0", "1", "2"], again.Select(record => record.Value).Order());
    }

    [Fact]
    public async Task A_share_consumer_gets_its_assignment_again_if_the_response_is_lost()
    {
        var topic = await Topic(1, "job");
        var topicId = new byte[Uuid.Size];
        (await Kafka.Admin.DescribeTopicAsync(topic)).Id.Write(topicId);
        await Kafka.Admin.SetGroupConfigAsync(Group, "share.auto.offset.reset", "earliest");
        var assignments = 0;
        using var transport = new OsTransport(polls: false);
        var losing = new FaultyTransport(transport, (api, response) =>
        {
            var hasAssignment = api == ApiKey.ShareGroupHeartbeat && response.Span.IndexOf(topicId) >= 0;
            return new(!hasAssignment || ++assignments > 1);
        });
        await using var client = new KafkaClient(
            new KafkaClientOptions { BootstrapServers = Cluster.BootstrapServers },
            loggerFactory: null,
            new ShutdownBudget(TimeProvider.System),
            ClientPlatform.System with
            {
                Transport = losing,
            }
        );
        var job = client.CreateShareConsumer<string, string>(Group).ConsumeAsync(topic, Token).FirstAsync();
        Assert.Equal("job", (await job.AsTask().WaitAsync(TestWait.Timeout)).Value);
        Assert.InRange(assignments, 2, int.MaxValue);
    }

    private async Task<KafkaPartition[]> PartitionsOfOneBroker(int count)
    {
        const int BrokersMax = 3;
        var topic = await Topic(count * BrokersMax);
        var description = await TestWait.Until(
            () => Kafka.Admin.DescribeTopicAsync(topic),
            described => described.Partitions.All(partition => partition.Leader >= 0)
        );
        var ofOneLeader = description
            .Partitions.Index()
            .GroupBy(entry => entry.Item.Leader)
            .MaxBy(group => group.Count())!;
        return [.. ofOneLeader.Take(count).Select(entry => new KafkaPartition(topic, entry.Index))];
    }

    private async Task WriteBatches(KafkaPartition to, int count, int bytes)
    {
        await using var producer = Kafka.CreateProducer<string, string>(options => options.Linger = TimeSpan.Zero);
        for (var i = 0; i < count; i++)
            await producer.SendAsync(new(to.Topic, null, new string('x', bytes)) { Partition = to.Partition }, Token);
    }
}
