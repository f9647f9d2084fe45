using System.Buffers;
using System.Text;
using Ottla.Testing;

namespace Ottla.Client.Tests.Typed;

/// <summary>The typed client when brokers, serializers and callbacks fail or stall.</summary>
public sealed class ClientFailureTests : IAsyncLifetime
{
    private EmbeddedKafka _kafka = null!;
    private KafkaClient _client = null!;

    public async ValueTask InitializeAsync()
    {
        _kafka = await EmbeddedKafka.StartAsync(options => options.Timeout = TestWait.Timeout);
        _client = _kafka.CreateClient(options =>
            options.RequestTimeout = options.ApiTimeout = options.Producer.DeliveryTimeout = TimeSpan.FromHours(1)
        );
        await _kafka.ProduceAsync("orders", ["0", "1", "2"]);
    }

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _kafka.DisposeAsync();
    }

    [Fact]
    public async Task The_failure_of_an_enqueued_record_is_thrown_once_by_the_next_flush_or_dispose()
    {
        var producer = _client.CreateProducer<string, string>();
        _kafka.Faults.FailNext("Produce", "TOPIC_AUTHORIZATION_FAILED", count: int.MaxValue);
        for (var i = 0; i < 2; i++)
            await producer.EnqueueAsync("orders", null, "rejected");
        var flush = producer.FlushAsync();
        Assert.StartsWith(
            "2 enqueued record(s) were not delivered",
            (await Assert.ThrowsAsync<BrokerException>(() => flush)).Message
        );
        await producer.FlushAsync();
        await producer.EnqueueAsync("orders", null, "rejected");
        await Assert.ThrowsAsync<BrokerException>(() => producer.DisposeAsync().AsTask());
        await Assert.ThrowsAsync<ObjectDisposedException>(() => producer.SendAsync("orders", "late"));
    }

    [Fact]
    public async Task Closing_a_producer_of_a_frozen_broker_fails_sent_queued_and_blocked_records()
    {
        var producer = _client.CreateProducer<string, byte[]>(options =>
            (options.BufferSize, options.BatchSize) = (10_000, 0)
        );
        await producer.SendAsync("orders", new byte[1]);
        _kafka.GetBroker(1).Freeze();
        var sends = Enumerable.Range(0, 20).Select(_ => producer.SendAsync("orders", new byte[1_000])).ToList();
        await producer.CloseAsync(TimeSpan.FromMilliseconds(50)).WaitAsync(TestWait.Timeout);
        foreach (var send in sends)
            await Assert.ThrowsAsync<BrokerException>(() => send.WaitAsync(TestWait.Timeout));
    }

    [Fact]
    public async Task Closing_a_consumer_of_a_frozen_broker_ends_its_loop_and_reports_the_missing_commit()
    {
        var consumer = _client.CreateConsumer<string, string>("billing", options =>
            options.AutoCommitInterval = TimeSpan.FromHours(1)
        );
        await using var records = consumer.ConsumeAsync("orders").GetAsyncEnumerator();
        for (var i = 0; i < 3; i++)
            await records.MoveNextAsync();
        _kafka.GetBroker(1).Freeze();
        var waiting = records.MoveNextAsync();
        await Assert.ThrowsAsync<BrokerException>(() =>
            consumer.CloseAsync(TimeSpan.FromMilliseconds(50)).WaitAsync(TestWait.Timeout)
        );
        Assert.False(await waiting);
    }

    [Fact]
    public async Task Finished_records_are_committed_while_the_loop_runs_and_after_a_failed_commit()
    {
        var fault = _kafka.Faults.FailNext("OffsetCommit", "COORDINATOR_NOT_AVAILABLE");
        var consumer = _client.CreateConsumer<string, string>("billing", options =>
            options.AutoCommitInterval = TimeSpan.FromMilliseconds(10)
        );
        var reading = consumer.ConsumeAsync("orders").ToListAsync();
        await _kafka.WaitForGroupAsync("billing", "orders");
        await consumer.CloseAsync();
        Assert.Equal((1, 3), (fault.Hits, (await reading).Count));
    }

    [Fact]
    public async Task A_revocation_callback_can_commit_while_closing_and_an_exception_of_a_callback_ends_the_loop()
    {
        var consumer = _client.CreateConsumer<string, string>("billing", options =>
        {
            options.AutoCommit = false;
            options.OnPartitionsAssigned = (_, _) => throw new FormatException();
            options.OnPartitionsRevoked = async (self, _) => await self.CommitAsync();
        });
        await Assert.ThrowsAsync<FormatException>(() => consumer.ConsumeAsync("orders").FirstAsync().AsTask());
        await consumer.ConsumeAsync("orders").Take(3).ToListAsync();
        Assert.Empty(await consumer.GetCommittedOffsetsAsync());
        _kafka.Faults.FailNext("OffsetCommit", "STALE_MEMBER_EPOCH");
        await consumer.CloseAsync();
        Assert.Equal(1, await _kafka.GetLagAsync("billing"));
    }

    [Fact]
    public async Task A_slow_loop_takes_part_in_a_rebalance_between_two_records_of_one_poll()
    {
        await _kafka.ProduceAsync("many", Enumerable.Repeat("slow", 400));
        var revoked = false;
        var consumer = _client.CreateConsumer<string, string>("billing", options =>
        {
            options.HeartbeatInterval = TimeSpan.FromMilliseconds(20);
            options.OnPartitionsRevoked = (_, _) =>
            {
                revoked = true;
                return default;
            };
        });
        await foreach (var record in consumer.ConsumeAsync("many"))
        {
            if (record.Offset == 0)
                await _kafka.Faults.ForceRebalanceAsync("billing");
            // One poll returned all records, so a consumer that rebalanced only between polls would reach the last
            // record first.
            Assert.NotEqual(399, record.Offset);
            if (revoked)
                break;
            await Task.Delay(100);
        }
    }

    [Fact]
    public async Task Records_keep_their_order_behind_a_slow_serializer_and_a_failed_preparation_skips_nothing()
    {
        var serde = new RegistrySerde();
        var producer = _client.CreateProducer<string, string>(options => options.ValueSerializer = serde);
        Task[] sends = [producer.SendAsync("slow", "first"), producer.SendAsync("slow", "second")];
        serde.Registered.SetResult();
        await Task.WhenAll(sends);

        var consumer = _client.CreateConsumer<string, string>("billing", options => options.ValueDeserializer = serde);
        await Assert.ThrowsAsync<IOException>(() => consumer.ConsumeAsync("slow").FirstAsync().AsTask());
        Assert.Equal(
            ["first v1", "second v1"],
            await consumer.ConsumeAsync("slow").Take(2).Select(record => record.Value).ToListAsync()
        );
    }

    [Fact]
    public async Task Enqueued_bytes_survive_the_reuse_of_the_caller_s_array_and_of_the_send_buffer()
    {
        var producer = _client.CreateProducer<int, byte[]>(options => options.BufferSize = 200_000);
        var random = new Random(7);
        var sizes = Enumerable
            .Range(0, 300)
            .Select(_ => random.Next(10) == 0 ? random.Next(50_000) : random.Next(5_000))
            .ToList();
        foreach (var (index, size) in sizes.Index())
        {
            var bytes = Enumerable.Repeat((byte)index, size).ToArray();
            await producer.EnqueueAsync("bytes", index, bytes);
            bytes.AsSpan().Fill((byte)~index);
        }

        await producer.FlushAsync();
        var records = await _kafka.ReadAllAsync("bytes");
        Assert.Equal(sizes, records.Select(record => record.ValueBytes!.Length));
        Assert.All(records, record => Assert.False(record.ValueBytes.ContainsAnyExcept((byte)record.Offset)));
    }

    /// <summary>
    /// Waits before its first record is serialized, and fails before its first record is deserialized.
    /// </summary>
    private sealed class RegistrySerde : IKafkaSerde<string>
    {
        private int _lookups;

        public TaskCompletionSource Registered { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public ValueTask PrepareAsync(
            string value,
            KafkaSerializationContext context,
            CancellationToken cancellationToken
        ) => value == "first" ? new(Registered.Task) : default;

        public void Serialize(string value, IBufferWriter<byte> destination, KafkaSerializationContext context)
        {
            context.Headers["schema"] = "v1";
            Encoding.UTF8.GetBytes(value, destination);
        }

        public ValueTask PrepareAsync(
            ReadOnlyMemory<byte> data,
            KafkaSerializationContext context,
            CancellationToken cancellationToken
        ) => _lookups++ == 0 ? throw new IOException("The registry is down.") : default;

        public string Deserialize(ReadOnlyMemory<byte> data, KafkaSerializationContext context) =>
            $"{Encoding.UTF8.GetString(data.Span)} {context.Headers["schema"]}";
    }
}
