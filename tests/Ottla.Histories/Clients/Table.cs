using System.Globalization;
using System.Text;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Client.Producing;
using Ottla.Protocol.Primitives;

namespace Ottla.Histories.Clients;

/// <summary>Keeps a table in a compacted topic. Each transaction updates or deletes several keys.</summary>
/// <remarks>
/// Values are increasing numbers, so a reader can detect lost updates whatever compaction has removed.
/// </remarks>
internal sealed class Table(ITestEnvironment environment, string topic)
{
    /// <summary>
    /// The number of keys in use at a time. The range moves on, so that later updates do not hide a lost one.
    /// </summary>
    private const int Keys = 8;

    private const int ChangesOfKey = 4;
    private const int LingerOneOf = 8;
    private const int LingerMsMax = 4_000;
    private const int ChangesMax = 5;
    private const int DeleteOneOf = 8;
    private const int AbortOneOf = 4;
    private const int NewProducerOneOf = 3;
    private const int PauseMsMax = 1_500;
    private const int DeliveryMs = 30_000;
    private const int PollMs = 1_000;
    private const int EmptyPollsMax = 30;

    private readonly Dictionary<string, int> _committed = [];
    private readonly HashSet<int> _deletions = [];
    private readonly HashSet<int> _aborted = [];
    private int _next;
    private int _producers;

    public bool ShouldStop { get; set; }

    /// <summary>Whether it takes a new transactional ID now and then, so that old producers expire.</summary>
    public bool ChangesProducers { get; init; }

    public async Task Run()
    {
        while (!ShouldStop)
        {
            var (options, platform) = environment.Client("table");
            var id = ChangesProducers ? $"table{_producers}" : "table";
            var producer = new Producer(
                options,
                new ProducerOptions { TransactionalId = id, DeliveryTimeoutMs = DeliveryMs },
                platform
            );
            try
            {
                await producer.InitTransactions().ConfigureAwait(false);
                while (!ShouldStop)
                {
                    await Change(producer).ConfigureAwait(false);
                    await environment.Pause(environment.Random.Next(PauseMsMax)).ConfigureAwait(false);
                    if (!ChangesProducers || environment.Random.Next(NewProducerOneOf) > 0)
                        continue;
                    _producers++;
                    break;
                }
            }
            catch (BrokerException refused)
            {
                environment.AddToTrace("gives up changes of", "table", $"{topic}: {refused.Message}");
                await environment.Delay(PauseMsMax).ConfigureAwait(false);
            }
            finally
            {
                await producer.DisposeAsync().ConfigureAwait(false);
            }
        }
    }

    private async Task Change(Producer producer)
    {
        producer.BeginTransaction();
        // Some transactions stay open while segments are rolled and compacted.
        var lingers = environment.Random.Next(LingerOneOf) == 0;
        var changes = new List<(string Key, int Number, Task Written)>();
        for (var left = environment.Random.Next(ChangesMax); left >= 0; left--)
        {
            var (key, number) = ($"k{(_next / ChangesOfKey) + environment.Random.Next(Keys)}", _next++);
            ReadOnlyMemory<byte>? value = null;
            if (environment.Random.Next(DeleteOneOf) > 0)
                value = Encoding.UTF8.GetBytes($"{number}");
            else
                _deletions.Add(number);
            var record = new ProducerRecord(topic)
            {
                Partition = 0,
                Key = Encoding.UTF8.GetBytes(key),
                Value = value,
            };
            changes.Add((key, number, await producer.Enqueue(record).ConfigureAwait(false)));
            if (lingers)
                await environment.Delay(environment.Random.Next(LingerMsMax)).ConfigureAwait(false);
        }

        await Task.WhenAll(changes.Select(change => change.Written)).ConfigureAwait(false);
        if (environment.Random.Next(AbortOneOf) == 0)
        {
            await producer.AbortTransaction().ConfigureAwait(false);
            _aborted.UnionWith(changes.Select(change => change.Number));
            return;
        }

        await producer.CommitTransaction().ConfigureAwait(false);
        foreach (var (key, number, _) in changes)
            _committed[key] = number;
    }

    /// <summary>Reads the whole table after the writes have stopped. Returns the violation, or null.</summary>
    public async Task<string?> Verify()
    {
        var partition = new TopicPartition(topic, 0);
        var (options, platform) = environment.Client("reads-table");
        using var admin = new AdminClient(options, platform);
        var ends = await admin
            .ListOffsets(new Dictionary<TopicPartition, long> { [partition] = -1 }, IsolationLevel.ReadCommitted)
            .ConfigureAwait(false);
        var end = ends[partition].Offset;
        var consumer = new Consumer(
            options,
            new ConsumerOptions
            {
                AutoOffsetReset = AutoOffsetReset.Earliest,
                IsolationLevel = IsolationLevel.ReadCommitted,
                MaxPartitionFetchBytes = environment.NextFetchBytes(),
            },
            platform
        );
        var found = new Dictionary<string, int?>();
        try
        {
            consumer.Assign(new Dictionary<TopicPartition, StartAt?> { [partition] = null });
            for (var empty = 0; !(consumer.Position(partition) >= end); empty++)
            {
                if (empty > EmptyPollsMax)
                    return $"the reader of {topic} stays at offset {consumer.Position(partition)} of {end}";
                foreach (var record in await consumer.Poll(PollMs).ConfigureAwait(false))
                {
                    empty = 0;
                    if (Apply(found, record) is { } violation)
                        return violation;
                }
            }
        }
        finally
        {
            await consumer.DisposeAsync().ConfigureAwait(false);
        }

        return FindLostUpdate(found);
    }

    /// <summary>What is wrong with the committed records of one replica, or null.</summary>
    public string? Verify(IEnumerable<ConsumedRecord> records)
    {
        var found = new Dictionary<string, int?>();
        return records.Select(record => Apply(found, record)).FirstOrDefault(violation => violation is not null)
            ?? FindLostUpdate(found);
    }

    private string? Apply(Dictionary<string, int?> found, in ConsumedRecord record)
    {
        var key = Encoding.UTF8.GetString(record.Key!.Value.Span);
        int? number = record.Value is { } value
            ? int.Parse(Encoding.UTF8.GetString(value.Span), CultureInfo.InvariantCulture)
            : null;
        if (number is { } aborted && _aborted.Contains(aborted))
            return $"{topic} gives {key} the value {number} at offset {record.Offset}, whose transaction was aborted";
        if (number < found.GetValueOrDefault(key))
            return $"{topic} gives {key} the value {number} at offset {record.Offset}, after {found[key]}";
        found[key] = number;
        return null;
    }

    /// <summary>Describes the first key whose value is older than its last committed one.</summary>
    private string? FindLostUpdate(Dictionary<string, int?> found)
    {
        foreach (var (key, committed) in _committed)
        {
            var number = found.GetValueOrDefault(key);
            var isThere = number is { } value
                ? value >= committed
                : _deletions.Any(deletion => deletion >= committed && !_aborted.Contains(deletion));
            if (!isThere)
                return $"{topic} has {(number is { } old ? $"value {old}" : "nothing")} for {key}, which was given {committed} in a transaction that was committed";
        }

        return null;
    }
}
