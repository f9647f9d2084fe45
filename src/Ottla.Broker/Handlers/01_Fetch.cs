using Ottla.Broker.Cluster;
using Ottla.Broker.Fetching;
using Ottla.Broker.Metrics.Recording;
using Ottla.Broker.Net;
using Ottla.Broker.Replication;
using Ottla.Broker.Replication.Waiting;
using Ottla.Metadata.Quotas;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Runtime.Files;
using Ottla.Security.Authorization;

namespace Ottla.Broker.Handlers;

/// <summary>Fetch, key 1, versions 4 to 18: records of many partitions from an offset each, at once or when enough have come.</summary>
/// <remarks>
/// v7: sessions (KIP-227). v9: the leader epoch that the client believes in (KIP-320). v11: rack, for reading from the nearest replica
/// (KIP-392). v12: flexible, and the epoch of the last record that the client has (KIP-595). v13: topics by id (KIP-516). v15: who fetches
/// moved into a tag (KIP-903). v16: addresses of new leaders (KIP-951). v17: the follower's directory (KIP-853). v18: the high watermark
/// that the follower knows (KIP-1166).
/// A fetch with a replica id is a follower's: it reads to the log's end, and what it asks for tells its leader how far it is. A partition
/// believes that of its own replicas alone; anybody else is answered NOT_LEADER_OR_FOLLOWER.
/// Records are not looked at: ranges of segments go to the socket from their files. The first batch of an answer comes whole, however
/// large; the rest keeps to the limits.
/// A fetch that finds less than `MinBytes` waits at its partitions and is woken by what happens there, its `MaxWaitMs`, the end of its
/// client, or the stop of the node; it reads again where it was woken, and holds no frame meanwhile. What is not known here does not end
/// the wait for the rest.
/// Records in remote storage come from a cache. If they are not there yet, the fetch waits for at least `remote.fetch.max.wait.ms`.
/// A consumer who has had more than its quota allows is answered without records at once, and asks again when it may (KIP-219).
/// </remarks>
internal sealed class Fetch(PartitionFinder finder, FetchSessions sessions, TimeProvider time, Func<int> fetchBytesMax) : IHandler<FetchRequest, FetchResponse>
{
    /// <summary>A client that is gone without a word, as by a loss of power, is found by its system's silence in the end; until then it
    /// holds a socket. No client waits for so long in one request.</summary>
    private const int WaitMsMax = 10 * 60_000;

    /// <summary>How long a new high watermark waits for records to travel with. Sent alone, it doubles a follower's fetches.</summary>
    private static readonly TimeSpan _highWatermarkLinger = TimeSpan.FromMilliseconds(20);

    public static VersionRange Versions => new(4, 18);

    /// <summary>Learns of waits that brought nothing.</summary>
    public Expirations Expirations { get; init; } = new();

    public LeaderDelays? Delays { get; init; }

    public PipeliningSupport? Pipelining { get; init; }

    public ValueTask<FetchResponse?> Handle(FetchRequest request, RequestContext context)
    {
        var error = sessions.Begin(request, context.ApiVersion, out var plan);
        if (error != ErrorCode.None) return new(new FetchResponse { ErrorCode = error });
        var source = FetchSource.Of(request, context);
        context.IsOfNode = source.IsFollower;
        if (source.IsFollower) Pipelining?.NoteFetch(source.Replica, request);
        var bytesMax = Math.Min(request.MaxBytes, fetchBytesMax());
        if (IsLimited(context)) bytesMax = Math.Min(bytesMax, context.Quotas!.FetchBytesMax(context.Principal.Name, context.ClientId));
        // who wants more at least than at most is content with the latter
        var bytesMin = Math.Min(request.MinBytes, bytesMax);

        // A follower and a repair have shown ClusterAction, and need no right on the topics.
        var consumer = source.IsFollower || source.IsRepair ? null : context.Access;
        var reading = new FetchReading(plan, source, finder, IsById(context), bytesMax, bytesMin) { Consumer = consumer };
        using (BeginDelay(source)) reading.ReadAll();
        var waitMs = Math.Max(request.MaxWaitMs, reading.RemoteWaitMs);
        if (!reading.IsEnough && waitMs > 0 && reading.MayWait) return Later(plan, reading, waitMs, context);
        using (reading) return new(Answer(plan, reading, context));
    }

