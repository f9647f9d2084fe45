using System.Text;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Client.Producing;
using Ottla.Network;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Platform;

namespace Ottla.Tiering.Tests;

/// <summary>
/// A tiered topic with one partition on any cluster. It remembers what was committed, to compare reads with.
/// </summary>
internal sealed class TieredTopic : IDisposable
{
    public const string Name = "events";
    public const long Latest = -1;
    public const long Earliest = -2;
    public const long MaxTimestamp = -3;
    public const long EarliestLocal = -4;
    public const long LatestTiered = -5;
    public const long EarliestPendingUpload = -6;

    private readonly OsTransport _transport = new(polls: false);
    private int _next;

    public TieredTopic(string bootstrap)
    {
        Platform = new(_transport, TimeProvider.System, Random.Shared);
        Options = new()
        {
            BootstrapServers =
            [
                .. bootstrap
                    .Split(',')
                    .Select(address => new NodeAddress("127.0.0.1", int.Parse(address.Split(':')[1]))),
            ],
        };
        Admin = new(Options, Platform);
    }

    /// <summary>Broker configs with which segments move within a second or two.</summary>
    public static Dictionary<string, string> BrokerConfigs =>
        new()
        {
            ["remote.log.storage.system.enable"] = "true",
            ["remote.log.manager.task.interval.ms"] = "100",
            ["rlmm.config.remote.log.metadata.topic.num.partitions"] = "3",
            ["log.retention.check.interval.ms"] = "100",
            ["log.initial.task.delay.ms"] = "0",
            ["transaction.state.log.num.partitions"] = "1",
            ["transaction.state.log.replication.factor"] = "1",
            ["transaction.state.log.min.isr"] = "1",
        };

    public static TopicPartition Partition => new(Name, 0);

    public ClientOptions Options { get; }

    public NetworkPlatform Platform { get; }

    public AdminClient Admin { get; }

    public List<(long Offset, string Value)> Committed { get; } = [];

    /// <summary>The timestamp of the first record. Each later one is a millisecond newer.</summary>
    public long FirstMs { get; set; } = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - 600_000;

    public int ValueBytes { get; init; } = 1_000;

    /// <summary>Gives a record's key from its number. Without it, records have no key.</summary>
    public Func<int, byte[]>? KeyOf { get; set; }

    public async Task Create(int[] replicas, params (string Name, string Value)[] configs)
    {
        var all = new Dictionary<string, string?>
        {
            ["remote.storage.enable"] = "true",
            ["internal.segment.bytes"] = $"{8 * ValueBytes}",
            ["local.retention.bytes"] = "1",
        };
        foreach (var (name, value) in configs)
            all[name] = value;
        (await Admin.CreateTopics([new(Name) { Assignment = [replicas], Configs = all }]))[0].ThrowIfFailed();
    }

    public async Task<Result> Alter(params (string Name, string Value)[] configs) =>
        (
            await Admin.AlterConfigs(
                new Dictionary<ConfigResource, IReadOnlyList<ConfigChange>>
                {
                    [new(ConfigResourceType.Topic, Name)] =
                    [
                        .. configs.Select(config => new ConfigChange(config.Name, ConfigOperation.Set, config.Value)),
                    ],
                }
            )
        )[0];

    /// <summary>Each record is a batch of its own.</summary>
    public async Task Write(int count)
    {
        await using var producer = new Producer(Options, new ProducerOptions { LingerMs = 0 }, Platform);
        Committed.AddRange(await Send(producer, count));
    }

    public async Task WriteTransaction(int count, bool commits, Func<Task>? beforeEnd = null)
    {
        await using var producer = new Producer(
            Options,
            new ProducerOptions { TransactionalId = "writer", LingerMs = 0 },
            Platform
        );
        await producer.InitTransactions();
        producer.BeginTransaction();
        var written = await Send(producer, count);
        if (beforeEnd is not null)
            await beforeEnd();
        await (commits ? producer.CommitTransaction() : producer.AbortTransaction());
        if (commits)
            Committed.AddRange(written);
    }

