using System.Text;
using Microsoft.AspNetCore.Http;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Client.Producing;
using Ottla.Console.Clusters;
using Ottla.Console.Http;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.Console.Records;

/// <summary>A record that the user has selected to resend, with any edits.</summary>
/// <param name="Time">
/// The record's timestamp as the user saw it. If the stored record has another timestamp, the topic was recreated
/// meanwhile, and the resend is rejected.
/// </param>
/// <param name="Key">Replaces the key; null keeps its bytes.</param>
/// <param name="Value">Replaces the value; null keeps its bytes.</param>
internal sealed record SelectedRecord(int Partition, long Offset, long Time, string? Key = null, string? Value = null);

/// <param name="KeepsPartitions">
/// Whether each copy keeps its partition number, instead of being partitioned by key. Null keeps the numbers if no key
/// is replaced and both topics have the same number of partitions.
/// </param>
internal sealed record ResendRequest(
    string Topic,
    string Target,
    SelectedRecord[] Records,
    bool? KeepsPartitions = null
);

/// <summary>
/// Resends records that a user selected in the web console: reads them from their topic, and appends copies to a target
/// topic, optionally with an edited key or value. The stored bytes never pass through the browser.
/// </summary>
/// <remarks>
/// All records are read before the first is sent. They are sent one by one, so a failure can say which were written.
/// </remarks>
internal sealed class ResendApi(ConsoleCluster cluster, SearchLimits limits)
{
    private const int RecordsMax = 500;
    private const int BytesMax = 16 << 20;
    private const int PollMs = 5_000;

    /// <summary>
    /// The codecs to try for a record that is too large. Gzip comes first because every consumer can read it. Zstandard
    /// may compress better, because it also finds repetitions that are far apart.
    /// </summary>
    private static readonly CompressionType[] _codecs = [CompressionType.Gzip, CompressionType.Zstd];

    public async Task<string> Resend(ResendRequest request, CancellationToken cancellation)
    {
        if (request.Records.Length is 0 or > RecordsMax)
            throw new RefusedException($"Select between 1 and {RecordsMax} messages.");

        // Concurrent resends are limited for all users together, so no user name is passed.
        using var slot = limits.Resends.Acquire(user: null);
        var target = await DescribeTopic(request.Target, cancellation).ConfigureAwait(false);
        var keepsPartitions = request.KeepsPartitions
            ?? await ShouldKeepPartitions(request, target, cancellation).ConfigureAwait(false);
        var highestPartition = request.Records.Max(record => record.Partition);
        if (keepsPartitions && highestPartition >= target.Partitions.Count)
            throw new RefusedException(
                $"Topic {request.Target} has no partition {highestPartition}. Choose the partitions by key."
            );
        var copies = await ReadCopies(request, keepsPartitions, cancellation).ConfigureAwait(false);
        await using var producer = cluster.CreateProducer(requestBytesMax: 2 * BytesMax);
        producer.FailFastOnUnwritablePartitions();
        foreach (var (sentCount, copy) in copies.Index())
        {
            try
            {
                await SendWithCompressionFallback(producer, copy, cancellation).ConfigureAwait(false);
            }
            catch (BrokerException failed)
            {
                var progress =
                    $"{sentCount} of {copies.Count} messages were confirmed, in the order of partition and offset.";
                throw failed.Code.IsDenial()
                    ? new RefusedException(
                        $"You need the Write permission on topic {target.Name}. {progress}",
                        StatusCodes.Status403Forbidden
                    )
                    : new RefusedException(
                        $"{progress} The next one failed: {failed.Message}",
                        StatusCodes.Status502BadGateway
                    );
            }
        }

        return $"Resent {(copies.Count == 1 ? "1 message" : $"{copies.Count} messages")} from {request.Topic} to {request.Target}.";
    }

    private async Task<TopicDescription> DescribeTopic(string topic, CancellationToken cancellation)
    {
        var topics = await cluster.Admin.DescribeTopics([topic], cancellation: cancellation).ConfigureAwait(false);
        var described = topics[0];
        return described.Error switch
        {
            ErrorCode.None => described,
            ErrorCode.UnknownTopicOrPartition => throw new RefusedException($"Topic {topic} does not exist."),
            ErrorCode.TopicAuthorizationFailed => throw new RefusedException(
                $"You have no permission for topic {topic}. A resend needs Read on the source and Write on the target.",
                StatusCodes.Status403Forbidden
            ),
            _ => throw new RefusedException($"Cannot use topic {topic}: {described.Error.UsualMessageOrName()}"),
        };
    }

