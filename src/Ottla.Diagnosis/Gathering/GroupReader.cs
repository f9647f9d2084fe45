using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Connections;
using Ottla.Client.Consuming.Groups;
using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Snapshots;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Diagnosis.Gathering;

/// <summary>
/// Reads the groups of one coordinator for a diagnosis (`ottla doctor`): their committed offsets, members and share
/// group lag. Many groups share a request. The results go into the scope's cluster snapshot, and whatever cannot be
/// read is listed there as a skipped check.
/// </summary>
/// <param name="deniedGroups">
/// The groups that the user may not describe. They are not requested again, because brokers audit each denial.
/// </param>
internal sealed class GroupReader(ReadScope scope, int broker, RecentDenials deniedGroups)
{
    private const int GroupsPerRequest = 250;

    /// <summary>Leaves time for the other reads if the broker waits for a share coordinator.</summary>
    private const int ShareOffsetsTimeoutMs = 3_000;

    public Task Read() =>
        scope.RunRequiredRead($"the groups of broker {broker}", RequiredPermission.DescribeGroups, ReadAll);

    /// <summary>
    /// Reads the known groups' states and committed offsets a second time, so that the diagnosis can see whether they
    /// make progress.
    /// </summary>
    public Task Resample(OffsetSample sample) =>
        scope.RunOptionalRead(SkippedCheck.GroupProgress, RequiredPermission.DescribeGroups, async () =>
        {
            var known = (await ListGroups()).Where(listing => scope.Cluster.Offsets.Groups.ContainsKey(listing.Id));
            foreach (var chunk in known.Chunk(GroupsPerRequest))
                await ReadOffsets(chunk, sample);
            var shareGroups = scope.Cluster.Groups.Values.Where(group =>
                group.Coordinator == broker && group.ShareLag.Count > 0
            );
            await Task.WhenAll(shareGroups.Select(group => ReadShareLag(group, sample)));
        });

    private async Task ReadAll()
    {
        var listings = await ListGroups();
        foreach (var listing in listings)
            scope.Cluster.Groups[listing.Id] = new GroupSnapshot(listing, broker);

        // A group that only commits offsets has an empty protocol type. The types not listed here, such as those of
        // Connect's workers and of schema registries, have no offsets.
        var consumers = listings.Where(listing =>
            listing.ProtocolType is ("" or "consumer" or "streams") && !deniedGroups.Contains(listing.Id)
        );
        foreach (var chunk in consumers.Chunk(GroupsPerRequest))
        {
            await ReadOffsets(chunk, scope.Cluster.Offsets);
            await ReadMembers(chunk);
        }

        var shareGroups = listings
            .Select(listing => scope.Cluster.Groups[listing.Id])
            .Where(group => group.IsShareGroup && !deniedGroups.Contains(group.Id));
        await Task.WhenAll(shareGroups.Select(group => ReadShareLag(group, scope.Cluster.Offsets)));
        await ReadShareGroupMembers([.. shareGroups.Where(group => group.HasMembers).Select(group => group.Id)]);

        var denied = listings.Select(listing => listing.Id).Where(deniedGroups.Contains).ToList();
        if (denied.Count > 0)
            scope.SkipCheckAsDenied(Phrases.Named("group", denied), RequiredPermission.DescribeGroups);
    }

    private async Task ReadMembers(GroupListing[] listings)
    {
        var active = listings
            .Select(listing => scope.Cluster.Groups[listing.Id])
            .Where(group => group.HasMembers && !deniedGroups.Contains(group.Id))
            .ToList();

        // Before ListGroups v5, brokers report no group type.
        var classicGroups = active.FindAll(group => group.HasType("classic") || group.HasType(""));
        await ReadClassicGroupMembers(classicGroups.ConvertAll(group => group.Id));

        var consumerGroups = active.FindAll(group => group.HasType("consumer"));
        await ReadConsumerGroupMembers(consumerGroups.ConvertAll(group => group.Id));
        await ReadStreamsGroupMembers([.. active.Where(group => group.HasType("streams")).Select(group => group.Id)]);
    }

    private async Task<List<GroupListing>> ListGroups()
    {
        var response = await scope.Admin.Calls.Call(
            "listGroups",
            Apis.ListGroups,
            new ListGroupsRequest(),
            reply => reply.ErrorCode,
            scope.Deadline,
            broker
        );
        BrokerException.ThrowIf(response.ErrorCode);
        return response.Groups.ConvertAll(group => new GroupListing(
            group.GroupId,
            group.ProtocolType,
            group.GroupState,
            group.GroupType
        ));
    }

    private async Task ReadOffsets(GroupListing[] listings, OffsetSample sample)
    {
        var coordinator = await scope.Connect(broker);
        var results = await OffsetFetchMessages.FetchAll(
            coordinator,
            listings.Select(listing => listing.Id),
            scope.Deadline
        );

        var states = listings.ToDictionary(listing => listing.Id, listing => listing.State);
        foreach (var result in results)
        {
            if (result.ErrorCode == ErrorCode.None)
                sample.Groups[result.GroupId] = new GroupSample(
                    states[result.GroupId],
                    CommittedOffsetsOf(result),
                    scope.NowMs
                );
            else if (result.ErrorCode.IsDenial())
                deniedGroups.Record(result.GroupId, isDenied: true);
            else
                scope.SkipCheck(
                    $"group {result.GroupId}",
                    $"the coordinator returned {result.ErrorCode.ProtocolName()}"
                );
        }
    }

