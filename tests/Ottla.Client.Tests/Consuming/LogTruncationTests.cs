using System.Collections.Concurrent;
using System.Text;
using Ottla.Client.Consuming;
using Ottla.Client.Tests.Clusters;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Client.Tests.Consuming;

/// <summary>
/// An unclean election removes offsets 1 and 2 of epoch 5 after the consumer has read them (KIP-320).
/// </summary>
public sealed class LogTruncationTests
{
    private static readonly TopicPartition Partition = new("t", 0);
    private readonly ConcurrentQueue<string> _warnings = [];
    private readonly ManualTime _time = new();
    private readonly ScriptedCluster _cluster;

    public LogTruncationTests()
    {
        var responseCount = 0;
        _cluster = new ScriptedCluster(
            (_, _) =>
                new FetchResponse
                {
                    Responses =
                    [
                        new()
                        {
                            TopicId = ScriptedCluster.TopicId,
                            Partitions =
                            [
                                ++responseCount switch
                                {
                                    1 => new() { Records = Batch(1, 5, "old", "lost") },
                                    2 => new()
                                    {
                                        Records = Records.Empty,
                                        DivergingEpoch = new() { Epoch = 4, EndOffset = 1 },
                                    },
                                    _ => new() { Records = Batch(responseCount - 2, 6, $"new {responseCount - 2}") },
                                },
                            ],
                        },
                    ],
                }
        );
    }

    [Fact]
    public async Task The_consumer_resumes_at_the_diverging_offset()
    {
        await using var consumer = Consumer(AutoOffsetReset.Latest);
        Assert.Equal(["old", "lost", "new 1", "new 2"], await Read(consumer, 4));
        Assert.Equal(
            [(1, -1), (3, 5), (1, 4), (2, 6)],
            _cluster.Fetches.Take(4).Select(f => (f.FetchOffset, f.LastFetchedEpoch))
        );
        Assert.Matches("^t-0 was read up to offset 3, .* continues at offset 1", Assert.Single(_warnings));
    }

    [Fact]
    public async Task Without_a_reset_policy_the_truncation_is_reported()
    {
        await using var consumer = Consumer(AutoOffsetReset.None);
        var exception = await Assert.ThrowsAsync<BrokerException>(() => Read(consumer, 4));
        Assert.Equal(ErrorCode.OffsetOutOfRange, exception.Code);
        Assert.Contains(
            "read up to offset 3, but its log was truncated to 1",
            exception.Message,
            StringComparison.Ordinal
        );
    }

    private Consumer Consumer(AutoOffsetReset policy)
    {
        var consumer = new Consumer(
            new ClientOptions { BootstrapServers = [new("scripted", 1)], Waiting = _warnings.Enqueue },
            new ConsumerOptions { AutoOffsetReset = policy },
            new(_cluster, _time, new Random(1))
        );
        consumer.Assign(new Dictionary<TopicPartition, StartAt?> { [Partition] = StartAt.At(new Offset(1)) });
        _time.Advance(1_000);
        return consumer;
    }

    private static async Task<List<string>> Read(Consumer consumer, int count)
    {
        var values = new List<string>();
        while (values.Count < count)
        {
            foreach (var record in await consumer.Poll(60_000, TestContext.Current.CancellationToken))
                values.Add(Encoding.UTF8.GetString(record.Value!.Value.Span));
        }

        return values;
    }

    private static Records Batch(int offset, int epoch, params string[] values)
    {
        using var builder = new BatchBuilder(
            new BatchOptions { BaseOffset = new(offset), PartitionLeaderEpoch = new(epoch) }
        );
        foreach (var value in values)
            builder.Append(0, default, Encoding.UTF8.GetBytes(value));
        return new Records(builder.Build().ToArray());
    }
}
