using System.Globalization;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Client.Consuming.Shares;
using Ottla.Histories;
using Ottla.Histories.Checkers;
using Ottla.Histories.Clients;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using Ottla.Simulator.Checkers;
using Ottla.Simulator.Runs.Faults;
using AcknowledgeType = Ottla.Client.Consuming.Shares.AcknowledgeType;

namespace Ottla.Simulator.Runs;

/// <summary>
/// A share group with more workers than partitions. They accept, release and reject records, stall, and restart.
/// </summary>
/// <remarks>
/// In the end, every record must have been accepted by a worker or have a letter in the dead-letter topic.
/// </remarks>
internal sealed class QueueWorkload
{
    public const string Topic = "tasks";
    public const string DeadLetterTopic = "dlq.tasks";
    public const int Partitions = 2;

    private const string Group = "workers";
    private const int Workers = 3;
    private const int LockMs = 3_000;
    private const int PollMs = 500;

    private readonly ITestEnvironment _environment;
    private readonly History _history;
    private readonly ShareChecker _checker;
    private readonly List<Writer> _writers;
    private readonly HashSet<(int Partition, long Offset)> _accepted = [];
    private readonly HashSet<(int Partition, long Offset)> _deadLetters = [];
    private List<Task> _writing = [];
    private List<Task> _working = [];
    private bool _isToStop;

    public QueueWorkload(ITestEnvironment environment, History history)
    {
        (_environment, _history, _checker) = (environment, history, new ShareChecker(environment));
        _writers =
        [
            .. Enumerable
                .Range(0, Partitions)
                .Select(partition => new Writer(environment, history, Topic, partition, 100 + partition)),
        ];
    }

    /// <summary>Short intervals, so that locks expire, and state is snapshotted and pruned, within a run.</summary>
    public static IEnumerable<(string Name, string Value)> BrokerConfigs =>
        [
            ("share.coordinator.state.topic.num.partitions", "2"),
            ("share.coordinator.snapshot.update.records.per.snapshot", "8"),
            ("share.coordinator.state.topic.prune.interval.ms", "3000"),
            ("share.coordinator.cold.partition.snapshot.interval.ms", "5000"),
            ("group.share.min.record.lock.duration.ms", "1000"),
            ("group.share.record.lock.duration.ms", $"{LockMs}"),
            ("group.share.min.session.timeout.ms", "10000"),
            ("group.share.session.timeout.ms", "10000"),
            ("group.share.min.heartbeat.interval.ms", "1000"),
            ("group.share.heartbeat.interval.ms", "1000"),
            // A dead letter has its writer's time, and two brokers' clocks can be wrong in opposite directions.
            ("log.message.timestamp.after.max.ms", $"{2 * MachineFaults.ClockLeapMinutesMax * 60_000}"),
        ];

    public static IEnumerable<TopicPartition> All =>
        [
            .. Enumerable.Range(0, Partitions).Select(static partition => new TopicPartition(Topic, partition)),
            new(DeadLetterTopic, 0),
        ];

    public bool HasEnded => _working.TrueForAll(static task => task.IsCompleted);

    /// <summary>
    /// Enables share groups, which a cluster with an older metadata version lacks, and configures the group.
    /// </summary>
    public async Task Prepare()
    {
        var (options, platform) = _environment.Client("admin");
        using var admin = new AdminClient(options, platform);
        await admin
            .Features.Update(new Dictionary<string, short> { ["share.version"] = 2 }, FeatureUpgrade.Upgrade)
            .ConfigureAwait(false);
        List<ConfigChange> configs =
        [
            new("share.auto.offset.reset", ConfigOperation.Set, "earliest"),
            new("share.partition.max.record.locks", ConfigOperation.Set, "100"),
            new(DeadLetters.TopicConfig, ConfigOperation.Set, DeadLetterTopic),
            new("ottla.share.retry.backoff.ms", ConfigOperation.Set, _environment.Random.Next(2) == 0 ? "0" : "300"),
        ];
        var changes = new Dictionary<ConfigResource, IReadOnlyList<ConfigChange>>
        {
            [new(ConfigResourceType.Group, Group)] = configs,
        };
        (await admin.AlterConfigs(changes).ConfigureAwait(false))[0].ThrowIfFailed();

        // Every broker must know the feature and the configs before the first fetch.
        await _environment.Delay(2_000).ConfigureAwait(false);
    }

    public void Begin()
    {
        _writing = [.. _writers.Select(static writer => writer.Run())];
        _working = [.. Enumerable.Range(0, Workers).Select(Work), ReadDeadLetters()];
    }

