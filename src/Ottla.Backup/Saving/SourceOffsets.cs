using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Consuming;
using Ottla.Protocol.Primitives;

namespace Ottla.Backup.Saving;

/// <summary>Reads the offsets between which a backup copies. Partitions whose topic was deleted meanwhile are left out.</summary>
internal sealed class SourceOffsets(AdminClient admin, TimeProvider time, CancellationToken cancellation)
{
    private const long Latest = -1;
    private const long Earliest = -2;

    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(200);

    public async Task<Dictionary<TopicPartition, SourceRange>> Ranges(IEnumerable<TopicPartition> partitions)
    {
        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        var starts = await List(partitions, Earliest);
        var ends = await List(starts.Keys, Latest);
        return ends.ToDictionary(end => end.Key, end => new SourceRange(Math.Min(starts[end.Key], end.Value), end.Value, nowMs));
    }

    /// <summary>Waits for the markers of all transactions whose group offsets may have been read before this call.</summary>
    /// <remarks>A restore would otherwise abort such a transaction's output, and its input would never be processed again.</remarks>
    /// <returns>A partition that may still lack such a marker after the client's timeout, or null.</returns>
    public async Task<TopicPartition?> AwaitCommitMarkers(IEnumerable<TopicPartition> partitions)
    {
        var started = time.GetTimestamp();
        var ends = await List(partitions, Latest);
        var waiting = ends.Keys.ToList();
        while (true)
        {
            var stable = await List(waiting, Latest, IsolationLevel.ReadCommitted);
            waiting = await MayBeCommitting([.. stable.Keys.Where(partition => stable[partition] < ends[partition])], ends);
            if (waiting.Count == 0) return null;
            if (time.GetElapsedTime(started).TotalMilliseconds > admin.Calls.Options.ApiTimeoutMs) return waiting[0];
            await Task.Delay(_pause, time, cancellation);
        }
    }

    /// <summary>A transaction that is still ongoing has committed no offsets, so a long one need not delay the backup.</summary>
    private async Task<List<TopicPartition>> MayBeCommitting(List<TopicPartition> unstable, Dictionary<TopicPartition, long> ends)
    {
        if (unstable.Count == 0) return unstable;
        try
        {
            var listed = await admin.Transactions.List(states: ["Ongoing"], cancellation: cancellation);
            var ongoing = listed.Select(transaction => transaction.ProducerId).ToHashSet();
            var committing = new List<TopicPartition>();
            foreach (var partition in unstable)
            {
                var producers = await admin.Transactions.Producers(partition, cancellation: cancellation);
                var open = producers.Where(producer => producer.TransactionStart >= 0 && producer.TransactionStart < ends[partition])
                    .ToList();

                // A marker that is written but not replicated yet closes its transaction, and still lies above the high watermark.
                if (open.Count == 0 || !open.TrueForAll(producer => ongoing.Contains(producer.Id))) committing.Add(partition);
            }

            var isAnyCommitting = (await admin.Transactions.List(states: ["PrepareCommit"], cancellation: cancellation)).Count > 0;
            return isAnyCommitting ? unstable : committing;
        }
        catch (BrokerException)
        {
            // Kafka before 3.0 cannot list transactions.
            return unstable;
        }
    }

    private async Task<Dictionary<TopicPartition, long>> List(
        IEnumerable<TopicPartition> partitions, long timestamp, IsolationLevel isolation = IsolationLevel.ReadUncommitted)
    {
        var found = await admin.ListOffsets(partitions.ToDictionary(partition => partition, _ => timestamp), isolation, cancellation);
        var metadata = admin.Calls.Cluster.Metadata;
        var existing = found.Where(one =>
            one.Value.Error != ErrorCode.UnknownTopicOrPartition || metadata.Topic(one.Key.Topic) is not null);
        return existing.ToDictionary(one => one.Key, one => one.Value.Error == ErrorCode.None ? one.Value.Offset.Value
            : throw new BackupException($"Cannot read the offsets of {one.Key}: {one.Value.Error.ProtocolName()}."));
    }
}
