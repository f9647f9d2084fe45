using Ottla.Testing;

namespace Ottla.Client.Tests.Typed;

/// <summary>A consumer keeps reading while other requests wait, and its commits keep their order.</summary>
public sealed class SlowResponseTests : OwnClusterTests
{
    private static readonly KafkaPartition First = new("t", 0);
    private static readonly KafkaPartition Second = new("t", 1);

    /// <summary>No request times out, so a loop that waits for a held response fails the test.</summary>
    private KafkaClient Patient =>
        field ??= NewClient(options => options.Properties["request.timeout.ms"] = $"{Forever.TotalMilliseconds}");

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_slow_commit_does_not_stop_the_loop_and_is_not_the_last(bool isAutomatic)
    {
        await using var client = Patient;
        var consumer = client.CreateConsumer<string, string>("g");
        await using var records = await BeginReading(consumer);
        using var held = Broker.Faults.DelayNext("OffsetCommit", Forever);
        var commit = isAutomatic ? Task.CompletedTask : consumer.CommitAsync(Offsets(0));
        var next = records.MoveNextAsync().AsTask();
        await held.WaitAsync();
        await Broker.ProduceAsync(new EmbeddedRecord("t") { Value = "1", Partition = 0 });
        Assert.True(await next.WaitAsync(TestWait.Timeout));
        await Read(records, "2");
        held.Dispose();
        await commit;
        await consumer.CloseAsync();
        Assert.Equal(2, await Committed());
    }

    [Fact]
    public async Task A_commit_that_is_retried_does_not_overtake_a_later_one()
    {
        await Broker.CreateTopicAsync("t");
        var consumer = Kafka.CreateConsumer<string, string>("g");
        Broker.Faults.FailNext("OffsetCommit", "COORDINATOR_LOAD_IN_PROGRESS");
        await Task.WhenAll(consumer.CommitAsync(Offsets(1)), consumer.CommitAsync(Offsets(2)));
        Assert.Equal(2, await Committed());
    }

    [Fact]
    public async Task A_revocation_waits_for_the_commit_in_flight()
    {
        var committedAtRevocation = new TaskCompletionSource<long>();
        var consumer = Kafka.CreateConsumer<string, string>("g", options =>
        {
            options.AutoCommit = false;
            options.OnPartitionsRevoked = async (_, _) => committedAtRevocation.TrySetResult(await Committed());
        });
        await using var records = await BeginReading(consumer);
        Broker.Faults.FailNext("OffsetCommit", "COORDINATOR_LOAD_IN_PROGRESS", count: 2);
        var commit = consumer.CommitAsync(Offsets(1));
        await Task.WhenAll(consumer.UnsubscribeAsync(), commit);
        Assert.Equal(1, await committedAtRevocation.Task);
    }

    [Fact]
    public async Task A_close_reports_a_commit_that_never_ends()
    {
        var consumer = Kafka.CreateConsumer<string, string>("g");
        await using var records = await BeginReading(consumer);
        using var held = Broker.Faults.DelayNext("OffsetCommit", Forever);
        var next = records.MoveNextAsync();
        await held.WaitAsync();
        await Assert.ThrowsAsync<BrokerException>(() => consumer.CloseAsync(TimeSpan.FromMilliseconds(50)));
        Assert.False(await next);
    }

    [Theory]
    [InlineData("JoinGroup")]
    [InlineData("SyncGroup")]
    public async Task A_cooperative_member_reads_during_a_rebalance_and_commits_when_it_closes(string slowApi)
    {
        await using var client = NewClient(options =>
            options.Properties["partition.assignment.strategy"] = "cooperative-sticky"
        );
        var consumer = client.CreateConsumer<string, string>("g");
        await using var records = await BeginReading(consumer);
        await Broker.CreateTopicAsync("u");
        using var held = Broker.Faults.DelayNext(slowApi, Forever);
        consumer.Subscribe("t", "u");
        var next = records.MoveNextAsync().AsTask();
        await held.WaitAsync();
        await Broker.ProduceAsync(new EmbeddedRecord("t") { Value = "1", Partition = 0 });
        Assert.True(await next.WaitAsync(TestWait.Timeout));
        await Read(records, "2");

        var closing = consumer.CloseAsync();
        if (slowApi == "SyncGroup")
        {
            // The group has a new generation already, so the commit is refused until the member has it too.
            await Broker.Faults.DelayNext("OffsetCommit", TimeSpan.FromMilliseconds(1), count: 2).WaitAsync();
            held.Dispose();
        }

        await closing;
        Assert.Equal(2, await Committed());
    }

