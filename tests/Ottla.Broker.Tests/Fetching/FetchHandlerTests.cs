using Ottla.Broker.Cluster;
using Ottla.Broker.Fetching;
using Ottla.Broker.Handlers;
using Ottla.Broker.Net;
using Ottla.Broker.Quotas;
using Ottla.Broker.Replication;
using Ottla.Broker.Tests.Replication;
using Ottla.Log;
using Ottla.Log.Appending;
using Ottla.Log.Segments;
using Ottla.Metadata.Image;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Capacity;
using Ottla.Runtime.Files;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Fetching;

/// <summary>Broker 1 leads partitions that have two committed batches each, and broker 2 follows them.</summary>
public sealed class FetchHandlerTests : IHostedTopics
{
    private const int Consumer = -1;
    private const int Follower = 2;
    private const int WaitMs = 500;

    /// <summary>Far more than the files that the fixture's cache keeps open.</summary>
    private const int PartitionCount = 20;

    private readonly ReplicaFixture _fixture;
    private readonly List<Partition> _partitions = [];
    private readonly Fetch _handler;
    private readonly ClientQuotas _quotas;
    private Action? _beforeFileCall;

    public FetchHandlerTests()
    {
        _fixture = new(new FaultyFileSystem(new MemoryFileSystem(), _ => _beforeFileCall?.Invoke()));
        _partitions.Add(_fixture.Host("weather", [1, 2]));
        for (var number = 1; number < PartitionCount; number++)
            _partitions.Add(_fixture.Host(First.Topic, number, [1, 2], [1, 2]));
        foreach (var partition in _partitions)
        {
            ReplicaFixture.Append(partition, "a");
            ReplicaFixture.Append(partition, "b");
            ReplicaFixture.Fetch(partition, Follower, 2);
        }

        var time = _fixture.Time;
        var unlimited = new ReplicationThrottle(
            new(time, QuotaWindow.Default),
            () => ByteBudget.Unlimited,
            policy => policy.ThrottledLeaders
        );
        var finder = new PartitionFinder(this, new PublishedMetadata("cluster", new(1)), unlimited, isRackAware: false);
        _handler = new(finder, new FetchSessionCache(10, time, new Random(1)), time, () => 1 << 20)
        {
            OpenFiles = new(new MemoryFileSystem()),
            Pipelining = new(new("cluster", new(1))),
            LeadershipProof = new(() => Task.FromResult(true), TimeProvider.System),
            Delays = new(time),
            Waiting = new(MemoryLedger.CreateUnlimited(TimeProvider.System)),
        };
        _quotas = new(time, QuotaWindow.Default);
    }

    private Partition First => _partitions[0];

    private bool KeepsFilesOpen => First.Directory!.Context.Handles.IsOverLimit;

    [Fact]
    public async Task A_fetch_by_topic_name_gets_its_partitions_under_that_name()
    {
        var topic = Assert.Single((await Send(Request(Consumer, partitions: 2), version: 12)).Responses);
        Assert.Equal(("weather", 2), (topic.Topic, topic.Partitions.Count));
    }

    [Fact]
    public async Task The_partitions_of_a_response_share_its_byte_limit()
    {
        var request = Request(Consumer, partitions: 3);
        request.MaxBytes = 3 * Batch.Of("a").Length;
        Assert.Equal(request.MaxBytes, RecordBytes(await Send(request)));
    }

    [Fact]
    public async Task An_unknown_partition_does_not_end_the_wait_for_the_others()
    {
        var request = Request(Consumer, offset: 2);
        request.Topics[0].Partitions.Add(new() { Partition = PartitionCount });
        var fetching = Send(request);
        Assert.False(fetching.IsCompleted);
        _fixture.Time.Advance(WaitMs);
        await fetching;
    }

    [Fact]
    public async Task A_waiting_fetch_keeps_no_files_open()
    {
        var request = Request(Consumer, PartitionCount);
        request.MinBytes = 1 << 20;
        var fetching = Send(request);
        Assert.False(KeepsFilesOpen);
        _fixture.Time.Advance(WaitMs);
        Assert.Equal(2 * PartitionCount * Batch.Of("a").Length, RecordBytes(await fetching));
    }

    [Fact]
    public async Task A_throttled_fetch_keeps_no_files_open()
    {
        LimitAllClients(bytesPerSecond: 300);
        Assert.NotEmpty((await Send(Request(Consumer, PartitionCount))).Responses);
        Assert.Empty((await Send(Request(Consumer, PartitionCount))).Responses);
        Assert.False(KeepsFilesOpen);
    }

    [Fact]
    public async Task A_repair_that_reads_before_a_damaged_range_keeps_no_files_open()
    {
        foreach (var log in _partitions.Select(partition => partition.Log!))
        {
            var segment = log.State.ActiveSegment;
            log.Integrity.SetDamage(segment, [new(1, 2, segment.Bytes / 2, segment.Bytes, DamageKind.Corrupt)]);
        }
        Assert.NotEqual(0, RecordBytes(await Send(RepairRequest(PartitionCount))));
        Assert.False(KeepsFilesOpen);
    }

    [Fact]
    public async Task A_client_quota_does_not_limit_a_follower()
    {
        LimitAllClients(bytesPerSecond: 1);
        Assert.Equal(2 * Batch.Of("a").Length, RecordBytes(await Send(Request(Follower))));
    }

