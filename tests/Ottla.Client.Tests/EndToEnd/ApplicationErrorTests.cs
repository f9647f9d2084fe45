using Microsoft.Extensions.Logging.Abstractions;
using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Client.Producing;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using Ottla.TestSupport.Clients;

namespace Ottla.Client.Tests.EndToEnd;

/// <summary>Application errors affect only the records or clients involved.</summary>
public sealed class ApplicationErrorTests(SharedNode node) : IClassFixture<SharedNode>, IDisposable
{
    private readonly CancellationTokenSource _timeout = new(TimeSpan.FromMinutes(2), TimeProvider.System);

    [Fact]
    public async Task Delivery_failures_are_collected_again_after_an_abort_has_failed()
    {
        // A producer without a transactional ID cannot abort.
        await using var producer = new Producer(node.Options(), new ProducerOptions(), node.Platform);
        var failures = new DeliveryFailures(NullLogger.Instance);
        var transaction = new KafkaTransaction(producer, failures, context: null!, () => false);
        await Assert.ThrowsAsync<InvalidOperationException>(() => transaction.AbortAsync());

        var record = new ProducerRecord("t")
        {
            Caller = failures.Callers.BeginEnqueue(),
            FlushNumber = failures.NextFlushNumber,
        };
        failures.Add(record, new BrokerException(ErrorCode.RequestTimedOut, "The record has expired."));
        Assert.NotNull(failures.Take());
    }

    [Theory]
    [InlineData(CompressionType.None)]
    [InlineData(CompressionType.Gzip)]
    public async Task Oversized_records_fail_alone_and_later_in_flight_records_are_written_once_and_in_order(
        CompressionType codec
    )
    {
        var topic = await Create($"narrow-{codec}");
        await using var producer = new Producer(
            node.Options(),
            new ProducerOptions { BatchSizeBytes = 500, Compression = codec },
            node.Platform
        );
        var large = new byte[5_000];
        new Random(1).NextBytes(large);
        var sent = Enumerable
            .Range(1, 2_000)
            .Select(number =>
                producer.Send(new ProducerRecord(topic) { Value = number % 200 == 0 ? large : new byte[50] })
            )
            .ToList();
        await Assert.ThrowsAsync<BrokerException>(() => Task.WhenAll(sent));
        var written = await Task.WhenAll(sent.Where(delivery => delivery.IsCompletedSuccessfully));
        Assert.Equal(Enumerable.Range(0, 1_990), written.Select(delivery => (int)delivery.Offset.Value));
    }

    [Theory]
    [InlineData(null)]
    [InlineData("survivor")]
    public async Task A_running_producer_writes_each_record_once_to_a_recreated_topic(string? transactionalId)
    {
        var topic = $"recreated-{transactionalId}";
        using var admin = new AdminClient(node.Options(), node.Platform);
        var options = new ProducerOptions { BatchSizeBytes = 500, TransactionalId = transactionalId };
        await using var producer = new Producer(node.Options(), options, node.Platform);
        if (transactionalId is not null)
            await producer.InitTransactions();
        for (var incarnation = 0; incarnation < 2; incarnation++)
        {
            await Create(topic);
            if (transactionalId is not null)
                producer.BeginTransaction();
            var sent = Enumerable
                .Range(0, 100)
                .Select(_ => producer.Send(new ProducerRecord(topic) { Value = new byte[50] }));
            Assert.Equal(
                Enumerable.Range(0, 100),
                (await Task.WhenAll(sent)).Select(delivery => (int)delivery.Offset.Value)
            );
            if (transactionalId is not null)
            {
                await producer.CommitTransaction();
                // The marker is written after the commit returns, and could otherwise reach the recreated topic.
                var latest = new Dictionary<TopicPartition, long> { [new(topic, 0)] = -1 };
                await TestWait.Until(() => admin.ListOffsets(latest), ends => ends.Values.Single().Offset.Value == 101);
            }

            (await admin.DeleteTopics([topic]))[0].ThrowIfFailed();
        }
    }

    [Fact]
    public async Task An_observer_exception_fails_the_next_send_and_does_not_block_a_flush()
    {
        var topic = await Create("observed");
        await using var producer = new Producer(node.Options(), new ProducerOptions(), node.Platform);
        await producer.Enqueue(new ProducerRecord(topic), new ThrowingCallbacks());
        await producer.Flush(_timeout.Token);
        Assert.Contains(
            "delivery callback",
            (await Assert.ThrowsAsync<BrokerException>(() => producer.Send(new ProducerRecord(topic)))).Message,
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData(GroupProtocol.Classic)]
    [InlineData(GroupProtocol.Consumer)]
    public async Task Partitions_are_revoked_even_if_the_commit_in_the_listener_is_rejected(GroupProtocol protocol)
    {
        string[] topics = [await Create($"old-{protocol}"), await Create($"new-{protocol}")];
        await using var consumer = new Consumer(
            node.Options(),
            new ConsumerOptions { GroupId = topics[0], GroupProtocol = protocol },
            node.Platform
        );
        foreach (var topic in topics)
        {
            consumer.Subscribe([topic], new ThrowingCallbacks());
            while (!consumer.Assignment.SequenceEqual([new(topic, 0)]))
                await consumer.Poll(100, _timeout.Token);
        }
    }

    [Fact]
    public async Task A_duplicate_instance_id_fences_the_first_consumer()
    {
        var topic = await Create("twins");
        var options = new ConsumerOptions
        {
            GroupId = topic,
            GroupInstanceId = "twin",
            HeartbeatIntervalMs = 100,
            AutoCommit = false,
        };
        await using Consumer first = new(node.Options(), options, node.Platform),
            second = new(node.Options(), options, node.Platform);
        foreach (var consumer in new[] { first, second })
        {
            consumer.Subscribe([topic]);
            while (consumer.Assignment.Count == 0)
                await consumer.Poll(100, _timeout.Token);
        }

        Assert.Equal(
            ErrorCode.FencedInstanceId,
            (await Assert.ThrowsAsync<BrokerException>(() => first.Poll(60_000).AsTask())).Code
        );
    }

    public void Dispose() => _timeout.Dispose();

    private async Task<string> Create(string topic)
    {
        using var admin = new AdminClient(node.Options(), node.Platform);
        (
            await admin.CreateTopics([
                new NewTopic(topic)
                {
                    Partitions = 1,
                    Configs = new Dictionary<string, string?> { ["max.message.bytes"] = "2000" },
                },
            ])
        )[0].ThrowIfFailed();
        return topic;
    }

    private sealed class ThrowingCallbacks : IRebalanceListener, IDeliveryObserver
    {
        public ValueTask Assigned(IReadOnlyCollection<TopicPartition> partitions) => default;

        public ValueTask Revoked(IReadOnlyCollection<TopicPartition> partitions) =>
            throw new BrokerException(ErrorCode.IllegalGeneration);

        public void Delivered(ProducerRecord record, in Delivery delivery) =>
            throw new InvalidOperationException("delivered");

        public void Failed(ProducerRecord record, BrokerException why) => throw new InvalidOperationException("failed");
    }
}