    private static Dictionary<TopicPartition, long> CommittedOffsetsOf(
        OffsetFetchResponse.OffsetFetchResponseGroup result
    )
    {
        var committed =
            from topic in result.Topics
            from partition in topic.Partitions
            where partition is { ErrorCode: ErrorCode.None, CommittedOffset: >= 0 }
            select (new TopicPartition(topic.Name, partition.PartitionIndex), partition.CommittedOffset);
        return committed.ToDictionary();
    }

    private async Task ReadClassicGroupMembers(List<string> ids)
    {
        if (ids.Count == 0)
            return;

        var response = await scope.Send(broker, Apis.DescribeGroups, new DescribeGroupsRequest { Groups = ids });
        foreach (var described in response.Groups.Where(group => group.ErrorCode == ErrorCode.None))
        {
            try
            {
                StoreMembers(
                    GroupMessages.Describe(described, coordinator: null),
                    described.Members.Select(SubscriptionOf)
                );
            }
            catch (MalformedMessageException)
            {
                scope.SkipCheck(
                    $"the members of group {described.GroupId}",
                    "they do not use the standard consumer protocol"
                );
            }
        }
    }

    private async Task ReadConsumerGroupMembers(List<string> ids)
    {
        if (ids.Count == 0)
            return;

        var response = await scope.Send(
            broker,
            Apis.ConsumerGroupDescribe,
            new ConsumerGroupDescribeRequest { GroupIds = ids }
        );
        foreach (var described in response.Groups)
        {
            if (described.ErrorCode == ErrorCode.None)
                StoreMembers(
                    GroupMessages.Describe(described, coordinator: null),
                    described.Members.Select(member => member.SubscribedTopicNames)
                );
            else if (described.ErrorCode.IsDenial())
                deniedGroups.Record(described.GroupId, isDenied: true);
        }
    }

    private async Task ReadShareGroupMembers(List<string> ids)
    {
        if (ids.Count == 0)
            return;

        var response = await scope.Send(
            broker,
            Apis.ShareGroupDescribe,
            new ShareGroupDescribeRequest { GroupIds = ids }
        );
        foreach (var described in response.Groups)
        {
            deniedGroups.Record(described.GroupId, described.ErrorCode.IsDenial());
            scope.Cluster.Groups[described.GroupId].Members = described.Members.ConvertAll(
                DescribedMembers.OfShareGroup
            );
        }
    }

    private async Task ReadStreamsGroupMembers(List<string> ids)
    {
        if (ids.Count == 0)
            return;

        var response = await scope.Send(
            broker,
            Apis.StreamsGroupDescribe,
            new StreamsGroupDescribeRequest { GroupIds = ids }
        );
        foreach (var described in response.Groups)
        {
            deniedGroups.Record(described.GroupId, described.ErrorCode.IsDenial());
            scope.Cluster.Groups[described.GroupId].Members = [.. DescribedMembers.OfStreamsGroup(described)];
        }
    }

    private async Task ReadShareLag(GroupSnapshot group, OffsetSample sample)
    {
        var checkName = $"the lag of share group {group.Id}";
        try
        {
            var (offsets, _, errors) = await scope.Admin.ShareGroups.PollOffsets(
                group.Id,
                ShareOffsetsTimeoutMs,
                scope.Deadline
            );

            // The rules compare sums over all partitions, so a partial sample would look like progress or a stall.
            if (!errors.IsEmpty)
            {
                scope.SkipCheck(checkName, $"the coordinator cannot read {errors}");
                return;
            }

            sample.ShareGroups[group.Id] = offsets;

            // An unknown lag is -1, which must not reduce the sum.
            var byTopic = offsets.GroupBy(offset => offset.Key.Topic, offset => Math.Max(0, offset.Value.Lag));
            group.ShareLag = byTopic.ToDictionary(lags => lags.Key, lags => lags.Sum());
        }
        catch (BrokerException denied) when (denied.Code.IsDenial())
        {
            deniedGroups.Record(group.Id, isDenied: true);
        }
        catch (BrokerException timedOut) when (timedOut.Code == ErrorCode.RequestTimedOut)
        {
            scope.SkipCheck(checkName, "its start offsets did not arrive in time; a share coordinator may be offline");
        }
    }

    /// <summary>A coordinator returns no subscriptions during a rebalance.</summary>
    private static IReadOnlyList<string> SubscriptionOf(DescribeGroupsResponse.DescribedGroupMember member) =>
        member.MemberMetadata.IsEmpty
            ? []
            : EmbeddedProtocol
                .DecodeSubscription(member.MemberId, member.GroupInstanceId, member.MemberMetadata)
                .Topics;

    private void StoreMembers(GroupDescription description, IEnumerable<IReadOnlyList<string>> subscriptions)
    {
        var group = scope.Cluster.Groups[description.Id];
        group.Members =
        [
            .. description.Members.Zip(subscriptions, (member, topics) => new MemberSnapshot(member, topics)),
        ];
        group.State = description.State;
        group.Assignor = description.Assignor;
    }
}
