using Ottla.Client.Connections;
using Ottla.Client.Consuming.Groups;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Admin;

/// <summary>A member of a share group.</summary>
public sealed record ShareMember(
    string Id,
    string ClientId,
    string Host,
    int Epoch,
    IReadOnlyList<TopicPartition> Partitions
);

/// <summary>A share group, as reported by its coordinator.</summary>
public sealed record ShareGroupDescription(
    string Id,
    string State,
    int Epoch,
    int AssignmentEpoch,
    string Coordinator,
    int CoordinatorId,
    IReadOnlyList<ShareMember> Members
);

/// <summary>A share group's progress in a partition.</summary>
/// <param name="StartOffset">The first unfinished offset, or -1 if the group has not read the partition.</param>
/// <param name="Lag">The number of unfinished records, or -1 if the broker does not report it (KIP-1226).</param>
public readonly record struct ShareOffset(long StartOffset, int LeaderEpoch, long Lag);

/// <summary>Manages share groups (KIP-932).</summary>
/// <remarks>
/// It is thread-safe, and reports errors like <see cref="AdminClient"/>. UNSUPPORTED_VERSION means that the brokers
/// have no share groups.
/// </remarks>
public sealed class ShareGroupAdmin
{
    private readonly AdminCalls _calls;

    internal ShareGroupAdmin(AdminCalls calls) => _calls = calls;

    /// <summary>Describes a share group.</summary>
    /// <exception cref="BrokerException">There is no such group.</exception>
    public async Task<ShareGroupDescription> Describe(string groupId, CancellationToken cancellation = default)
    {
        var coordinator = new CoordinatorLocator(_calls.Cluster, groupId);
        var response = await _calls
            .Call(
                "describeShareGroups",
                Apis.ShareGroupDescribe,
                new ShareGroupDescribeRequest { GroupIds = [groupId] },
                reply => reply.Groups.Count > 0 ? reply.Groups[0].ErrorCode : ErrorCode.UnknownServerError,
                coordinator,
                cancellation
            )
            .ConfigureAwait(false);
        var group =
            response.Groups.Count > 0 ? response.Groups[0] : throw new BrokerException(ErrorCode.UnknownServerError);
        BrokerException.ThrowIf(group.ErrorCode, group.ErrorMessage);
        var coordinatorAddress = coordinator.Node is { } node ? $"{node.Host}:{node.Port}" : "";
        var members = group.Members.Select(member => new ShareMember(
            member.MemberId,
            member.ClientId,
            member.ClientHost,
            member.MemberEpoch,
            [
                .. member.Assignment.TopicPartitions.SelectMany(t =>
                    t.Partitions.Select(p => new TopicPartition(t.TopicName, p))
                ),
            ]
        ));
        return new ShareGroupDescription(
            groupId,
            group.GroupState,
            group.GroupEpoch,
            group.AssignmentEpoch,
            coordinatorAddress,
            coordinator.Node?.Id ?? -1,
            [.. members]
        );
    }

    /// <summary>Returns the group's progress in all partitions that it has read.</summary>
    /// <remarks>
    /// A partition with a retriable error is retried until the timeout, and never left out. The broker leaves out
    /// deleted topics, and topics that the user may not describe.
    /// </remarks>
    /// <exception cref="BrokerException">
    /// There is no such group, or the state of a partition cannot be read. The message names those partitions.
    /// </exception>
    public async Task<IReadOnlyDictionary<TopicPartition, ShareOffset>> Offsets(
        string groupId,
        CancellationToken cancellation = default
    ) => (await CompleteOffsets(groupId, cancellation).ConfigureAwait(false)).Started;

    /// <summary>Sets the start offsets of a group that has no members.</summary>
    /// <exception cref="BrokerException">
    /// The request was rejected, or the partitions that the message names were. The others are then changed.
    /// </exception>
    public async Task AlterOffsets(
        string groupId,
        IReadOnlyDictionary<TopicPartition, Offset> offsets,
        CancellationToken cancellation = default
    )
    {
        var request = new AlterShareGroupOffsetsRequest { GroupId = groupId, Topics = ToRequestTopics(offsets) };
        var response = await _calls
            .Call(
                "alterShareGroupOffsets",
                Apis.AlterShareGroupOffsets,
                request,
                reply => reply.ErrorCode,
                new CoordinatorLocator(_calls.Cluster, groupId),
                cancellation
            )
            .ConfigureAwait(false);
        BrokerException.ThrowIf(response.ErrorCode, response.ErrorMessage);
        var errors = new PartitionErrors();
        foreach (var topic in response.Responses)
        {
            foreach (var partition in topic.Partitions)
                errors.Add(new TopicPartition(topic.TopicName, partition.PartitionIndex), partition.ErrorCode);
        }

        var changedCount = offsets.Count - errors.Partitions.Count;
        errors.ThrowIfAny(
            $"The start offsets of share group {groupId} were set for {changedCount} of {offsets.Count} partitions. "
                + "The request failed"
        );
    }

