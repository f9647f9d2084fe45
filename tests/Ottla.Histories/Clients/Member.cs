using Ottla.Client;
using Ottla.Client.Consuming;
using Ottla.Histories.Checkers;
using Ottla.Protocol.Primitives;

namespace Ottla.Histories.Clients;

/// <summary>
/// Reads a topic as a member of a group, commits what it has read, and leaves and comes back from time to time.
/// </summary>
/// <remarks>
/// It uses the classic or the consumer protocol (KIP-848). If members use both, the group migrates back and forth under
/// load.
/// </remarks>
internal sealed class Member(
    ITestEnvironment environment,
    GroupHistory group,
    string topic,
    int number,
    IReadOnlyList<GroupProtocol> protocols
)
{
    private const int PollMs = 500;
    private const int PollsMax = 100;
    private const int CommitOneOf = 3;

    // Each partition's committed offset when this member last had no position in it or last got its records. A member
    // that has been evicted since may rightly continue from there. A partition without an entry had no committed
    // offset.
    private readonly Dictionary<int, long> _committedBefore = [];
    private readonly HashSet<int> _justRead = [];
    private string _name = "";
    private int _incarnation;

    public bool ShouldStop { get; set; }

    public async Task Run()
    {
        while (!ShouldStop)
        {
            _name = $"m{number}.{_incarnation++}";
            var (options, platform) = environment.Client(_name);
            var consumer = new Consumer(options, Options(), platform);
            consumer.Subscribe([topic]);
            for (var left = environment.Random.Next(PollsMax); left >= 0 && !ShouldStop; left--)
            {
                await Read(consumer).ConfigureAwait(false);
            }

            await consumer.DisposeAsync().ConfigureAwait(false);
        }
    }

    private ConsumerOptions Options() =>
        new()
        {
            GroupId = group.Id,
            GroupProtocol = protocols[environment.Random.Next(protocols.Count)],
            AutoOffsetReset = AutoOffsetReset.Earliest,
            AutoCommit = false,
            SessionTimeoutMs = 10_000,
            HeartbeatIntervalMs = 1_000,
            MaxPollIntervalMs = 30_000,
            MaxPartitionFetchBytes = environment.NextFetchBytes(),
        };

    private async Task Read(Consumer consumer)
    {
        foreach (var (partition, offset) in group.AllCommitted)
        {
            var knowsItsPlace =
                consumer.Assignment.Contains(new(topic, partition))
                && consumer.Position(new(topic, partition)) is not null;
            if (_justRead.Remove(partition) || !knowsItsPlace)
                _committedBefore[partition] = offset;
        }

        try
        {
            foreach (var record in await consumer.Poll(PollMs).ConfigureAwait(false))
            {
                _committedBefore.Remove(record.Partition, out var before);
                _justRead.Add(record.Partition);
                if (group.RecordRead(_name, record.Partition, record.Offset.Value, before) is { } violation)
                    environment.ReportViolation(violation);
            }

            if (environment.Random.Next(CommitOneOf) == 0)
                await Commit(consumer).ConfigureAwait(false);
        }
        catch (BrokerException refused)
        {
            environment.AddToTrace("can't read on", _name, refused.Message);
        }
    }

    private async Task Commit(Consumer consumer)
    {
        var positions = new Dictionary<TopicPartition, Offset>();
        foreach (var partition in consumer.Assignment)
        {
            if (consumer.Position(partition) is { } position)
                positions[partition] = position;
        }

        if (positions.Count == 0)
            return;
        var before = positions.Keys.ToDictionary(
            partition => partition,
            partition => group.Committed(partition.Partition)
        );
        await consumer.Commit(positions).ConfigureAwait(false);
        foreach (var (partition, offset) in positions)
        {
            environment.AddToTrace("has committed", _name, partition.ToString(), offset.Value);
            if (group.Commit(_name, partition.Partition, offset.Value, before[partition]) is { } violation)
                environment.ReportViolation(violation);
        }
    }
}
