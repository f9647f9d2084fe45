using Ottla.Client.Connections;
using Ottla.Client.Consuming.Groups;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Placement;
using Ottla.Protocol.Primitives;
using GroupResult = Ottla.Protocol.Messages.DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseGroup;

namespace Ottla.Client.Admin;

/// <summary>One call that reads the start offsets of a share group.</summary>
/// <remarks>
/// A broker delays the whole response while it waits for a share coordinator. Ottla then reports an error for the
/// partition. Apache Kafka reports no error and no start offset, so only the metadata tells that from a partition that
/// has not started.
/// </remarks>
internal sealed class ShareOffsetReader(AdminCalls calls, string groupId)
{
    public const string StateTopic = "__share_group_state";

    private readonly CoordinatorLocator _coordinator = new(calls.Cluster, groupId);

    /// <summary>The last attempt usually gets no response, so the timeout's own message names no partition.</summary>
    private PartitionErrors? _lastErrors;

    public int TimeoutMs { get; init; } = calls.Options.ApiTimeoutMs;

    /// <summary>Whether the errors of partitions are returned at once, instead of being retried and thrown.</summary>
    public bool AcceptsErrors { get; init; }

    /// <summary>
    /// Whether a partition without a start offset is checked against the metadata of all topics. A request for the
    /// state topic alone would be audited as a denial if the user may not describe it.
    /// </summary>
    public bool ChecksUnstarted { get; init; }

    private string Subject => $"Cannot read the start offsets of share group {groupId}";

    /// <exception cref="BrokerException">There is no such group, or the offsets could not be read in time.</exception>
    public async Task<ShareGroupOffsets> Read(CancellationToken cancellation)
    {
        try
        {
            return await calls
                .Cluster.Retry("listShareGroupOffsets", TimeoutMs, Attempt, cancellation)
                .ConfigureAwait(false);
        }
        catch (BrokerException timedOut) when (timedOut.Code == ErrorCode.RequestTimedOut)
        {
            var message = _lastErrors is not { IsEmpty: false }
                ? $"{Subject}: its group coordinator or a share coordinator may be unavailable. {timedOut.Message}"
                : $"{Subject} for {_lastErrors} within {TimeoutMs} ms.";
            throw new BrokerException(timedOut.Code, message, timedOut);
        }
    }

    private static bool IsUnstarted(
        DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponsePartition result
    ) => result is { ErrorCode: ErrorCode.None, StartOffset: < 0 };

    private async Task<ShareGroupOffsets> Attempt(CancellationToken cancellation)
    {
        var group = await Fetch(cancellation).ConfigureAwait(false);
        var offsets = ToOffsets(group);
        if (!ChecksUnstarted || offsets.Unstarted.Count == 0)
            return offsets;
        return ToOffsets(await CheckUnstarted(group, cancellation).ConfigureAwait(false));
    }

    private ShareGroupOffsets ToOffsets(GroupResult group)
    {
        var offsets = ShareGroupOffsets.Of(group);
        _lastErrors = offsets.Errors;
        if (!AcceptsErrors)
            offsets.Errors.ThrowIfAny(Subject);
        return offsets;
    }

    private async Task<GroupResult> Fetch(CancellationToken cancellation)
    {
        // A null topic list requests all partitions of the group.
        var request = new DescribeShareGroupOffsetsRequest { Groups = [new() { GroupId = groupId, Topics = null }] };
        var connection = await _coordinator.Connect(cancellation).ConfigureAwait(false);
        calls.Options.Asking?.Invoke(ApiKey.DescribeShareGroupOffsets, connection.Address);
        // The request's timeout closes the connection, so that later requests do not wait behind a delayed one.
        var requestTimeoutMs = Math.Min(TimeoutMs, calls.Options.RequestTimeoutMs);
        var response = await connection
            .SendRequest(Apis.DescribeShareGroupOffsets, request, cancellation, requestTimeoutMs)
            .ConfigureAwait(false);
        var group = response.Groups.FirstOrDefault() ?? throw new BrokerException(ErrorCode.UnknownServerError);
        _coordinator.InvalidateOnError(group.ErrorCode);
        BrokerException.ThrowIf(group.ErrorCode, group.ErrorMessage);
        return group;
    }

    /// <summary>Gives an error to each partition without a start offset whose share coordinator was missing.</summary>
    private async Task<GroupResult> CheckUnstarted(GroupResult first, CancellationToken cancellation)
    {
        var metadata = await calls.Cluster.Refresh(null, autoCreate: false, cancellation).ConfigureAwait(false);
        if (metadata.Topic(StateTopic) is not { Partitions.Count: > 0 } stateTopic)
            return first;
        var offline = stateTopic.Partitions.Where(state => !state.HasLeader).Select(state => state.Index);
        if (MarkUnstarted(first, [.. offline], stateTopic.Partitions.Count))
            return first;

        // A coordinator may have returned after the first response, so only one between two checks is conclusive.
        var second = await Fetch(cancellation).ConfigureAwait(false);
        var interrupted = await CoordinatorCheck
            .FindInterrupted(calls.Cluster, stateTopic, cancellation)
            .ConfigureAwait(false);
        MarkUnstarted(second, [.. interrupted.Select(state => state.Partition)], stateTopic.Partitions.Count);
        return second;
    }

    /// <param name="missing">The partitions of the state topic whose coordinator was missing.</param>
    /// <returns>Whether any partition got an error.</returns>
    private bool MarkUnstarted(GroupResult group, HashSet<int> missing, int statePartitionCount)
    {
        var hasMarked = false;
        foreach (var topic in group.Topics)
        {
            foreach (var result in topic.Partitions.Where(IsUnstarted))
            {
                var coordinatorKey = $"{groupId}:{topic.TopicId}:{result.PartitionIndex}";
                if (!missing.Contains(PartitionHash.OfCoordinatorKey(coordinatorKey) % statePartitionCount))
                    continue;
                result.ErrorCode = ErrorCode.CoordinatorNotAvailable;
                hasMarked = true;
            }
        }

        return hasMarked;
    }
}