    [Fact]
    public async Task An_isolated_replica_refuses_consumers_but_serves_repairs()
    {
        First.SetLeadershipSuspended(true);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, (await FetchFirst(Consumer)).ErrorCode);
        Assert.NotEqual(0, RecordBytes(await Send(RepairRequest(partitions: 1))));
    }

    [Fact]
    public async Task A_follower_does_not_get_a_log_start_offset_that_is_unconfirmed()
    {
        First.Leader.DeleteRecords(1, out _, out _);
        First.Log!.State.SetSuspectedEarlierStart(0);
        Assert.Equal(0, (await FetchFirst(Follower, offset: 1)).LogStartOffset);
        Assert.Equal(1, (await FetchFirst(Consumer, offset: 1)).LogStartOffset);
    }

    [Theory]
    [InlineData(Follower, true)]
    [InlineData(Consumer, false)]
    public async Task Only_a_follower_gets_the_notice_of_compacted_offsets_with_its_records(
        int replica,
        bool getsNotice
    )
    {
        First.Log!.Integrity.HasOffsetGaps = true;
        Assert.Equal(getsNotice, TombstoneRemovalNotice.Read((await FetchFirst(replica)).UnknownTags).HasGaps);
    }

    [Fact]
    public async Task A_slow_read_counts_against_the_disk_and_not_against_the_follower()
    {
        _beforeFileCall = () => _fixture.Time.Advance(DiskActivity.Slow * 2);
        await FetchFirst(Follower);
        _handler.Delays!.Sample(readMs: 0);
        Assert.True(_handler.Delays.MayHaveDelayed(Follower));
        Assert.True(First.Directory!.Reads.IsSlow);
    }

    [Fact]
    public async Task A_partition_that_has_moved_to_another_broker_is_not_reported_as_deleted()
    {
        First.Close(ErrorCode.NotLeaderOrFollower);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, (await FetchFirst(Consumer)).ErrorCode);
    }

    /// <summary>The cleaner of Apache Kafka before 4.0 can remove the last batches of a log.</summary>
    [Fact]
    public async Task A_follower_reaches_the_end_of_a_log_that_ends_with_a_gap()
    {
        var log = First.Log!;
        log.Configure(log.Settings with { Compact = true });
        SegmentRolling.Roll(log.State, baseOffset: 10);
        log.State.AdvanceLogEndOffset(10);

        var fetching = FetchFirst(Follower, offset: 2);
        _fixture.Time.Advance(WaitMs);

        Assert.True(BatchHeader.TryRead((await fetching).Records.Memory.Span, out var batch));
        Assert.Equal((10, 0, 0), (batch.NextOffset.Value, batch.RecordCount, batch.PartitionLeaderEpoch.Value));
    }

    [Theory]
    [InlineData(true, 2, 10L)]
    [InlineData(true, 0, null)]
    [InlineData(true, 10, null)]
    [InlineData(false, 2, null)]
    public async Task A_gap_at_the_fetch_offset_is_confirmed_on_request(bool isRequested, long offset, long? gapEnd)
    {
        var log = First.Log!;
        log.Configure(log.Settings with { Compact = true });
        SegmentRolling.Roll(log.State, baseOffset: 10);
        log.State.AdvanceLogEndOffset(10);
        await FetchWithoutWaiting(Request(Follower, offset: 10));
        var request = Request(Consumer, offset: offset);
        if (isRequested)
            request.UnknownTags = [new GapRequestTag().ToTag()];

        Assert.Equal(gapEnd, (await FetchWithoutWaiting(request)).UnknownTags.ReadTag<GapResponseTag>()?.End);

        async Task<FetchResponse.PartitionData> FetchWithoutWaiting(FetchRequest fetch)
        {
            fetch.MaxWaitMs = 0;
            return TopicClient.SinglePartition(await Send(fetch));
        }
    }

    HostedTopic? IHostedTopics.Find(string topic) => First.Topic;

    HostedTopic? IHostedTopics.Find(Uuid topicId) => First.Topic;

    private static FetchRequest Request(int replica, int partitions = 1, long offset = 0)
    {
        var request = TopicClient.FetchOf(new("weather", ReplicaFixture.Id), offset, waitMs: WaitMs);
        request.ReplicaState = new() { ReplicaId = replica, ReplicaEpoch = 100 + replica };
        var requested = request.Topics[0].Partitions;
        for (var number = 1; number < partitions; number++)
            requested.Add(new() { Partition = number, PartitionMaxBytes = 1 << 20 });
        return request;
    }

    private static FetchRequest RepairRequest(int partitions)
    {
        var request = Request(Consumer, partitions);
        request.UnknownTags = [RepairTags.WriteFetchMode(RepairFetchMode.BelowHighWatermark)];
        return request;
    }

    private static int RecordBytes(FetchResponse response) =>
        response.Responses.SelectMany(topic => topic.Partitions).Sum(partition => partition.Records.Length);

    private void LimitAllClients(double bytesPerSecond)
    {
        var limits = new Dictionary<string, double> { ["consumer_byte_rate"] = bytesPerSecond };
        _quotas.Apply(new(ClientQuotasImage.Empty.ByEntity.SetItem(new QuotaEntity([("client-id", null)]), limits)));
    }

    private async Task<FetchResponse.PartitionData> FetchFirst(int replica, long offset = 0) =>
        TopicClient.SinglePartition(await Send(Request(replica, offset: offset)));

    /// <summary>Releases the response's records, as a connection does after it has sent them.</summary>
    private async Task<FetchResponse> Send(FetchRequest request, short version = 18)
    {
        using var context = new RequestContext
        {
            ListenerName = "PLAINTEXT",
            ClientHost = "here",
            ClientId = "app",
            Stopping = default,
            ApiVersion = version,
            Quotas = _quotas,
        };
        var response = await _handler.Handle(request, context).AsTask().WaitAsync(TestWait.Timeout);
        foreach (var partition in response!.Responses.SelectMany(topic => topic.Partitions))
            partition.Records.Source?.Dispose();
        return response;
    }
}
