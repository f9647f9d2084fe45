using System.Runtime.CompilerServices;
using Ottla.Broker.Cluster;
using Ottla.Broker.Fetching;
using Ottla.Broker.Metrics.Recording;
using Ottla.Broker.Net;
using Ottla.Broker.Replication;
using Ottla.Broker.Replication.Waiting;
using Ottla.Log.Handles;
using Ottla.Metadata.Quotas;
using Ottla.Protocol.Acls;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Runtime.Awaiting;
using Ottla.Runtime.Files;
using Ottla.Security.Authorization;

namespace Ottla.Broker.Handlers;

/// <summary>
/// Fetch, key 1, versions 4 to 18: reads records from many partitions, and waits if there are too few.
/// </summary>
/// <remarks>
/// <para>
/// The session cache makes a <see cref="FetchPlan"/>, which lists the partitions to read, and a
/// <see cref="FetchReader"/> reads them. Records are not parsed: segment ranges are sent from their files to the
/// socket. The first batch of a response is always complete, even if it exceeds the size limits.
/// </para>
/// <para>
/// A fetch that finds less than `MinBytes` waits until it has enough, `MaxWaitMs` elapses, the client disconnects or
/// the node stops. A backlog is served at once (<see cref="FetchTotals.IsComplete"/>). An unknown partition does not
/// end the wait for the others. If records must first be loaded from remote storage, the timeout is at least
/// `remote.fetch.max.wait.ms`. A throttled follower waits only until the throttle allows more.
/// </para>
/// <para>
/// A fetch with a replica ID comes from a follower: it reads up to the log end offset, and its fetch offset reports its
/// progress. A broker that is not a replica of the partition gets NOT_LEADER_OR_FOLLOWER.
/// </para>
/// <para>
/// A consumer over its quota gets an immediate response without records, and retries after the throttle time (KIP-219).
/// </para>
/// <para>
/// v6: KAFKA_STORAGE_ERROR.
/// v7: sessions (KIP-227). v9: the client's current leader epoch (KIP-320). v11: the rack, for fetching from the
/// nearest replica (KIP-392). v12: flexible, and the last fetched epoch (KIP-595). v13: topic IDs (KIP-516). v15: the
/// replica ID moves to a tagged field (KIP-903). v16: the endpoints of new leaders (KIP-951). v17: the follower's
/// directory ID (KIP-853). v18: the follower's high watermark (KIP-1166).
/// </para>
/// </remarks>
internal sealed class Fetch(
    PartitionFinder finder,
    FetchSessionCache sessions,
    TimeProvider time,
    Func<int> fetchBytesMax
) : IHandler<FetchRequest, FetchResponse>
{
    /// <summary>
    /// Caps `MaxWaitMs`. A client that disappears silently, as in a power loss, holds a socket until the operating
    /// system notices. No real client waits this long in one request.
    /// </summary>
    private const int WaitMsMax = 10 * 60_000;

    private const short FirstVersionWithStorageError = 6;

    /// <summary>
    /// How long a follower's fetch keeps waiting for records after the high watermark has advanced. Responding with
    /// only the new high watermark each time would double the number of follower fetches.
    /// </summary>
    private static readonly TimeSpan _highWatermarkLinger = TimeSpan.FromMilliseconds(20);

    public static VersionRange Versions => new(4, 18);

    /// <summary>Counts the fetches whose wait expired.</summary>
    public ExpirationCounters Expirations { get; init; } = new();

    /// <summary>
    /// Measures how long this leader itself delays a follower's fetch, so that the failure detector does not attribute
    /// that time to the follower.
    /// </summary>
    public required LeaderDelays Delays { get; init; }

    /// <summary>
    /// This leader may append a producer's next batch before the previous batch is committed (pipelining). That is safe
    /// only if every follower could deduplicate the retries after becoming leader. Followers announce that ability in
    /// their fetches, and it is recorded here.
    /// </summary>
    public required PipeliningSupport Pipelining { get; init; }

    public required LeadershipProof LeadershipProof { get; init; }

    public required WaitingFetches Waiting { get; init; }

    /// <inheritdoc cref="FetchReader.OpenFiles"/>
    public required FileCache OpenFiles { get; init; }

    public ValueTask<FetchResponse?> Handle(FetchRequest request, RequestContext context)
    {
        var error = sessions.PlanFetch(request, context.ApiVersion, context.Arena, out var plan);
        if (error != ErrorCode.None)
            return new(new FetchResponse { ErrorCode = error });
        var source = FetchSource.Of(request, context);
        context.IsInterBroker = source.IsFollower;
        if (source.IsFollower)
            Pipelining.RecordFollowerSupport(source.Replica, request);
        var reader = CreateReader(request, plan, source, context);
        using (BeginLeaderDelayMeasurement(source))
            reader.ReadAll();
        if (reader.NeedsLeadershipProof)
            return ConfirmLeadershipAndRespond(plan, reader, context);
        var waitMs = Math.Max(request.MaxWaitMs, reader.RemoteWaitMs);
        if (!reader.IsReadyToRespond && waitMs > 0 && reader.HasPartitionsToWaitFor)
        {
            if (Waiting.TryAdmit(plan.Entries.Count, context) is { } memory)
                return WaitAndRespond(plan, reader, waitMs, memory, context);
            context.Throttle(kind: null, Math.Min(waitMs, WaitingFetches.PauseMsMax));
        }

        using (reader)
            return new(BuildResponse(plan, reader, context));
    }

    private FetchReader CreateReader(FetchRequest request, FetchPlan plan, FetchSource source, RequestContext context)
    {
        var bytesMax = Math.Min(request.MaxBytes, fetchBytesMax());
        if (HasFetchQuota(context))
            bytesMax = Math.Min(bytesMax, context.Quotas!.FetchBytesMax(context.Principal.Name, context.ClientId));
        // MinBytes could never be reached if it exceeded the maximum.
        var bytesMin = Math.Min(request.MinBytes, bytesMax);

        // A follower, or a broker that fetches to repair its replica, was authorized for ClusterAction and needs no
        // topic ACLs.
        var consumerAccess = source.IsFollower || source.IsRepair ? null : context.Access;
        return new FetchReader(plan, source, finder, UsesTopicIds(context), bytesMax, bytesMin)
        {
            ConsumerAccess = consumerAccess,
            Arena = context.Arena,
            OpenFiles = OpenFiles,
        };
    }

    private async ValueTask<FetchResponse?> ConfirmLeadershipAndRespond(
        FetchPlan plan,
        FetchReader reader,
        RequestContext context
    )
    {
        using (reader)
        {
            context.ReleaseFrame();
            reader.ReleaseRecords();
            await reader.ConfirmOffsetsOutOfRange(LeadershipProof).ConfigureAwait(false);
            return BuildResponse(plan, reader, context);
        }
    }

    [AsyncMethodBuilder(typeof(PooledValueTaskBuilder<>))]
    private async ValueTask<FetchResponse?> WaitAndRespond(
        FetchPlan plan,
        FetchReader reader,
        int waitMs,
        WaitingFetches.Admission memory,
        RequestContext context
    )
    {
        // A waiting fetch holds neither its request buffer nor open files. The reader keeps each partition's byte
        // count, and rereads all released records when the response is built.
        context.ReleaseFrame();
        reader.ReleaseRecords();
        var waiter = plan.Watch.BeginWait(
            time,
            TimeSpan.FromMilliseconds(Math.Min(waitMs, WaitMsMax)),
            context.RequestAborted
        );
        DiskActivity.Operation? leaderDelay = null;
        try
        {
            reader.WatchPartitions();
            while (true)
            {
                // Reset the waiter before taking the changed partitions, so that a change during the read wakes it
                // again.
                var isExpired = waiter.IsExpired;
                waiter.Reset();
                reader.ReadChangedPartitions(plan.Watch.TakeChangedPartitions());
                // A wait that was shortened to deliver a new high watermark does not count as expired in the metrics.
                if (isExpired && !reader.IsReadyToRespond && !reader.HasNewHighWatermark)
                    Expirations.RecordFetch(context.IsInterBroker);
                if (reader.IsReadyToRespond || isExpired)
                    return BuildResponse(plan, reader, context);
                // Shorten the wait, so that the follower gets the new high watermark soon even if no records arrive.
                if (reader.HasNewHighWatermark)
                    waiter.ShortenTimeoutTo(_highWatermarkLinger);
                if (reader.ThrottleMs > 0)
                    waiter.ShortenTimeoutTo(TimeSpan.FromMilliseconds(ReplicationThrottle.PauseMs(reader.ThrottleMs)));
                // Records are available but below MinBytes, so the further wait is this leader's delay, not the
                // follower's.
                if (reader.HasRecords)
                    leaderDelay ??= BeginLeaderDelayMeasurement(reader.Source);
                reader.ReleaseRecords();
                await waiter;
            }
        }
        finally
        {
            memory.Release();
            leaderDelay?.Dispose();
            plan.Watch.EndWait(waiter);
            plan.StopWatchingIfSessionless();
            reader.Dispose();
        }
    }

    /// <summary>
    /// Starts a timer of <see cref="Delays"/>, which runs until the result is disposed. No disk is involved; only the
    /// timer type is shared with disk monitoring. For a consumer, the result does nothing.
    /// </summary>
    private DiskActivity.Operation BeginLeaderDelayMeasurement(FetchSource source) =>
        source.IsFollower ? Delays.Begin(source.Replica.Value) : default;

    private static bool UsesTopicIds(RequestContext context) => context.ApiVersion >= 13;

    private FetchResponse BuildResponse(FetchPlan plan, FetchReader reader, RequestContext context)
    {
        var response = context.Arena.Take<FetchResponse>();
        response.SessionId = plan.SessionId;
        response.Responses = context.Arena.TakeList<FetchResponse.FetchableTopicResponse>();
        FetchResponse.FetchableTopicResponse? topic = null;
        var results = reader.CollectResponses();
        if (HasFetchQuota(context))
        {
            // The sequence is lazy and has side effects, and it is enumerated more than once below.
            results = [.. results];
            if (!TryChargeQuota(results, context))
                results = [];
        }

        foreach (var (entry, partitionResponse) in results)
        {
            // An incremental response omits partitions with nothing new. The call also records in the session what was
            // sent.
            if (!plan.RecordAndCheckIfIncluded(entry, partitionResponse))
            {
                partitionResponse.Records.Source?.Dispose();
                continue;
            }

            // Consecutive partitions of the same topic share one topic entry.
            if (topic is null || topic.Topic != entry.Key.Topic || topic.TopicId != entry.Key.TopicId)
                topic = AddTopic(response, entry.Key, context.Arena);

            // An older consumer does not know this error, and would not look for the partition's new leader.
            var isStorageError = partitionResponse.ErrorCode == ErrorCode.KafkaStorageError;
            if (isStorageError && context.ApiVersion < FirstVersionWithStorageError)
                partitionResponse.ErrorCode = ErrorCode.NotLeaderOrFollower;

            var isLeadershipError =
                partitionResponse.ErrorCode is ErrorCode.NotLeaderOrFollower or ErrorCode.FencedLeaderEpoch;
            if (isLeadershipError && context.ApiVersion >= 16)
                AddLeaderHint(response, entry.Key, partitionResponse, context);
            topic.Partitions.Add(partitionResponse);
        }

        if (!context.IsInterBroker)
            RecordTopicUsage(response, context);
        reader.UpdateSession();
        return response;
    }

    private static FetchResponse.FetchableTopicResponse AddTopic(
        FetchResponse response,
        FetchKey key,
        RequestArena arena
    )
    {
        var topic = arena.Take<FetchResponse.FetchableTopicResponse>();
        topic.Topic = key.Topic;
        topic.TopicId = key.TopicId;
        topic.Partitions = arena.TakeList<FetchResponse.PartitionData>();
        response.Responses.Add(topic);
        return topic;
    }

    private void RecordTopicUsage(FetchResponse response, RequestContext context)
    {
        // Leave brokers out of the statistics on which clients use a topic. They fetch like consumers to repair logs,
        // to copy records to dead-letter topics, and to read internal topics.
        var isFromBroker =
            BrokerLinks.IsBrokerClientId(context.ClientId)
            && context.Allows(Operation.ClusterAction, ResourceType.Cluster);
        if (isFromBroker)
            return;
        foreach (var topic in response.Responses)
        {
            if (finder.FindTopic(topic.Topic, topic.TopicId, UsesTopicIds(context)) is not { } hosted)
                continue;
            foreach (var partition in topic.Partitions)
            {
                if (partition.ErrorCode == ErrorCode.None)
                    context.TopicUsage?.Record(hosted.Name, writes: false, partition.Records.Length);
                else if (partition.ErrorCode == ErrorCode.TopicAuthorizationFailed)
                {
                    context.RecordDenial(Operation.Read, ResourceType.Topic, hosted.Name);
                    break;
                }
            }
        }
    }

    private static bool HasFetchQuota(RequestContext context) =>
        context.Quotas?.HasQuota(QuotaKind.Fetch) == true && !context.IsInterBroker;

    /// <summary>
    /// Charges the records to the fetch quota. If it is exceeded, returns false, releases the records, and makes the
    /// session read their partitions again in the next fetch.
    /// </summary>
    private static bool TryChargeQuota(
        IEnumerable<(FetchEntry Entry, FetchResponse.PartitionData Response)> results,
        RequestContext context
    )
    {
        var (isAllowed, throttleMs) = context.Quotas!.TryRecordFetch(
            context.Principal.Name,
            context.ClientId,
            results.Sum(part => (long)part.Response.Records.Length)
        );
        context.Throttle(QuotaKind.Fetch, throttleMs);
        if (isAllowed)
            return true;
        foreach (var (entry, partitionResponse) in results)
        {
            partitionResponse.Records.Source?.Dispose();
            entry.MarkForReread();
        }

        return false;
    }

    /// <summary>Adds the current leader and its endpoint to a leadership error (KIP-951).</summary>
    private void AddLeaderHint(
        FetchResponse response,
        FetchKey key,
        FetchResponse.PartitionData partitionResponse,
        RequestContext context
    )
    {
        // A client with a stale leader epoch needs the current one, also if this broker is the leader.
        var includesSelf = partitionResponse.ErrorCode == ErrorCode.FencedLeaderEpoch;
        var found = finder.LeaderOf(
            key.Topic,
            key.TopicId,
            UsesTopicIds(context),
            key.Partition,
            context.ListenerName,
            includesSelf
        );
        if (found is not { } leader)
            return;
        partitionResponse.CurrentLeader.LeaderId = leader.Leader;
        partitionResponse.CurrentLeader.LeaderEpoch = leader.Epoch.Value;
        if (leader.Endpoint is not { } endpoint || response.NodeEndpoints.Exists(node => node.NodeId == leader.Leader))
            return;
        response.NodeEndpoints.Add(
            new()
            {
                NodeId = leader.Leader,
                Host = endpoint.Host,
                Port = endpoint.Port,
                Rack = leader.Rack,
            }
        );
    }
}
