using Ottla.Broker.Shares.InFlight;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.TestSupport.Nodes;

/// <summary>A share session for partition 0 of a topic, on a connection of its own.</summary>
internal sealed class ShareClient(WireClient client, string group, string member, Topic topic) : IDisposable
{
    private const short Version = 2;

    private int _epoch;

    public static async Task<ShareClient> Connect(TestNode node, string group, string member, Topic topic) =>
        new(await node.Connect(), group, member, topic);

    /// <summary>
    /// Sets the group's configs, and lets a member join and leave, so that the group has state for the topic.
    /// </summary>
    public static async Task CreateGroup(
        WireClient client,
        string group,
        Topic topic,
        params (string Name, string Value)[] configs
    )
    {
        foreach (var (name, value) in configs)
            await client.SetConfig(32, group, name, value);
        await client.Call<FindCoordinatorResponse>(new FindCoordinatorRequest { CoordinatorKeys = [group] }, 6);
        await TestWait.Until(() => Heartbeat(0), joined => joined.ErrorCode == ErrorCode.None);
        await TestWait.Until(() => Offsets(client, group), offsets => offsets.Count > 0);
        Assert.Equal(ErrorCode.None, (await Heartbeat(-1)).ErrorCode);

        Task<ShareGroupHeartbeatResponse> Heartbeat(int epoch) =>
            client.Call<ShareGroupHeartbeatResponse>(
                new ShareGroupHeartbeatRequest
                {
                    GroupId = group,
                    MemberId = "founder",
                    MemberEpoch = epoch,
                    SubscribedTopicNames = [topic.Name],
                },
                1
            );
    }

    public static async Task<List<(long Start, long Lag)>> Offsets(WireClient client, string group)
    {
        var request = new DescribeShareGroupOffsetsRequest { Groups = [new() { GroupId = group, Topics = null }] };
        var described = await client.Call<DescribeShareGroupOffsetsResponse>(request, 1);
        return
        [
            .. described
                .Groups[0]
                .Topics.SelectMany(found => found.Partitions)
                .Select(found => (found.StartOffset, found.Lag)),
        ];
    }

    public static string Ranges(ShareFetchResponse response) =>
        string.Join(
            ' ',
            response
                .Responses.SelectMany(found => found.Partitions)
                .SelectMany(found => found.AcquiredRecords)
                .Select(range => $"{range.FirstOffset}-{range.LastOffset}x{range.DeliveryCount}")
        );

    public ShareFetchRequest NextFetch(int waitMs, int maxRecords = 500, int minBytes = 1) =>
        new()
        {
            GroupId = group,
            MemberId = member,
            ShareSessionEpoch = _epoch++,
            MaxWaitMs = waitMs,
            MinBytes = minBytes,
            MaxRecords = maxRecords,
            BatchSize = maxRecords,
            ShareAcquireMode = 1,
            Topics = [new() { TopicId = topic.Id, Partitions = [new()] }],
        };

    public async Task<string> Fetch(int waitMs = 0, int maxRecords = 500) =>
        Ranges(await client.Call<ShareFetchResponse>(NextFetch(waitMs, maxRecords), Version));

    /// <summary>Fetches until it gets records.</summary>
    public Task<string> Take(int maxRecords = 500) =>
        TestWait.Until(() => Fetch(1_000, maxRecords), ranges => ranges.Length > 0);

    /// <summary>Starts a fetch that would outlast the test, so only being woken ends it.</summary>
    public async Task<Func<Task<string>>> BeginWaiting(int maxRecords = 500, int minBytes = 1)
    {
        var correlationId = await client.SendAndWaitUntilPending(
            ApiKey.ShareFetch,
            NextFetch(600_000, maxRecords, minBytes),
            Version
        );
        return async () => Ranges(await client.Receive<ShareFetchResponse>(correlationId, Version));
    }

    public async Task<ErrorCode> Acknowledge(long first, long last, AcknowledgeType type)
    {
        var batch = new ShareAcknowledgeRequest.AcknowledgementBatch
        {
            FirstOffset = first,
            LastOffset = last,
            AcknowledgeTypes = [(sbyte)type],
        };
        var request = new ShareAcknowledgeRequest
        {
            GroupId = group,
            MemberId = member,
            ShareSessionEpoch = _epoch++,
            Topics = [new() { TopicId = topic.Id, Partitions = [new() { AcknowledgementBatches = [batch] }] }],
        };
        var response = await client.Call<ShareAcknowledgeResponse>(request, Version);
        return response.ErrorCode != ErrorCode.None
            ? response.ErrorCode
            : response.Responses[0].Partitions[0].ErrorCode;
    }

    public void Dispose() => client.Dispose();
}
