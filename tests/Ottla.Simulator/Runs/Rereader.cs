using Ottla.Client;
using Ottla.Client.Clusters;
using Ottla.Client.Connections;
using Ottla.Histories;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Simulator.Runs;

/// <summary>
/// Reads compacted partitions from their start again and again, with random sizes. Below the high watermark, it must
/// advance.
/// </summary>
/// <remarks>
/// The other readers stay near the end of their logs, which the cleaner has not reached. During the faults, an empty
/// response can be right: a restarted leader's high watermark may be inside a gap. It is proven wrong when a later
/// response has a batch below that high watermark.
/// </remarks>
internal sealed class Rereader(ITestEnvironment environment, IReadOnlyList<TopicPartition> partitions)
{
    private const string Name = "rereader";
    private const int PauseMsMax = 4_000;
    private const int RetryMs = 100;

    /// <summary>A pass is abandoned after this many empty responses in a row.</summary>
    private const int EmptyResponsesMax = 3;

    public bool ShouldStop { get; set; }

    public async Task Run()
    {
        while (!ShouldStop)
        {
            await environment.Delay(environment.Random.Next(PauseMsMax)).ConfigureAwait(false);
            await ReadFromStart(partitions[environment.Random.Next(partitions.Count)]).ConfigureAwait(false);
        }
    }

    /// <summary>Reads every partition once. Returns what kept it from reaching a high watermark, or null.</summary>
    public async Task<string?> ReadAll()
    {
        foreach (var partition in partitions)
        {
            if (await ReadFromStart(partition).ConfigureAwait(false) is { } obstacle)
                return obstacle;
        }

        return null;
    }

    private static List<BatchHeader> HeadersOf(ReadOnlySpan<byte> batches)
    {
        List<BatchHeader> headers = [];
        var reader = new BatchReader(batches);
        while (reader.Next())
            headers.Add(reader.Header);
        return headers;
    }

    private async Task<string?> ReadFromStart(TopicPartition partition)
    {
        var (options, platform) = environment.Client(Name);
        using var cluster = new Cluster(options, platform);
        try
        {
            await cluster.Refresh([partition.Topic], autoCreate: false, CancellationToken.None).ConfigureAwait(false);
            return await ReadToHighWatermark(cluster, partition).ConfigureAwait(false);
        }
        catch (BrokerException failed)
        {
            return $"{partition} cannot be read again: {failed.Message}";
        }
    }

    private async Task<string?> ReadToHighWatermark(Cluster cluster, TopicPartition partition)
    {
        var offset = 0L;
        long? end = null;
        List<long> highWatermarksWhenEmpty = [];
        while (highWatermarksWhenEmpty.Count < EmptyResponsesMax)
        {
            var (highWatermark, batches) = await Fetch(cluster, partition, offset).ConfigureAwait(false);
            end ??= highWatermark;
            if (batches is [var first, ..])
            {
                if (highWatermarksWhenEmpty.Exists(earlier => first.BaseOffset.Value < earlier))
                    environment.ReportViolation(
                        $"a fetch of {partition} at {offset} withheld the batch at {first.BaseOffset}"
                    );
                highWatermarksWhenEmpty.Clear();
                offset = batches[^1].NextOffset.Value;
            }
            else if (offset < end)
            {
                highWatermarksWhenEmpty.Add(highWatermark);
                await environment.Delay(RetryMs).ConfigureAwait(false);
            }

            if (offset >= end)
                return null;
        }

        return $"a reader of {partition} stays at offset {offset}, below the high watermark {end}";
    }

    private async Task<(long HighWatermark, List<BatchHeader> Batches)> Fetch(
        Cluster cluster,
        TopicPartition partition,
        long offset
    )
    {
        if (cluster.Metadata.Partition(partition) is not { HasLeader: true, Leader: var leader })
            throw new BrokerException(ErrorCode.LeaderNotAvailable, "it has no leader");

        var requested = new FetchRequest.FetchPartition
        {
            Partition = partition.Partition,
            FetchOffset = offset,
            PartitionMaxBytes = environment.NextFetchBytes(),
        };
        var topicId = cluster.Metadata.Topic(partition.Topic)!.Id;
        var request = new FetchRequest { Topics = [new() { TopicId = topicId, Partitions = [requested] }] };
        var connection = await cluster
            .ConnectToNode(leader, ConnectionPurpose.Data, CancellationToken.None)
            .ConfigureAwait(false);
        var response = await connection
            .SendRequest(Apis.FetchOf(request), request, CancellationToken.None)
            .ConfigureAwait(false);
        var data = response.Responses[0].Partitions[0];
        BrokerException.ThrowIf(data.ErrorCode);
        return (data.HighWatermark, HeadersOf(data.Records.Memory.Span));
    }
}
