using System.Buffers;
using Ottla.Client.Producing.Transactions;

namespace Ottla.Client.Tests.Typed;

/// <summary>What a flush, a commit and a close promise while other callers use the same producer.</summary>
public sealed class SharedProducerTests : OwnClusterTests
{
    private static readonly KafkaMessage<string, string> WithoutKey = new("compacted", null, "refused");

    [Fact]
    public async Task A_flush_does_not_wait_for_later_records()
    {
        await CreateTopics("t", "later");
        var producer = NewProducer();
        await producer.SendAsync("later", "metadata");
        using var earlier = Broker.Faults.DelayNext("Produce", Forever, topic: "t");
        using var later = Broker.Faults.DelayNext("Produce", Forever, topic: "later");
        await producer.EnqueueAsync("t", "k", "earlier");
        var flush = producer.FlushAsync(Stop.Token);
        await earlier.WaitAsync();
        var send = producer.SendAsync("later", "v");
        Assert.False(flush.IsCompleted);
        earlier.Dispose();
        await flush.WaitAsync(TestWait.Timeout);
        Assert.False(send.IsCompleted);
    }

    [Fact]
    public async Task A_second_close_ends_only_after_the_first()
    {
        await CreateTopics("t");
        var producer = NewProducer();
        using var held = Broker.Faults.DelayNext("Produce", Forever, topic: "t");
        await producer.EnqueueAsync("t", "k", "v");
        var first = producer.CloseAsync(Forever, Stop.Token);
        var second = producer.CloseAsync(Forever, Stop.Token);
        await held.WaitAsync();
        Assert.False(second.IsCompleted);
        held.Dispose();
        await Task.WhenAll(first, second);
    }

    [Fact]
    public async Task An_abort_fails_a_send_in_its_serializer()
    {
        await CreateTopics("t");
        var serializer = new HeldSerializer();
        var producer = NewProducer(options => (options.ValueSerializer, options.TransactionalId) = (serializer, "x"));
        var transaction = await producer.BeginTransactionAsync();
        var send = producer.SendAsync("t", "held");
        var abort = transaction.AbortAsync(Stop.Token);
        serializer.Release.SetResult();
        await abort;
        Assert.Contains("aborted before", (await Assert.ThrowsAsync<BrokerException>(() => send)).Message);

        transaction = await producer.BeginTransactionAsync();
        await producer.SendAsync("t", "next");
        await transaction.CommitAsync(Stop.Token);
    }

    [Theory]
    [InlineData("flush")]
    [InlineData("commit")]
    [InlineData("close")]
    public async Task A_send_that_waits_for_its_serializer_or_for_metadata_is_awaited_by(string operation)
    {
        await CreateTopics("t", "u");
        var serializer = new HeldSerializer();
        var producer = NewProducer(options =>
        {
            options.ValueSerializer = serializer;
            options.Linger = TestWait.Timeout;
            options.TransactionalId = operation == "commit" ? "x" : null;
        });
        var transaction = operation == "commit" ? await producer.BeginTransactionAsync() : null;
        using var metadata = Broker.Faults.DelayNext("Metadata", Forever, topic: "u");
        Task[] sends = [producer.SendAsync("t", "held"), producer.SendAsync("u", "v")];
        var ending = operation switch
        {
            "flush" => producer.FlushAsync(Stop.Token),
            "commit" => transaction!.CommitAsync(Stop.Token),
            _ => producer.CloseAsync(Forever, Stop.Token),
        };
        await metadata.WaitAsync();
        metadata.Dispose();
        await sends[1];
        Assert.False(ending.IsCompleted);
        serializer.Release.SetResult();
        await ending;
        Assert.Equal("held", Assert.Single(await Broker.WaitForRecordsAsync("t", 1)).Value);
        await sends[0];
    }

    [Fact]
    public async Task Records_stop_lingering_when_a_send_waits_for_their_memory()
    {
        await CreateTopics("t");
        await using var client = NewClient(options => options.Properties["buffer.memory"] = "3000");
        var producer = client.CreateProducer<string, string>(options =>
            options.Linger = TestWait.Timeout + TimeSpan.FromSeconds(20)
        );
        var sends = Enumerable.Range(0, 5).Select(_ => producer.SendAsync("t", new string('x', 1000))).ToList();
        await producer.FlushAsync(Stop.Token);
        Assert.Equal([0, 1, 2, 3, 4], (await Task.WhenAll(sends)).Select(delivery => delivery.Offset));
    }

