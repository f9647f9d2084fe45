using Ottla.Client;
using Ottla.Client.Clusters;
using Ottla.Client.Connections;
using Ottla.Network.Connections;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Mirroring.Copying;

/// <summary>Fetches from one broker of the source as a consumer with read_uncommitted, which returns the markers too.</summary>
/// <remarks>One loop with one request in flight. Batches are appended from the response's pooled memory.</remarks>
/// <param name="broker">The ID at the source.</param>
/// <param name="source">The connections.</param>
/// <param name="partitions">All partitions of the mirror that this broker leads.</param>
/// <param name="throttle">Shared with the mirror's other fetchers.</param>
/// <param name="refreshMetadata">Called after an error that a new leader may explain.</param>
/// <param name="host">The broker.</param>
internal sealed class SourceFetcher(
    int broker, SourceCluster source, Func<LedPartition[]> partitions, CopyThrottle throttle, Action refreshMetadata, MirrorHost host)
{
    /// <summary>Version 12 is the first in which the source checks the last fetched epoch.</summary>
    public static readonly Api<FetchRequest, FetchResponse> ByName = new(max: 12, min: 12);

    private const int WaitMs = 500;
    private const int IdleMs = 100;

    /// <summary>
    /// Keeps the leader from outrunning its followers. A partition whose follower is down delays the others only this long.
    /// </summary>
    private static readonly TimeSpan _replicationWait = TimeSpan.FromMilliseconds(250);

    private static readonly Api<FetchRequest, FetchResponse> _byIdOrName = new(max: 17, min: 12);

    private readonly TombstoneRetention _retention = new(source, host.Time);
    private Task _replicated = Task.CompletedTask;

    /// <summary>Ends when the broker leads none of the partitions.</summary>
    public async Task Run(CancellationToken cancellation)
    {
        while (Array.Exists(partitions(), partition => partition.Leader?.Broker == broker))
        {
            var throttledMs = throttle.Record(0);
            FetchPosition[] positions = throttledMs > 0 ? []
                : [.. partitions().Select(partition => partition.PositionAt(broker)).OfType<FetchPosition>()];
            try
            {
                if (positions.Length > 0) await Fetch(positions, cancellation).ConfigureAwait(false);
                else await host.Delay(throttledMs > 0 ? Math.Min(throttledMs, WaitMs) : IdleMs, cancellation).ConfigureAwait(false);
            }
            catch (Exception failure) when (MirrorHost.IsReported(failure))
            {
                foreach (var position in positions) Fail(position, $"Cannot fetch from broker {broker} of the source: {failure.Message}");
            }
        }
    }

    private FetchRequest RequestFor(FetchPosition[] positions)
    {
        var request = new FetchRequest { MaxWaitMs = WaitMs, MinBytes = 1, MaxBytes = throttle.ResponseBytes };
        foreach (var topic in positions.OrderBy(position => position.Partition.ServedAt).GroupBy(position => position.Partition.Name.Topic))
        {
            var wanted = topic.Select(position => new FetchRequest.FetchPartition
            {
                Partition = position.Partition.Name.Partition,
                CurrentLeaderEpoch = position.Leader.Epoch.Value,
                FetchOffset = position.Offset.Value,
                LastFetchedEpoch = position.LastEpoch.Value,
                PartitionMaxBytes = request.MaxBytes,
            });
            request.Topics.Add(new() { Topic = topic.Key, TopicId = topic.First().Leader.TopicId, Partitions = [.. wanted] });
        }

        return request;
    }

    private async Task Fetch(FetchPosition[] positions, CancellationToken cancellation)
    {
        var connection = await source.Cluster.Node(broker, Purpose.Data, cancellation).ConfigureAwait(false);
        var api = Array.Exists(positions, position => position.Leader.TopicId.IsZero) ? ByName : _byIdOrName;
        var request = RequestFor(positions);
        var sentMs = host.NowMs;
        var previous = _replicated;
        int quotaMs;
        using (var answer = await connection.Borrow(api, request, cancellation).ConfigureAwait(false))
        {
            BrokerException.ThrowIf(answer.Message.ErrorCode);
            if (answer.Version > ByName.Versions.Max)
            {
                var names = request.Topics.ToDictionary(topic => topic.TopicId, topic => topic.Topic);
                foreach (var topic in answer.Message.Responses) topic.Topic = names.GetValueOrDefault(topic.TopicId, "");
            }

            await Apply(positions, answer.Message, sentMs, cancellation).ConfigureAwait(false);
            quotaMs = answer.Message.ThrottleTimeMs;
        }

        await previous.WaitAsync(_replicationWait, host.Time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (quotaMs > 0) await host.Delay(quotaMs, cancellation).ConfigureAwait(false);
    }

    private async Task Apply(FetchPosition[] positions, FetchResponse response, long sentMs, CancellationToken cancellation)
    {
        var requested = positions.ToDictionary(position => position.Partition.Name);
        List<Task> commits = [];
        List<FetchPosition> outOfRange = [];
        var bytes = 0;
        foreach (var topic in response.Responses)
        {
            foreach (var data in topic.Partitions)
            {
                if (!requested.Remove(new(topic.Topic, data.PartitionIndex), out var position)) continue;
                bytes += data.Records.Length;
                var wasUnlimited = bytes == 0 && response.ThrottleTimeMs == 0;
                if (data.ErrorCode == ErrorCode.OffsetOutOfRange) outOfRange.Add(position);
                else if (data.ErrorCode != ErrorCode.None) Fail(position, $"The source returns {data.ErrorCode.ProtocolName()}.");
                else commits.Add(await Append(position, data, sentMs, wasUnlimited, cancellation).ConfigureAwait(false));
            }
        }

        throttle.Record(bytes);
        _replicated = Task.WhenAll(commits);
        if (outOfRange.Count > 0) await Locate(outOfRange, cancellation).ConfigureAwait(false);
    }

    /// <returns>A task that completes when the batches are replicated.</returns>
    private async ValueTask<Task> Append(
        FetchPosition position, FetchResponse.PartitionData data, long sentMs, bool wasUnlimited, CancellationToken cancellation)
    {
        var partition = position.Partition;
        var response = new SourceResponse(sentMs, new(data.HighWatermark), FetchedBatches.Of(data.Records.Memory, position.Offset))
        {
            DivergesAt = data.DivergingEpoch.EndOffset >= 0 ? new Offset(data.DivergingEpoch.EndOffset) : null,
            WasUnlimited = wasUnlimited,
        };
        try
        {
            if (partition.LacksRecords(response))
                response = response with { TombstoneRetentionMs = await _retention.Find(partition.Topic, cancellation)
                    .ConfigureAwait(false) };
        }
        catch (BrokerException failure) when (!failure.IsRetriable)
        {
            Fail(position, failure.Message);
            return Task.CompletedTask;
        }

        return partition.Fetched(position, response, new(data.LogStartOffset));
    }

    private async Task Locate(List<FetchPosition> positions, CancellationToken cancellation)
    {
        refreshMetadata();
        var names = positions.ConvertAll(position => position.Partition.Name);
        var starts = await source.Offsets(names, SourceCluster.Earliest, cancellation).ConfigureAwait(false);
        var ends = await source.Offsets(names, SourceCluster.Latest, cancellation).ConfigureAwait(false);
        foreach (var (position, name) in positions.Zip(names)) position.Partition.OutOfRange(position, new(starts[name]), new(ends[name]));
    }

    private void Fail(FetchPosition position, string reason)
    {
        if (position.Partition.Leader == position.Leader) position.Partition.Wait(reason);
        refreshMetadata();
    }
}
