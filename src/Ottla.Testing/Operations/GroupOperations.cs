using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Protocol.Primitives;
using HelperCall = Ottla.Testing.ClusterHealth.HelperCall;

namespace Ottla.Testing;

/// <summary>Measures the lag of consumer groups and share groups, and makes consumer groups rebalance.</summary>
/// <remarks>
/// A <see cref="HelperCall"/> carries the timeout of one call from a test. Its <c>Until</c> repeats a condition, which
/// returns null when it is met, and otherwise a description of the state for the timeout message.
/// </remarks>
internal sealed class GroupOperations(
    EmbeddedCluster cluster,
    HelperClients clients,
    TopicOperations topics,
    RecordOperations records
)
{
    public async Task<long> Lag(HelperCall call, string groupId, string? topic)
    {
        var unread = await UnreadRanges(call, groupId, topic).ConfigureAwait(false);
        return unread.Count > 0
            ? unread.Sum(range => range.Length)
            : throw new EmbeddedKafkaException(
                $"Group {groupId} has neither committed offsets nor assigned partitions. Name the topic to measure."
            );
    }

    public Task WaitUntilCaughtUp(HelperCall call, string groupId, string? topic) =>
        call.Until(async ValueTask<string?> () =>
        {
            var image = await topics.NewestImage(call).ConfigureAwait(false);
            var existingTopics = image.Topics;
            if (topic is not null && existingTopics.Find(topic) is null)
                return $"the topic does not exist. {TopicOperations.Describe(existingTopics)}";
            var unread = await UnreadRanges(call, groupId, topic).ConfigureAwait(false);
            // Read the remaining range, because transaction markers and aborted records count as lag although no
            // consumer receives them.
            var remaining = new List<EmbeddedRecord>();
            await records.Read(call, unread, remaining, stopAtCount: 1).ConfigureAwait(false);
            // A group without partitions has not started consuming, so it does not count as caught up.
            var hasPartitions = unread.Count > 0;
            if (hasPartitions && remaining.Count == 0)
                return null;

            var state = (await ReadProgress(call, groupId).ConfigureAwait(false)).State;
            var lags = unread
                .Where(range => range.Length > 0)
                .Select(range => $"; {range.Partition} has lag {range.Length} (at {range.Start} of {range.End})");
            return state + string.Concat(lags);
        });

    /// <summary>
    /// Forces a rebalance. Classic members get REBALANCE_IN_PROGRESS at their next heartbeat, so they can commit first.
    /// The consumer protocol (KIP-848) has no such response, so its members are removed.
    /// </summary>
    public async Task Rebalance(HelperCall call, string groupId)
    {
        if (await Describe(call, groupId).ConfigureAwait(false) is not { Members.Count: > 0 } group)
            throw new EmbeddedKafkaException($"Group {groupId} has no members, so there is nothing to rebalance.");
        var usesConsumerProtocol = group.GroupEpoch is not null;
        if (usesConsumerProtocol)
        {
            await clients.Admin.Groups.RemoveMembers(groupId, group.Members, call.Token).ConfigureAwait(false);
            return;
        }

        await RejectNextHeartbeats(call, groupId, group).ConfigureAwait(false);
    }

    /// <summary>
    /// Injects a fault that fails each member's next heartbeat, and waits until every member has received that error or
    /// has left.
    /// </summary>
    private async Task RejectNextHeartbeats(HelperCall call, string groupId, GroupDescription group)
    {
        var rejectHeartbeat = new FaultAction(IsAfterProcessing: false, Error: ErrorCode.RebalanceInProgress);
        var faults = group.Members.ToDictionary(
            member => member.Id,
            member => new RequestFault(
                ApiKey.Heartbeat,
                count: 1,
                matches: request => request.MemberId == member.Id,
                rejectHeartbeat,
                wait: static (_, _) => Task.CompletedTask
            )
        );
        try
        {
            foreach (var fault in faults.Values)
                cluster.Faults.Add(fault);
            await call.Until(async ValueTask<string?> () =>
                {
                    var members = (await Describe(call, groupId).ConfigureAwait(false))?.Members ?? [];
                    var withoutHeartbeat = members.FirstOrDefault(member =>
                        faults.GetValueOrDefault(member.Id)?.Hits == 0
                    );
                    return withoutHeartbeat is null ? null : $"member {withoutHeartbeat.Id} has not sent a heartbeat";
                })
                .ConfigureAwait(false);
        }
        finally
        {
            foreach (var fault in faults.Values)
                fault.Dispose();
        }
    }

    /// <summary>
    /// Returns each partition's offset range after the group's committed offset. Without a topic, it covers every topic
    /// in which the group has committed offsets or assigned partitions.
    /// </summary>
    private async Task<List<OffsetRange>> UnreadRanges(HelperCall call, string groupId, string? topic)
    {
        var (_, committed, assigned) = await ReadProgress(call, groupId).ConfigureAwait(false);
        var names = topic is null ? committed.Keys.Concat(assigned).Select(p => p.Topic).Distinct() : [topic];
        var unread = new List<OffsetRange>();
        foreach (var name in names)
            unread.AddRange(await records.ReadableRanges(call, name, committed).ConfigureAwait(false));
        return unread;
    }

    /// <summary>
    /// Reads the state, committed offsets and assignment of a consumer group, or else of a share group. A share group's
    /// start offsets count as its committed offsets.
    /// </summary>
    private async Task<GroupProgress> ReadProgress(HelperCall call, string groupId)
    {
        var group = await Describe(call, groupId).ConfigureAwait(false);
        if (group is null)
            return await ReadShareGroupProgress(call, groupId).ConfigureAwait(false);
        var offsets = await clients.Admin.Groups.Offsets(groupId, call.Token).ConfigureAwait(false);
        return new GroupProgress(
            $"the group is {group.State} with {group.Members.Count} member(s)",
            offsets.ToDictionary(entry => entry.Key, entry => entry.Value.Offset),
            group.Members.SelectMany(member => member.Assignment)
        );
    }

    private async Task<GroupProgress> ReadShareGroupProgress(HelperCall call, string groupId)
    {
        var shares = clients.Admin.ShareGroups;
        var share = await NullIfGroupNotFound(shares.Describe(groupId, call.Token)).ConfigureAwait(false);
        if (share is null)
            return new GroupProgress("the group does not exist", [], []);

        var starts = await shares.Offsets(groupId, call.Token).ConfigureAwait(false);
        return new GroupProgress(
            $"the share group is {share.State} with {share.Members.Count} member(s)",
            starts.ToDictionary(entry => entry.Key, entry => new Offset(entry.Value.StartOffset)),
            share.Members.SelectMany(member => member.Partitions)
        );
    }

    private Task<GroupDescription?> Describe(HelperCall call, string groupId) =>
        NullIfGroupNotFound(clients.Admin.Groups.Describe(groupId, call.Token));

    private static async Task<T?> NullIfGroupNotFound<T>(Task<T> describing)
        where T : class
    {
        try
        {
            return await describing.ConfigureAwait(false);
        }
        catch (BrokerException missing) when (missing.Code is ErrorCode.GroupIdNotFound or ErrorCode.UnsupportedVersion)
        {
            return null;
        }
    }

    private sealed record GroupProgress(
        string State,
        Dictionary<TopicPartition, Offset> Committed,
        IEnumerable<TopicPartition> Assigned
    );
}