    private async ValueTask<FetchResponse?> Later(FetchPlan plan, FetchReading reading, int waitMs, RequestContext context)
    {
        context.ReleaseFrame();
        reading.Drop();
        using var waiter = new FetchWaiter(time, TimeSpan.FromMilliseconds(Math.Min(waitMs, WaitMsMax)), context.Ending);
        plan.Watch.Attach(waiter);
        DiskActivity.Operation? holding = null;
        try
        {
            reading.Await();
            while (true)
            {
                var isOver = waiter.IsOver;
                waiter.Reset();
                reading.Read(plan.Watch.TakeWoken());
                if (isOver && !reading.IsEnough && !reading.HasNewHighWatermark) Expirations.NoteFetch(context.IsOfNode);
                if (reading.IsEnough || isOver) return Answer(plan, reading, context);
                if (reading.HasNewHighWatermark) waiter.EndWithin(_highWatermarkLinger);
                if (reading.HasRecords) holding ??= BeginDelay(reading.Source);
                reading.Drop();
                await waiter;
            }
        }
        finally
        {
            holding?.Dispose();
            plan.Watch.Detach(waiter);
            plan.Forget();
            reading.Dispose();
        }
    }

    private DiskActivity.Operation BeginDelay(FetchSource source) =>
        source.IsFollower && Delays is not null ? Delays.Begin(source.Replica.Value) : default;

    private static bool IsById(RequestContext context) => context.ApiVersion >= 13;

    private FetchResponse Answer(FetchPlan plan, FetchReading reading, RequestContext context)
    {
        var response = new FetchResponse { SessionId = plan.SessionId };
        FetchResponse.FetchableTopicResponse? topic = null;
        var found = reading.Complete();
        if (IsLimited(context) && !MayHave(found = [.. found], context)) found = [];
        foreach (var (entry, answer) in found)
        {
            if (!plan.Keeps(entry, answer))
            {
                answer.Records.Source?.Dispose();
                continue;
            }

            if (topic is null || topic.Topic != entry.Key.Topic || topic.TopicId != entry.Key.TopicId)
            {
                topic = new() { Topic = entry.Key.Topic, TopicId = entry.Key.TopicId };
                response.Responses.Add(topic);
            }

            if (context.ApiVersion >= 16) TellLeader(response, entry.Key, answer, context);
            topic.Partitions.Add(answer);
        }

        if (!context.IsOfNode) NoteTopics(response, context);
        reading.End();
        return response;
    }

    private void NoteTopics(FetchResponse response, RequestContext context)
    {
        // Brokers fetch like consumers for repairs, dead letters and their internal topics.
        if (BrokerLinks.IsClientIdOfBroker(context.ClientId) && context.Allows(Operation.ClusterAction, ResourceType.Cluster)) return;
        foreach (var topic in response.Responses)
        {
            if (finder.FindTopic(topic.Topic, topic.TopicId, IsById(context)) is not { } hosted) continue;
            foreach (var partition in topic.Partitions)
            {
                if (partition.ErrorCode == ErrorCode.None) context.Topics?.Note(hosted.Name, writes: false, partition.Records.Length);
            }
        }
    }

    private static bool IsLimited(RequestContext context) => context.Quotas?.Has(QuotaKind.Fetch) == true && !context.IsOfNode;

    /// <summary>Takes the records into account, or lets them go: then the session has told nothing.</summary>
    private static bool MayHave(IEnumerable<(FetchEntry Entry, FetchResponse.PartitionData Answer)> found, RequestContext context)
    {
        var (isAllowed, throttleMs) = context.Quotas!.Fetches(context.Principal.Name, context.ClientId, found.Sum(part => (long)part.Answer.Records.Length));
        context.Throttle(QuotaKind.Fetch, throttleMs);
        if (isAllowed) return true;
        foreach (var (entry, answer) in found)
        {
            answer.Records.Source?.Dispose();
            entry.Quiet = default;
        }

        return false;
    }

    /// <summary>Tells who is to be asked where this node does not lead any more (KIP-951).</summary>
    private void TellLeader(FetchResponse response, FetchKey key, FetchResponse.PartitionData answer, RequestContext context)
    {
        if (answer.ErrorCode is not (ErrorCode.NotLeaderOrFollower or ErrorCode.FencedLeaderEpoch)) return;
        if (finder.LeaderOf(key.Topic, key.TopicId, IsById(context), key.Partition, context.ListenerName) is not { } leader) return;
        answer.CurrentLeader.LeaderId = leader.Leader;
        answer.CurrentLeader.LeaderEpoch = leader.Epoch.Value;
        if (leader.Endpoint is not { } endpoint || response.NodeEndpoints.Exists(node => node.NodeId == leader.Leader)) return;
        response.NodeEndpoints.Add(new() { NodeId = leader.Leader, Host = endpoint.Host, Port = endpoint.Port, Rack = leader.Rack });
    }
}