    /// <summary>Deletes a group's offsets for some topics.</summary>
    /// <exception cref="BrokerException">
    /// The whole request was rejected. An error of one topic is in its result.
    /// </exception>
    public async Task<IReadOnlyList<Result>> DeleteOffsets(
        string groupId,
        IReadOnlyCollection<string> topics,
        CancellationToken cancellation = default
    )
    {
        var request = new DeleteShareGroupOffsetsRequest
        {
            GroupId = groupId,
            Topics =
            [
                .. topics.Select(t => new DeleteShareGroupOffsetsRequest.DeleteShareGroupOffsetsRequestTopic
                {
                    TopicName = t,
                }),
            ],
        };
        var response = await _calls
            .Call(
                "deleteShareGroupOffsets",
                Apis.DeleteShareGroupOffsets,
                request,
                reply => reply.ErrorCode,
                new CoordinatorLocator(_calls.Cluster, groupId),
                cancellation
            )
            .ConfigureAwait(false);
        BrokerException.ThrowIf(response.ErrorCode, response.ErrorMessage);
        return [.. response.Responses.Select(t => new Result(t.TopicName, t.ErrorCode, t.ErrorMessage))];
    }

    /// <summary>Like <see cref="Offsets"/>, but also returns the partitions without a start offset.</summary>
    internal Task<ShareGroupOffsets> CompleteOffsets(string groupId, CancellationToken cancellation) =>
        ReadOffsets(groupId, _calls.Options.ApiTimeoutMs, acceptsErrors: false, cancellation);

    /// <summary>Returns the first response, with the errors of its partitions. For status displays.</summary>
    /// <param name="timeoutMs">A broker delays the whole response while it waits for a share coordinator.</param>
    /// <exception cref="BrokerException">There is no such group, or no response has arrived in time.</exception>
    internal Task<ShareGroupOffsets> AvailableOffsets(string groupId, int timeoutMs, CancellationToken cancellation) =>
        ReadOffsets(groupId, timeoutMs, acceptsErrors: true, cancellation);

    private async Task<ShareGroupOffsets> ReadOffsets(
        string groupId,
        int timeoutMs,
        bool acceptsErrors,
        CancellationToken cancellation
    )
    {
        var subject = $"Cannot read the start offsets of share group {groupId}";
        var coordinator = new CoordinatorLocator(_calls.Cluster, groupId);
        // The last attempt usually ends without a response, so the timeout's own message would name no partition.
        PartitionErrors? lastErrors = null;
        try
        {
            return await _calls
                .Cluster.Retry("listShareGroupOffsets", timeoutMs, Attempt, cancellation)
                .ConfigureAwait(false);
        }
        catch (BrokerException timedOut) when (timedOut.Code == ErrorCode.RequestTimedOut)
        {
            var message = lastErrors is null
                ? $"{subject}: its group coordinator or a share coordinator may be unavailable. {timedOut.Message}"
                : $"{subject} for {lastErrors} within {timeoutMs} ms.";
            throw new BrokerException(timedOut.Code, message, timedOut);
        }

        async Task<ShareGroupOffsets> Attempt(CancellationToken token)
        {
            var offsets = await FetchOffsets(groupId, coordinator, token).ConfigureAwait(false);
            lastErrors = offsets.Errors;
            if (!acceptsErrors)
                offsets.Errors.ThrowIfAny(subject);
            return offsets;
        }
    }

    private async Task<ShareGroupOffsets> FetchOffsets(
        string groupId,
        CoordinatorLocator coordinator,
        CancellationToken cancellation
    )
    {
        // A null topic list requests all partitions of the group.
        var request = new DescribeShareGroupOffsetsRequest { Groups = [new() { GroupId = groupId, Topics = null }] };
        var connection = await coordinator.Connect(cancellation).ConfigureAwait(false);
        _calls.Options.Asking?.Invoke(ApiKey.DescribeShareGroupOffsets, connection.Address);
        var response = await connection
            .SendRequest(Apis.DescribeShareGroupOffsets, request, cancellation)
            .ConfigureAwait(false);
        var group = response.Groups.FirstOrDefault() ?? throw new BrokerException(ErrorCode.UnknownServerError);
        coordinator.InvalidateOnError(group.ErrorCode);
        BrokerException.ThrowIf(group.ErrorCode, group.ErrorMessage);
        return ShareGroupOffsets.Of(group);
    }

    private static List<AlterShareGroupOffsetsRequest.AlterShareGroupOffsetsRequestTopic> ToRequestTopics(
        IReadOnlyDictionary<TopicPartition, Offset> offsets
    )
    {
        var topics = new List<AlterShareGroupOffsetsRequest.AlterShareGroupOffsetsRequestTopic>();
        foreach (var topicOffsets in offsets.GroupBy(entry => entry.Key.Topic))
        {
            var topic = new AlterShareGroupOffsetsRequest.AlterShareGroupOffsetsRequestTopic
            {
                TopicName = topicOffsets.Key,
                Partitions = [],
            };
            foreach (var (partition, offset) in topicOffsets)
                topic.Partitions.Add(new() { PartitionIndex = partition.Partition, StartOffset = offset.Value });
            topics.Add(topic);
        }

        return topics;
    }
}
