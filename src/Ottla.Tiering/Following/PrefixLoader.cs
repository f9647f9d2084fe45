using Ottla.Log.Checkpoints;
using Ottla.Log.Producers;
using Ottla.Log.Tiering;
using Ottla.Network.Connections;
using Ottla.Network.Links;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Tiering.Objects;
using Ottla.Tiering.Reading;
using Ottla.Tiering.Segments;
using Ottla.Tiering.Stores;

namespace Ottla.Tiering.Following;

/// <summary>Finds where a follower starts whose next records are no longer on its leader's disk, and loads the state for that offset.</summary>
/// <remarks>One use. The leader can be Ottla or Apache Kafka. Every failure is a <see cref="RemoteStorageException"/>.</remarks>
internal sealed class PrefixLoader(ReadContext context, PartitionKey key, TopicPartition name, BrokerId leader, LeaderEpoch epoch, CancellationToken cancellation)
{
    private const long Earliest = -2;
    private const long EarliestLocal = -4;
    private const int TimeoutMs = 15_000;

    /// <param name="skipsTiered">Start after the last remote segment, even if the leader still has earlier ones locally (KIP-1023).</param>
    public async Task<RemotePrefix> Load(bool skipsTiered)
    {
        var logStart = await LeaderOffset(Earliest).ConfigureAwait(false);
        var localStart = await LeaderOffset(EarliestLocal).ConfigureAwait(false);
        var segments = await context.Metadata.Sync(key, cancellation).ConfigureAwait(false);
        var candidates = segments.Finished.Where(segment => segment.NextOffset >= Math.Max(localStart, logStart))
            .OrderBy(segment => skipsTiered ? -segment.NextOffset : segment.NextOffset);
        var epochEnds = new Dictionary<LeaderEpoch, long>();
        foreach (var segment in candidates)
        {
            // After an unclean election, remote storage also has segments that are not in the leader's history.
            if (!epochEnds.TryGetValue(segment.LastEpoch, out var end)) epochEnds[segment.LastEpoch] = end = await EpochEnd(segment.LastEpoch).ConfigureAwait(false);
            if (end >= segment.NextOffset) return await context.ReadIndexes(() => ReadPrefix(segment, logStart), cancellation).ConfigureAwait(false);
        }

        throw new RemoteStorageException($"no remote segment reaches offset {localStart}, where the local log of broker {leader} starts");
    }

    private async Task<RemotePrefix> ReadPrefix(RemoteSegment segment, long logStart)
    {
        var manifest = await context.Objects.ReadManifest(segment, cancellation).ConfigureAwait(false);
        var checkpoint = await context.Objects.ReadIndex(segment, manifest, IndexKind.LeaderEpoch, cancellation).ConfigureAwait(false);
        var producers = await context.Objects.ReadIndex(segment, manifest, IndexKind.ProducerSnapshot, cancellation).ConfigureAwait(false);
        if (!LeaderEpochCheckpoint.TryParse(checkpoint, out var epochs, out var problem))
            throw new RemoteStorageException($"the leader epochs of segment {segment} are invalid: {problem}");
        if (ProducerSnapshot.Parse(producers, out problem) is null)
            throw new RemoteStorageException($"the producer snapshot of segment {segment} is invalid: {problem}");
        return new(new(logStart), new(segment.NextOffset), epochs.FindAll(entry => entry.StartOffset.Value < segment.NextOffset), producers);
    }

    private async Task<long> LeaderOffset(long timestamp)
    {
        var asked = new ListOffsetsRequest.ListOffsetsPartition { PartitionIndex = name.Partition, CurrentLeaderEpoch = epoch.Value, Timestamp = timestamp };
        var request = new ListOffsetsRequest { ReplicaId = context.Host.Self.Value, Topics = [new() { Name = name.Topic, Partitions = [asked] }] };
        using var response = await Link().Send(NodeApis.ListOffsets, request, TimeoutMs, cancellation).ConfigureAwait(false);
        if (!response.HasMessage) throw Failed(response.Error.Text);
        if (response.Message.Topics is not [{ Partitions: [var result] }]) throw Failed("no result");
        return result is { ErrorCode: ErrorCode.None, Offset: >= 0 } ? result.Offset : throw Failed(result.ErrorCode.ProtocolName());
    }

    /// <summary>Where an epoch ends in the leader's log; -1 if the leader does not have it.</summary>
    private async Task<long> EpochEnd(LeaderEpoch wanted)
    {
        var asked = new OffsetForLeaderEpochRequest.OffsetForLeaderPartition { Partition = name.Partition, CurrentLeaderEpoch = epoch.Value, LeaderEpoch = wanted.Value };
        var request = new OffsetForLeaderEpochRequest { ReplicaId = context.Host.Self.Value, Topics = [new() { Topic = name.Topic, Partitions = [asked] }] };
        using var response = await Link().Send(NodeApis.OffsetForLeaderEpoch, request, TimeoutMs, cancellation).ConfigureAwait(false);
        if (!response.HasMessage) throw Failed(response.Error.Text);
        if (response.Message.Topics is not [{ Partitions: [var result] }]) throw Failed("no result");
        return result.ErrorCode != ErrorCode.None ? throw Failed(result.ErrorCode.ProtocolName()) : result.LeaderEpoch == wanted.Value ? result.EndOffset : -1;
    }

    private NodeLink Link() => context.Host.ReadLinks(leader) ?? throw Failed("its address is unknown");

    private RemoteStorageException Failed(string why) => new($"the request to the leader, broker {leader}, failed: {why}");
}
