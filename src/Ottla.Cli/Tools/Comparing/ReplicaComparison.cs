using Ottla.Client.Admin;
using Ottla.Protocol.Primitives;

namespace Ottla.Cli.Tools.Comparing;

/// <summary>
/// Compares the batches that the replicas of each partition return, one fetch at a time. It does no I/O.
/// </summary>
/// <param name="replicas">The brokers that have each partition.</param>
/// <param name="from">The start offset of each partition.</param>
internal sealed class ReplicaComparison(
    IReadOnlyDictionary<TopicPartition, IReadOnlyList<int>> replicas,
    IReadOnlyDictionary<TopicPartition, Offset> from
)
{
    private readonly Dictionary<TopicPartition, Offset> _nextOffsets = new(from);
    private readonly Dictionary<TopicPartition, long> _lag = [];

    /// <summary>
    /// The order of the next fetch. It rotates, because only the first partition with records gets a batch that exceeds
    /// the fetch size (KIP-74).
    /// </summary>
    private readonly Queue<TopicPartition> _fetchOrder = new(from.Keys);

    public IReadOnlyList<int> Brokers { get; } = [.. replicas.Values.SelectMany(r => r).Distinct().Order()];

    /// <summary>The partition whose slowest replica lags most, with its next offset to compare and its lag.</summary>
    public (TopicPartition Partition, Offset Offset, long Lag) MaxLag
    {
        get
        {
            var partition = replicas.Keys.MaxBy(p => _lag.GetValueOrDefault(p));
            return (partition, _nextOffsets[partition], _lag.GetValueOrDefault(partition));
        }
    }

    public IReadOnlyDictionary<TopicPartition, Offset> FetchOffsetsFor(int broker) =>
        _fetchOrder.Where(p => replicas[p].Contains(broker)).ToDictionary(p => p, p => _nextOffsets[p]);

    /// <summary>
    /// Compares the brokers' responses, and advances each partition to the offset that all its replicas have returned.
    /// </summary>
    /// <returns>One message for each mismatch or read error.</returns>
    public IEnumerable<string> Compare(IReadOnlyDictionary<int, IReadOnlyDictionary<TopicPartition, ReplicaRead>> reads)
    {
        if (_fetchOrder.TryDequeue(out var previousFirst))
            _fetchOrder.Enqueue(previousFirst);
        foreach (var (partition, brokers) in replicas)
        {
            if (FindReadError(partition, brokers, reads) is { } readError)
            {
                yield return $"partition {partition}: {readError}";
                continue;
            }

            // Replicas return different amounts of data, so only the offsets that all have returned are compared.
            var responses = brokers.Select(broker => (Broker: broker, Read: reads[broker][partition])).ToList();
            var commonEnd = responses.Min(response => EndOffsetOf(partition, response.Read));
            var first = responses[0];
            foreach (var batch in first.Read.Batches.Where(b => b.Last < commonEnd))
            {
                foreach (var other in responses.Skip(1))
                {
                    if (!other.Read.Batches.Contains(batch))
                        yield return $"partition {partition} has unmatched batches at offset {batch.First}: replica {first.Broker} and replica {other.Broker} differ";
                }
            }

            var highWatermark = responses.Max(response => response.Read.HighWatermark.Value);
            _nextOffsets[partition] = commonEnd;
            _lag[partition] = Math.Max(0, highWatermark - commonEnd.Value);
        }
    }

    /// <summary>Describes the first replica that could not be read, or returns null if all were read.</summary>
    private static string? FindReadError(
        TopicPartition partition,
        IReadOnlyList<int> brokers,
        IReadOnlyDictionary<int, IReadOnlyDictionary<TopicPartition, ReplicaRead>> reads
    )
    {
        foreach (var broker in brokers)
        {
            if (!reads[broker].TryGetValue(partition, out var read))
                return $"replica {broker} cannot be read (missing from the response)";

            if (read.Error != ErrorCode.None)
                return $"replica {broker} cannot be read ({read.Error.ProtocolName()})";
        }

        return null;
    }

    private Offset EndOffsetOf(TopicPartition partition, ReplicaRead read) =>
        read.Batches.Count == 0 ? _nextOffsets[partition] : read.Batches[^1].Last + 1;
}