    [Fact]
    public async Task Every_concurrent_flush_reports_a_lost_record_and_the_next_one_does_not()
    {
        var producer = await ProducerWithCompactedTopic();
        using var held = Broker.Faults.DelayNext("Produce", Forever);
        await producer.EnqueueAsync(WithoutKey);
        Task[] flushes = [producer.FlushAsync(), producer.FlushAsync(), producer.FlushAsync()];
        held.Dispose();
        foreach (var flush in flushes)
            Assert.Contains("1 enqueued record", (await Assert.ThrowsAsync<BrokerException>(() => flush)).Message);
        await producer.FlushAsync();
    }

    [Theory]
    [InlineData("flush", false)]
    [InlineData("flush", true)]
    [InlineData("close", false)]
    public async Task A_caller_learns_of_its_lost_record_after_another_callers_flush(string ending, bool sharesParent)
    {
        var producer = await ProducerWithCompactedTopic();
        if (sharesParent)
            await producer.EnqueueAsync("t", "k", "parent");
        var enqueued = new TaskCompletionSource();
        var other = Task.Run(async () =>
        {
            await enqueued.Task;
            await producer.EnqueueAsync("t", "k", "other");
            await Assert.ThrowsAsync<BrokerException>(() => producer.FlushAsync());
        });
        await producer.EnqueueAsync(WithoutKey);
        enqueued.SetResult();
        await other;
        var own = ending == "flush" ? producer.FlushAsync() : producer.CloseAsync();
        Assert.Contains("topic compacted", (await Assert.ThrowsAsync<BrokerException>(() => own)).Message);
        if (ending == "flush")
            await producer.FlushAsync();
    }

    [Fact]
    public async Task A_caller_that_enqueues_in_an_async_method_learns_of_its_lost_record_until_the_next_one()
    {
        var producer = await ProducerWithCompactedTopic();
        await Enqueue(WithoutKey);
        await Task.Run(async () =>
        {
            await producer.EnqueueAsync("t", "k", "other");
            await Assert.ThrowsAsync<BrokerException>(() => producer.FlushAsync());
            await producer.EnqueueAsync("t", "k", "other");
            await producer.FlushAsync();
        });
        await Assert.ThrowsAsync<BrokerException>(Flush);
        await Enqueue(new("t", "k", "good"));
        await Flush();

        async Task Enqueue(KafkaMessage<string, string> message) => await producer.EnqueueAsync(message);

        async Task Flush() => await producer.FlushAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_request_that_enqueues_in_an_async_method_learns_of_its_lost_record(bool enqueuesDirectlyToo)
    {
        var producer = await ProducerWithCompactedTopic();
        var request = new AsyncLocal<string> { Value = "own" };
        await Enqueue(WithoutKey);
        await Assert.ThrowsAsync<BrokerException>(RunOtherRequest);
        await RunOtherRequest();
        if (enqueuesDirectlyToo)
            await producer.EnqueueAsync("t", "k", "direct");
        await Assert.ThrowsAsync<BrokerException>(Flush);
        await Enqueue(new("t", "k", "good"));
        await Flush();

        async Task RunOtherRequest()
        {
            request.Value = "other";
            await Enqueue(new("t", "k", "other"));
            await Flush();
        }

        async Task Enqueue(KafkaMessage<string, string> message) => await producer.EnqueueAsync(message);

        async Task Flush() => await producer.FlushAsync();
    }

    [Fact]
    public async Task A_task_that_has_been_told_of_a_lost_record_does_not_end_it_for_its_parent()
    {
        var producer = await ProducerWithCompactedTopic();
        await producer.EnqueueAsync(WithoutKey);
        await Task.Run(async () =>
        {
            var flush = producer.FlushAsync();
            await Assert.ThrowsAsync<BrokerException>(() => flush);
            await producer.EnqueueAsync("t", "k", "other");
            await producer.FlushAsync();
        });
        var own = producer.FlushAsync();
        await Assert.ThrowsAsync<BrokerException>(() => own);
        await producer.FlushAsync();
    }

    [Fact]
    public async Task A_flush_leaves_the_failure_of_a_later_record_to_the_next_flush()
    {
        var serializer = new HeldSerializer();
        var producer = await ProducerWithCompactedTopic(options => options.ValueSerializer = serializer);
        var send = producer.SendAsync("t", "held");
        var flush = producer.FlushAsync(Stop.Token);
        await producer.EnqueueAsync(WithoutKey);
        await Logs.WaitFor("was not delivered");
        serializer.Release.SetResult();
        await Task.WhenAll(send, flush);
        await Assert.ThrowsAsync<BrokerException>(() => producer.FlushAsync());
    }

    [Fact]
    public async Task A_cancelled_flush_leaves_its_failures_to_the_close()
    {
        var serializer = new HeldSerializer();
        var producer = await ProducerWithCompactedTopic(options => options.ValueSerializer = serializer);
        await producer.EnqueueAsync(WithoutKey);
        var send = producer.SendAsync("t", "held");
        var flush = producer.FlushAsync(Stop.Token);
        await Logs.WaitFor("was not delivered");
        await Stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => flush);
        serializer.Release.SetResult();
        await Assert.ThrowsAsync<BrokerException>(() => producer.CloseAsync());
        await send;
    }

