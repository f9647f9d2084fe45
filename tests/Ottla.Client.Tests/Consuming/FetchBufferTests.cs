using Ottla.Client.Consuming;
using Ottla.Client.Metrics;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.TestSupport.Nodes;

namespace Ottla.Client.Tests.Consuming;

/// <summary>Each poll returns one record. Partition 0 has a backlog, and the others are quiet.</summary>
public sealed class FetchBufferTests
{
    private readonly Dictionary<TopicPartition, PartitionState> _assigned = [];
    private readonly FetchBuffer _buffer;

    public FetchBufferTests() =>
        _buffer = new FetchBuffer(
            _assigned,
            new ConsumerOptions { MaxPollRecords = 1, MaxPartitionFetchBytes = 16_000 },
            new ConsumerMetrics(new ManualTime()),
            _ => true
        );

    [Fact]
    public void Quiet_partitions_overtake_a_backlog_without_starving_it()
    {
        Add(partition: 0, count: 100);
        Assert.Equal([0], Poll(1));
        Add(partition: 1, count: 2);
        Add(partition: 2, count: 1);
        Assert.Equal([1, 0, 1, 0, 2, 0, 0], Poll(7));
    }

    private int[] Poll(int times) =>
        [.. Enumerable.Range(0, times).Select(_ => Assert.Single(_buffer.Drain()).Partition)];

    private void Add(int partition, int count)
    {
        var state = new PartitionState(new("t", partition), StartAt.At(Offset.Zero));
        _assigned[state.Partition] = state;
        var batch = Batch.Of([.. Enumerable.Repeat("value", count)]);
        _buffer.Add(state, Offset.Zero, new FetchResponse.PartitionData { Records = batch }, response: null);
    }
}
