using System.Text;
using Ottla.Client;
using Ottla.Client.Consuming;
using Ottla.Histories.Checkers;
using Ottla.Protocol.Primitives;

namespace Ottla.Histories.Clients;

/// <summary>
/// Reads one partition from its beginning throughout the faults. What it gets is committed, and must never be lost.
/// </summary>
internal sealed class Reader(
    ITestEnvironment environment,
    string topic,
    int partition,
    IsolationLevel isolation = IsolationLevel.ReadUncommitted
)
{
    private const int PollMs = 3_000;

    private readonly List<(long Offset, string Value)> _read = [];

    public bool ShouldStop { get; set; }

    public int Count => _read.Count;

    public long Next => _read.Count == 0 ? 0 : _read[^1].Offset + 1;

    public async Task Run()
    {
        var (options, platform) = environment.Client($"reads-{topic}-{partition}");
        // An offset out of range would mean lost records, so the consumer must not reset its position.
        var consumer = new Consumer(
            options,
            new ConsumerOptions
            {
                AutoOffsetReset = AutoOffsetReset.None,
                IsolationLevel = isolation,
                FetchMaxWaitMs = PollMs,
                MaxPartitionFetchBytes = environment.NextFetchBytes(),
            },
            platform
        );
        consumer.Assign(new Dictionary<TopicPartition, StartAt?> { [new(topic, partition)] = StartAt.At(Offset.Zero) });
        while (!ShouldStop)
        {
            try
            {
                foreach (var record in await consumer.Poll(PollMs).ConfigureAwait(false))
                    _read.Add((record.Offset.Value, Encoding.UTF8.GetString(record.Value!.Value.Span)));
            }
            catch (BrokerException refused)
            {
                environment.ReportViolation(
                    $"the reader of {topic}-{partition} cannot continue at offset {Next}: {refused.Message}"
                );
                return;
            }
        }

        await consumer.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>
    /// Checks that the records which were read match a replica's final log. Returns the violation, or null.
    /// </summary>
    public string? Verify(StoredLog replica)
    {
        for (var i = 0; i < _read.Count; i++)
        {
            var (offset, value) = _read[i];
            if (i >= replica.Records.Count)
                return $"{value} was read at offset {offset} of {topic}-{partition}, and {replica.Where} ends before it";
            if (replica.Records[i] is var stored && (stored.Offset, stored.Value) != (offset, value))
                return $"as record {i} of {topic}-{partition} {value} was read at offset {offset}; {replica.Where} has {stored.Value} at {stored.Offset}";
        }

        return null;
    }

    /// <summary>
    /// Checks that it has read the values of another partition exactly once and in order. Returns the violation, or
    /// null.
    /// </summary>
    public string? VerifyCopy(StoredLog source)
    {
        for (var i = 0; i < Math.Max(_read.Count, source.Records.Count); i++)
        {
            var (copied, original) = (
                i < _read.Count ? _read[i].Value : "nothing",
                i < source.Records.Count ? source.Records[i].Value : "nothing"
            );
            if (copied != original)
                return $"record {i} of {source.Where} is {original}, and {copied} in its copy {topic}-{partition}";
        }

        return null;
    }
}