    public void StopWriting() => _writers.ForEach(static writer => writer.ShouldStop = true);

    public void StopWorking() => _isToStop = true;

    /// <summary>What is not finished yet; null if the queue is empty and every record is accounted for.</summary>
    public async Task<string?> Unfinished()
    {
        if (!_writing.TrueForAll(static task => task.IsCompleted))
            return $"the producers of {Topic} have not ended";
        var (options, platform) = _environment.Client("admin");
        using var admin = new AdminClient(options, platform);
        var offsets = await admin.ShareGroups.Offsets(Group).ConfigureAwait(false);
        for (var partition = 0; partition < Partitions; partition++)
        {
            if (!offsets.TryGetValue(new(Topic, partition), out var at) || at.Lag != 0)
                return $"share group {Group} is at {at} in {Topic}-{partition}";
            foreach (var (offset, _) in _history.Of(Topic, partition))
            {
                if (!_accepted.Contains((partition, offset)) && !_deadLetters.Contains((partition, offset)))
                    return $"offset {offset} of {Topic}-{partition} was neither accepted nor dead-lettered";
            }
        }

        return null;
    }

    private async Task Work(int number)
    {
        while (!_isToStop)
        {
            var (options, platform) = _environment.Client($"worker{number}");
            var consumer = new ShareConsumer(
                options,
                new(Group)
                {
                    ExplicitAcknowledgement = true,
                    MaxPollRecords = 1 + _environment.Random.Next(20),
                    FetchMaxBytes = _environment.NextFetchBytes(),
                },
                platform
            );
            consumer.Subscribe([Topic]);
            try
            {
                for (var polls = 1 + _environment.Random.Next(100); polls > 0 && !_isToStop; polls--)
                    await Process(consumer, await consumer.Poll(PollMs).ConfigureAwait(false)).ConfigureAwait(false);
            }
            catch (BrokerException failed)
            {
                _environment.AddToTrace("restarts after", $"worker{number}", failed.Message);
                await _environment.Delay(PollMs).ConfigureAwait(false);
            }

            await consumer.DisposeAsync().ConfigureAwait(false);
        }
    }

    private async Task Process(ShareConsumer consumer, IReadOnlyList<ConsumedRecord> records)
    {
        if (records.Count == 0)
            return;
        await _environment
            .Delay(_environment.Random.Next(25) == 0 ? 2 * LockMs : _environment.Random.Next(200))
            .ConfigureAwait(false);
        List<ConsumedRecord> accepted = [];
        foreach (var record in records.DistinctBy(static record => (record.Partition, record.Offset)))
        {
            // Some records always fail, and so reach the delivery limit.
            var type =
                record.Offset.Value % 23 == 7
                    ? AcknowledgeType.Release
                    : _environment.Random.Next(10) switch
                    {
                        0 => AcknowledgeType.Reject,
                        1 => AcknowledgeType.Release,
                        _ => AcknowledgeType.Accept,
                    };
            consumer.Acknowledge(record, type);
            if (type == AcknowledgeType.Accept)
                accepted.Add(record);
        }

        // An acknowledgement without a confirmation can still have taken effect.
        _accepted.UnionWith(accepted.Select(static record => (record.Partition, record.Offset.Value)));
        var results = await consumer.Commit().ConfigureAwait(false);
        foreach (var record in accepted)
        {
            if (results.TryGetValue(new(Topic, record.Partition), out var error) && error == ErrorCode.None)
                _checker.Confirmed(record.Partition, record.Offset.Value);
        }
    }

    private async Task ReadDeadLetters()
    {
        var (options, platform) = _environment.Client("dead-letters");
        var consumer = new Consumer(options, new ConsumerOptions(), platform);
        consumer.Assign(
            new Dictionary<TopicPartition, StartAt?> { [new(DeadLetterTopic, 0)] = StartAt.At(Offset.Zero) }
        );
        while (!_isToStop)
        {
            foreach (var letter in await consumer.Poll(PollMs).ConfigureAwait(false))
                _deadLetters.Add(
                    ((int)Number(letter, DeadLetters.PartitionHeader), Number(letter, DeadLetters.OffsetHeader))
                );
        }

        await consumer.DisposeAsync().ConfigureAwait(false);

        static long Number(ConsumedRecord letter, string name) =>
            long.Parse(Array.Find(letter.Headers, header => header.Key == name).Value, CultureInfo.InvariantCulture);
    }
}