    [Theory]
    [InlineData("ListOffsets")]
    [InlineData("OffsetFetch")]
    [InlineData("Metadata")]
    public async Task A_slow_lookup_for_a_new_partition_does_not_stop_the_others(string slowApi)
    {
        await using var client = Patient;
        var consumer = client.CreateConsumer<string, string>("g", options => options.AutoCommit = false);
        consumer.Assign(First);
        await using var records = await BeginReading(consumer, subscribes: false);
        var producer = Kafka.CreateProducer<string, string>();
        await producer.SendAsync(new("t", null, "1") { Partition = 0 });
        Assert.True(await records.MoveNextAsync());
        using var held = Broker.Faults.DelayNext(slowApi, Forever);
        consumer.Assign(First, Second);
        var next = records.MoveNextAsync().AsTask();
        await held.WaitAsync();
        await producer.SendAsync(new("t", null, "2") { Partition = 0 });
        Assert.True(await next.WaitAsync(TestWait.Timeout));
        Assert.Equal("2", records.Current.Value);
    }

    [Theory]
    [InlineData("ConsumerGroupHeartbeat")]
    [InlineData("ShareGroupHeartbeat")]
    public async Task A_close_leaves_the_group_although_the_response_to_the_join_has_not_arrived(string api)
    {
        await Broker.CreateTopicAsync("t");
        // The coordinator must be ready, so that the held response is a successful one.
        await Kafka.Admin.SetCommittedOffsetsAsync("other", Offsets(0));
        using var join = Broker.Faults.DelayNext(api, Forever, afterProcessing: true);
        var consumer = Kafka.CreateConsumer<string, string>("g", options =>
            options.GroupProtocol = KafkaGroupProtocol.Consumer
        );
        var worker = Kafka.CreateShareConsumer<string, string>("g");
        var isShare = api == "ShareGroupHeartbeat";
        var reading = (isShare ? worker.ConsumeAsync("t") : consumer.ConsumeAsync("t")).CountAsync();
        await join.WaitAsync();
        using var leave = Broker.Faults.DelayNext(api, TimeSpan.FromMilliseconds(1));
        var closing = isShare ? worker.CloseAsync() : consumer.CloseAsync();
        // This lets a close that does not leave end first. One that leaves waits behind the held response.
        await Task.WhenAny(closing, Task.Delay(200));
        join.Dispose();
        await closing;
        await reading;
        Assert.Equal(1, leave.Hits);
        if (!isShare)
            Assert.Empty((await Kafka.Admin.DescribeGroupAsync("g")).Members);
    }

    private static Dictionary<KafkaPartition, long> Offsets(long offset) => new() { [First] = offset };

    /// <summary>Returns a loop whose current record is the first one of the first partition.</summary>
    private async Task<IAsyncEnumerator<KafkaRecord<string, string>>> BeginReading(
        IKafkaConsumer<string, string> consumer,
        bool subscribes = true
    )
    {
        await Broker.CreateTopicAsync("t", 2);
        if (subscribes)
            consumer.Subscribe("t");
        var records = consumer.ConsumeAsync(Stop.Token).GetAsyncEnumerator();
        await Read(records, "0");
        return records;
    }

    private async Task Read(IAsyncEnumerator<KafkaRecord<string, string>> records, string value)
    {
        await Broker.ProduceAsync(new EmbeddedRecord("t") { Value = value, Partition = 0 });
        Assert.True(await records.MoveNextAsync());
        Assert.Equal(value, records.Current.Value);
    }
}