    /// <summary>A read_committed consumer must get exactly the committed records from an offset on.</summary>
    public async Task AssertReadable(long from = 0)
    {
        var expected = Committed.Where(record => record.Offset >= from).OrderBy(record => record.Offset).ToList();
        await using var consumer = NewConsumer(from);
        var read = new List<(long Offset, string Value)>();
        await TestWait.Until(
            async () =>
            {
                read.AddRange(
                    (await consumer.Poll(200)).Select(record =>
                        (record.Offset.Value, Encoding.UTF8.GetString(record.Value!.Value.Span))
                    )
                );
                return read.Count == 0 ? -1 : read[^1].Offset;
            },
            last => last >= expected[^1].Offset
        );
        Assert.Equal(expected.Select(record => record.Offset), read.Select(record => record.Offset));
        Assert.True(expected.SequenceEqual(read), "A record has another value than was written.");
    }

    public Consumer NewConsumer(long from)
    {
        var consumer = new Consumer(
            Options,
            new ConsumerOptions
            {
                AutoOffsetReset = AutoOffsetReset.None,
                IsolationLevel = IsolationLevel.ReadCommitted,
            },
            Platform
        );
        consumer.Assign(new Dictionary<TopicPartition, StartAt?> { [Partition] = StartAt.At(new(from)) });
        return consumer;
    }

    public async Task<long> OffsetAt(long timestamp) =>
        (await Admin.ListOffsets(new Dictionary<TopicPartition, long> { [Partition] = timestamp }))[Partition]
            .Offset
            .Value;

    /// <summary>Waits until the leader has only its active segment, and returns where that starts.</summary>
    public async Task<long> WaitUntilTiered()
    {
        var end = await OffsetAt(Latest);
        return await TestWait.Until(() => OffsetAt(EarliestLocal), start => start > 0 && start >= end - 10);
    }

    /// <summary>Moves the partition to one broker, and waits until lookups reach that broker.</summary>
    public async Task MoveTo(int broker)
    {
        var formerLeader = (await Admin.DescribeTopics([Name]))[0].Partitions[0].Leader;
        var formerEpoch = await LeaderEpoch();
        (
            await Admin.Replicas.Reassign(
                new Dictionary<TopicPartition, IReadOnlyList<int>?> { [Partition] = [broker] },
                mayChangeFactor: true
            )
        )[Partition]
            .ThrowIfFailed();
        await TestWait.Until(
            async () => (await Admin.DescribeTopics([Name]))[0].Partitions[0],
            found => found.Leader == broker && found.Replicas.Count == 1
        );

        // The former leader responds until it has applied the change too.
        if (formerLeader != broker)
            await TestWait.Until(LeaderEpoch, epoch => epoch > formerEpoch);

        async Task<LeaderEpoch> LeaderEpoch() =>
            (await Admin.ListOffsets(new Dictionary<TopicPartition, long> { [Partition] = Latest }))[
                Partition
            ].LeaderEpoch;
    }

    public void Dispose()
    {
        Admin.Dispose();
        _transport.Dispose();
    }

    private async Task<List<(long Offset, string Value)>> Send(Producer producer, int count)
    {
        var written = new List<(long, string)>();
        for (var i = 0; i < count; i++, _next++)
        {
            var value = $"{_next}".PadRight(ValueBytes, (char)('a' + _next % 26));
            var record = new ProducerRecord(Name)
            {
                Partition = 0,
                Key = KeyOf is null ? (ReadOnlyMemory<byte>?)null : KeyOf(_next),
                Value = Encoding.UTF8.GetBytes(value),
                TimestampMs = FirstMs + _next,
            };
            written.Add(((await await producer.Enqueue(record)).Offset.Value, value));
        }

        return written;
    }
}
