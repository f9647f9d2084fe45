using System.Runtime.CompilerServices;
using Ottla.Broker.Net;
using Ottla.Protocol.Messages;

namespace Ottla.Broker.Handlers;

/// <summary>Distinguishes an offset reset from a consumer's regular commits. Thread-safe.</summary>
/// <remarks>
/// The audit log and the history record resets, but not regular commits. A reset is an OffsetCommit without a
/// generation or member epoch. A consumer with manually assigned partitions sends the same request, but keeps sending
/// it. So only the first 10 commits of a series count as resets. A series is the commits of one connection for one
/// group that are less than 2 minutes apart.
/// </remarks>
internal sealed class ResetDetector(TimeProvider time)
{
    private const int ResetsInSeriesMax = 10;

    private static readonly TimeSpan _seriesTimeout = TimeSpan.FromMinutes(2);

    /// <summary>The current series of each connection. A connection reuses its context for all its requests.</summary>
    private readonly ConditionalWeakTable<RequestContext, Series> _connections = [];

    /// <summary>Must be called once for each OffsetCommit.</summary>
    public bool IsReset(RequestContext context)
    {
        var request = (OffsetCommitRequest)context.Request!;
        if (request.GenerationIdOrMemberEpoch >= 0)
            return false;
        var series = _connections.GetValue(context, static _ => new());
        var continues = series.GroupId == request.GroupId && time.GetElapsedTime(series.LastAt) < _seriesTimeout;
        series.Commits = continues ? series.Commits + 1 : 1;
        series.GroupId = request.GroupId;
        series.LastAt = time.GetTimestamp();
        return series.Commits <= ResetsInSeriesMax;
    }

    private sealed class Series
    {
        public string? GroupId { get; set; }

        public long Commits { get; set; }

        public long LastAt { get; set; }
    }
}