    [Fact]
    public async Task A_close_does_not_outlast_its_timeout_for_a_serializer_that_never_returns()
    {
        await CreateTopics("t");
        var serializer = new HeldSerializer();
        var producer = NewProducer(options => options.ValueSerializer = serializer);
        var send = producer.SendAsync("t", "held");
        await producer.CloseAsync(TimeSpan.Zero).WaitAsync(TestWait.Timeout);
        serializer.Release.SetResult();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => send);
    }

    [Fact]
    public async Task A_commit_fails_if_a_send_that_began_during_its_wait_is_refused()
    {
        await CreateTopics("t", "u");
        var serializer = new HeldSerializer();
        var producer = NewProducer(options => (options.ValueSerializer, options.TransactionalId) = (serializer, "x"));
        await using var transaction = await producer.BeginTransactionAsync();
        using var held = Broker.Faults.DelayNext("Produce", Forever);
        var first = producer.SendAsync("t", "first");
        var commit = transaction.CommitAsync(Stop.Token);
        var late = producer.SendAsync("u", "held");
        held.Dispose();
        await first;
        serializer.Release.SetException(new IOException());
        Assert.Equal(
            TransactionFault.Abortable,
            (await Assert.ThrowsAsync<BrokerException>(() => commit)).InTransaction
        );
        await Assert.ThrowsAsync<IOException>(() => late);
    }

    [Fact]
    public async Task A_commit_waits_for_offsets_that_were_not_awaited()
    {
        await CreateTopics("t");
        var producer = NewProducer(options => options.TransactionalId = "x");
        var group = Kafka.CreateConsumer<string, string>("g").GroupMetadata;
        await using var transaction = await producer.BeginTransactionAsync();
        using var held = Broker.Faults.DelayNext("TxnOffsetCommit", Forever);
        var sending = transaction.SendOffsetsAsync(group, new Dictionary<KafkaPartition, long> { [new("t", 0)] = 7 });
        var commit = transaction.CommitAsync(Stop.Token);
        await held.WaitAsync();
        Assert.False(commit.IsCompleted);
        held.Dispose();
        await Task.WhenAll(sending, commit);
        await TestWait.Until(Committed, offset => offset == 7);
    }

    private IKafkaProducer<string, string> NewProducer(
        Action<KafkaProducerOptions<string, string>>? configure = null
    ) => Kafka.CreateProducer(configure);

    private async Task<IKafkaProducer<string, string>> ProducerWithCompactedTopic(
        Action<KafkaProducerOptions<string, string>>? configure = null
    )
    {
        await CreateTopics("t");
        await Broker.CreateTopicAsync(
            "compacted",
            config: new Dictionary<string, string> { ["cleanup.policy"] = "compact" }
        );
        return NewProducer(configure);
    }

    private async Task CreateTopics(params string[] names)
    {
        foreach (var name in names)
            await Broker.CreateTopicAsync(name);
    }

    /// <summary>Holds the value "held" until the test releases it.</summary>
    private sealed class HeldSerializer : IKafkaSerializer<string>
    {
        public TaskCompletionSource Release { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public ValueTask PrepareAsync(
            string value,
            KafkaSerializationContext context,
            CancellationToken cancellationToken
        ) => value == "held" ? new(Release.Task) : default;

        public void Serialize(string value, IBufferWriter<byte> destination, KafkaSerializationContext context) =>
            KafkaSerializers.String.Serialize(value, destination, context);
    }
}