    /// <summary>
    /// Chooses the default: copies keep their partition numbers unless a key was edited or the topics differ in
    /// partition count, because the key would then map to a different partition.
    /// </summary>
    private async Task<bool> ShouldKeepPartitions(
        ResendRequest request,
        TopicDescription target,
        CancellationToken cancellation
    )
    {
        if (request.Records.Any(record => record.Key is not null))
            return false;
        var source = await DescribeTopic(request.Topic, cancellation).ConfigureAwait(false);
        return source.Partitions.Count == target.Partitions.Count;
    }

    /// <summary>
    /// Sends a copy. If it is too large, retries with each codec in turn, because the original may have fit only by
    /// being compressed.
    /// </summary>
    private async Task SendWithCompressionFallback(
        Producer producer,
        ProducerRecord copy,
        CancellationToken cancellation,
        int codecsTried = 0
    )
    {
        try
        {
            await producer.Send(copy, cancellation).ConfigureAwait(false);
        }
        catch (BrokerException refused) when (refused.IsTooLarge && codecsTried < _codecs.Length)
        {
            await using var compressing = cluster.CreateProducer(requestBytesMax: 2 * BytesMax, _codecs[codecsTried]);
            compressing.FailFastOnUnwritablePartitions();
            await SendWithCompressionFallback(compressing, copy, cancellation, codecsTried + 1).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Returns the edited text as UTF-8, or else the stored bytes in a new array, so that a small record does not hold
    /// a larger buffer in memory.
    /// </summary>
    private static byte[]? EditedOrStoredBytes(string? edited, ReadOnlyMemory<byte>? stored) =>
        edited is null ? stored?.ToArray() : Encoding.UTF8.GetBytes(edited);

    private async Task<List<ProducerRecord>> ReadCopies(
        ResendRequest request,
        bool keepsPartitions,
        CancellationToken cancellation
    )
    {
        await using var consumer = cluster.CreateConsumer(IsolationLevel.ReadUncommitted, showsAborted: false);
        IReadOnlyList<ConsumedRecord> fetched = [];
        List<ProducerRecord> copies = [];
        long totalBytes = 0;
        foreach (var selected in request.Records.OrderBy(record => (record.Partition, record.Offset)))
        {
            var partition = new TopicPartition(request.Topic, selected.Partition);
            // The previous fetch may already contain this record.
            if (!fetched.Any(IsSelected))
            {
                consumer.Assign(
                    new Dictionary<TopicPartition, StartAt?> { [partition] = StartAt.At(new Offset(selected.Offset)) }
                );
                fetched = await consumer.Poll(PollMs, cancellation).ConfigureAwait(false);
            }

            var found = fetched.FirstOrDefault(IsSelected)
                ?? throw new RefusedException(
                    $"Cannot find the selected message at offset {selected.Offset} of {partition}. Nothing was sent. Search again."
                );
            var key = EditedOrStoredBytes(selected.Key, found.Key);
            var value = EditedOrStoredBytes(selected.Value, found.Value);
            var headerBytes = found.Headers.Sum(header => header.Key.Length + (header.Value?.Length ?? 0));
            totalBytes += (key?.Length ?? 0) + (value?.Length ?? 0) + headerBytes;
            if (totalBytes > BytesMax)
                throw new RefusedException($"The selected messages exceed {BytesMax >> 20} MiB. Nothing was sent.");
            copies.Add(
                new ProducerRecord(request.Target)
                {
                    Partition = keepsPartitions ? found.Partition : null,
                    Key = key,
                    Value = value,
                    Headers = found.Headers,
                }
            );

            bool IsSelected(ConsumedRecord record) =>
                (record.Partition, record.Offset.Value, record.TimestampMs)
                == (selected.Partition, selected.Offset, selected.Time);
        }

        return copies;
    }
}
