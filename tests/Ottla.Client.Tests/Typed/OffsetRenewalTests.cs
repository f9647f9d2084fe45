using Ottla.Client.Consuming;
using Ottla.Client.Settings;
using Ottla.Network;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Platform;

namespace Ottla.Client.Tests.Typed;

/// <summary>
/// The offsets of a group without members expire unless they are committed again, which must not undo a reset.
/// </summary>
public sealed class OffsetRenewalTests : OwnClusterTests
{
    private static readonly KafkaPartition Partition = new("t", 0);
    private readonly SkippingTime _time = new();

    [Fact]
    public async Task A_typed_consumer_with_assigned_partitions_renews_its_unchanged_offsets()
    {
        await WriteRecord();
        var options = new KafkaClientOptions { BootstrapServers = Broker.BootstrapServers };
        options.Consumer.AutoCommitInterval = TimeSpan.FromMilliseconds(20);
        await using var client = new KafkaClient(
            options,
            Logs,
            new ShutdownBudget(_time),
            ClientPlatform.System with
            {
                Time = _time,
            }
        );
        var consumer = client.CreateConsumer<string, string>("g");
        consumer.Assign(Partition);
        var reading = consumer.ConsumeAsync().CountAsync();
        await AssertRenewal();
        await consumer.CloseAsync();
        Assert.Equal(0, await Committed());
        Assert.Equal(1, await reading);
    }

    [Fact]
    public async Task A_low_level_consumer_with_assigned_partitions_renews_its_unchanged_offsets()
    {
        await WriteRecord();
        using var transport = new OsTransport(polls: false);
        await using var consumer = new Consumer(
            new ClientOptions { BootstrapServers = BootstrapServers.Parse(Broker.BootstrapServers) },
            new ConsumerOptions { GroupId = "g", AutoCommitIntervalMs = 20 },
            new NetworkPlatform(transport, _time, new Random(1))
        );
        consumer.Assign(new Dictionary<TopicPartition, StartAt?> { [new("t", 0)] = StartAt.Earliest });
        var checking = AssertRenewal();
        while (!checking.IsCompleted)
            await consumer.Poll(20, Stop.Token);
        await checking;
    }

    private async Task WriteRecord()
    {
        await Broker.CreateTopicAsync("t");
        await Broker.ProduceAsync("t", "only");
    }

    private async Task AssertRenewal()
    {
        await TestWait.Until(Committed, offset => offset == 1);
        await Kafka.Admin.SetCommittedOffsetsAsync("g", new Dictionary<KafkaPartition, long> { [Partition] = 0 });

        // The second renewal is sent only after the first has been stored.
        for (var renewals = 0; renewals < 2; renewals++)
        {
            using var renewal = Broker.Faults.DelayNext("OffsetCommit", TimeSpan.FromMilliseconds(1));
            _time.Skip(TimeSpan.FromSeconds(30));
            await renewal.WaitAsync();
        }

        Assert.Equal(0, await Committed());
    }

    /// <summary>The system's clock, whose timestamps the test can move ahead.</summary>
    private sealed class SkippingTime : TimeProvider
    {
        private long _skipped;

        public void Skip(TimeSpan time) =>
            Interlocked.Add(ref _skipped, (long)(time.TotalSeconds * TimestampFrequency));

        public override long GetTimestamp() => base.GetTimestamp() + Interlocked.Read(ref _skipped);
    }
}
