using System.Runtime.CompilerServices;
using Ottla.Broker.Net;
using Ottla.Protocol.Messages;

namespace Ottla.Broker.Handlers;

/// <summary>Distinguishes an offset reset from a consumer's regular commits. Thread-safe.</summary>
/// <remarks>
/// The audit log and the history record resets, but not regular commits. A reset is an OffsetCommit without a
/// generation or member epoch. A consumer with manually assigned partitions sends the same request, but keeps sending
/// it. So only the first 10 commits of a series count as resets, and the first OffsetCommit for each partition. A
/// series is the commits of one connection for one group that are less than 2 minutes apart.
/// </remarks>
internal sealed class ResetDetector(TimeProvider time)
{
    private const int ResetsInSeriesMax = 10;

    /// <summary>It bounds a connection's memory to about 32 KiB.</summary>
    private const int PartitionsInSeriesMax = 1_900;

    private static readonly TimeSpan _seriesTimeout = TimeSpan.FromMinutes(2);

    /// <summary>The current series of each connection. A connection reuses its context for all its requests.</summary>
    private readonly ConditionalWeakTable<RequestContext, Series> _connections = [];

    /// <summary>Must be called once for each OffsetCommit or TxnOffsetCommit.</summary>
    public bool IsReset(RequestContext context)
    {
        var (groupId, generation) = context.Request is OffsetCommitRequest plain
            ? (plain.GroupId, plain.GenerationIdOrMemberEpoch)
            : MemberOf((TxnOffsetCommitRequest)context.Request!);
        if (generation >= 0)
            return false;

        var series = _connections.GetValue(context, static _ => new());
        var now = time.GetTimestamp();
        if (series.GroupId != groupId || time.GetElapsedTime(series.LastAt, now) >= _seriesTimeout)
            series.Restart(groupId);
        series.LastAt = now;
        series.Commits++;
        var partitionsBefore = series.PartitionHashes.Count;
        AddPartitions(context, series);
        return series.Commits <= ResetsInSeriesMax || series.PartitionHashes.Count > partitionsBefore;
    }

    private static (string GroupId, int Generation) MemberOf(TxnOffsetCommitRequest request) =>
        (request.GroupId, request.GenerationIdOrMemberEpoch);

    private static void AddPartitions(RequestContext context, Series series)
    {
        if (context.Request is not OffsetCommitRequest request)
            return;

        foreach (var topic in request.Topics)
        {
            foreach (var partition in topic.Partitions)
            {
                if (series.PartitionHashes.Count < PartitionsInSeriesMax)
                    series.PartitionHashes.Add(HashCode.Combine(topic.Name, topic.TopicId, partition.PartitionIndex));
            }
        }
    }

    private sealed class Series
    {
        public string? GroupId { get; private set; }

        public long Commits { get; set; }

        public long LastAt { get; set; }

        public HashSet<int> PartitionHashes { get; } = [];

        public void Restart(string groupId)
        {
            (GroupId, Commits) = (groupId, 0);
            PartitionHashes.Clear();
        }
    }
}
