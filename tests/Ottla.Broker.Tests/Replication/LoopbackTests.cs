using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Ottla.Broker.Cluster;
using Ottla.Broker.Fetching;
using Ottla.Broker.Handlers;
using Ottla.Broker.Net;
using Ottla.Broker.Quotas;
using Ottla.Broker.Replication;
using Ottla.Broker.Replication.Following;
using Ottla.Broker.Tests.Quotas;
using Ottla.Log;
using Ottla.Network;
using Ottla.Network.Links;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Capacity;
using Ottla.Runtime.Files;
using Ottla.Runtime.Loops;
using Ottla.Runtime.Platform;
using Ottla.TestSupport.Clients;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Replication;

/// <summary>
/// Replicates one partition between three in-process brokers over loopback sockets. The test acts as the controller.
/// </summary>
public sealed class LoopbackTests : IAsyncLifetime
{
    /// <summary>A response above 256 KiB needs the shared memory, and one above 2 MiB can never fit.</summary>
    private const int HeapBytes = 4 << 20;

    private static readonly int[] All = [1, 2, 3];

    private readonly ConcurrentQueue<Exception> _faults = new();
    private readonly OsTransport _transport = new();
    private readonly Dictionary<int, Node> _nodes = [];
    private FollowerLimits _limits = new() { BackoffMs = 50 };
    private int _partitionEpoch;

    public ValueTask InitializeAsync()
    {
        foreach (var id in All)
            _nodes.Add(id, new Node(id, this));
        return ValueTask.CompletedTask;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var node in _nodes.Values)
            await node.DisposeAsync();
        _transport.Dispose();
        Assert.Empty(_faults);
    }

    [Fact]
    public async Task An_append_is_committed_when_the_followers_have_fetched_it()
    {
        PublishState(leader: 1, epoch: 0);
        for (var i = 0; i < 50; i++)
            Assert.Equal(ErrorCode.None, await Append(1, $"record {i}").WaitAsync(TestWait.Timeout));
        foreach (var node in _nodes.Values)
        {
            Assert.Equal(50, node.Partition.Log!.LogEndOffset.Value);
            // The high watermark reaches the followers even without a further record (KIP-1166).
            await TestWait.UntilEqual(50, () => node.Partition.HighWatermark.Value.Value);
        }
    }

    [Fact]
    public async Task After_an_election_the_old_leader_truncates_its_unreplicated_records()
    {
        PublishState(leader: 1, epoch: 0);
        await Append(1, "a").WaitAsync(TestWait.Timeout);
        // Only brokers 2 and 3 learn of the election, so broker 1 accepts a record that is never replicated.
        PublishState(leader: 2, epoch: 1, [2, 3], 2, 3);
        var lost = Append(1, "lost");
        Assert.Equal(ErrorCode.None, await Append(2, "b").WaitAsync(TestWait.Timeout));
        _nodes[1].CallsOnPollingThread.Clear();
        PublishState(leader: 2, epoch: 1, [2, 3], 1);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, await lost.WaitAsync(TestWait.Timeout));
        await TestWait.UntilEqual(2, () => _nodes[1].Partition.HighWatermark.Value.Value);
        Assert.Equal(2, _nodes[1].Partition.Log!.LogEndOffset.Value);
        Assert.Equal(1, _nodes[1].Partition.Log!.LatestEpoch.Value);
        await TestWait.Until(() => _nodes[2].Proposed(isr => isr.Contains(1)));
        Assert.DoesNotContain(FileOperation.SetLength, _nodes[1].CallsOnPollingThread);
    }

    [Fact]
    public async Task A_follower_appends_several_batches_worth_of_records_on_the_polling_thread()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Only Linux has the polling thread.");
        PublishState(leader: 1, epoch: 0);
        // The first appends can be slow enough to be moved to another thread.
        for (var i = 0; i < 500 && !_nodes[2].CallsOnPollingThread.Contains(FileOperation.Write); i++)
            await Append(1, new string('x', 80_000)).WaitAsync(TestWait.Timeout);
        Assert.Contains(FileOperation.Write, _nodes[2].CallsOnPollingThread);
    }

    [Fact]
    public async Task A_follower_behind_the_leaders_log_start_restarts_its_log_there()
    {
        PublishState(leader: 1, epoch: 0, [1, 2], 1, 2);
        for (var i = 0; i < 10; i++)
            await Append(1, $"record {i}").WaitAsync(TestWait.Timeout);
        Assert.Equal(ErrorCode.None, _nodes[1].Partition.Leader.DeleteRecords(7, out _, out _));
        PublishState(leader: 1, epoch: 0, [1, 2], 3);
        await TestWait.UntilEqual(10, () => _nodes[3].Partition.HighWatermark.Value.Value);
        Assert.Equal(7, _nodes[3].Partition.Log!.LogStartOffset.Value);
        // The other follower advances its log start offset too.
        await TestWait.UntilEqual(7, () => _nodes[2].Partition.Log!.LogStartOffset.Value);
    }

    [Fact]
    public async Task A_truncation_that_a_new_epoch_has_prevented_is_not_logged()
    {
        PublishState(leader: 1, epoch: 1);
        await Append(1, "a").WaitAsync(TestWait.Timeout);
        var follower = _nodes[2];
        var key = new FollowKey(follower.Partition.Topic.Id, Partition: 0);
        var staleEpoch = new LeaderEpoch(0);

        foreach (var action in Enum.GetValues<FollowerAction>())
            follower.Fetcher(1)!.Apply(new FollowerCommand(key, staleEpoch, action), batchBuffer: []);

        Assert.Equal(1, follower.Partition.Log!.LogEndOffset.Value);
        Assert.DoesNotContain("truncated", follower.FetcherLog.Text);
        Assert.DoesNotContain("restarts", follower.FetcherLog.Text);
    }

    [Fact]
    public async Task A_partition_added_during_a_waiting_fetch_is_fetched_immediately()
    {
        foreach (var node in _nodes.Values)
            await node.DisposeAsync();
        _limits = _limits with { WaitMaxMs = 10 * 60_000 };
        foreach (var id in All)
            _nodes[id] = new Node(id, this);
        PublishState(leader: 1, epoch: 0, [1, 2], 1, 2);
        await Append(1, "a").WaitAsync(TestWait.Timeout);
        // Once the follower has the high watermark, its next fetch waits for ten minutes.
        await TestWait.UntilEqual(1, () => _nodes[2].Partition.HighWatermark.Value.Value);
        var late = All.ToDictionary(
            id => id,
            id => _nodes[id].Fixture.Host(_nodes[id].Partition.Topic, 1, All, [1, 2], leader: 1)
        );
        var append = ReplicaFixture.Append(late[1], "b");
        _nodes[2].Fetcher(1)!.Follow(late[2], new LeaderEpoch(0), ReplicaFixture.PositionOf(late[2], 0)!.Value);
        _nodes[2].Fetcher(1)!.AbandonIfOutdated();
        Assert.Equal(ErrorCode.None, await append.Committed.WaitAsync(TestWait.Timeout));
    }

    [Fact]
    public async Task A_fetch_with_an_unknown_replica_ID_or_a_stale_broker_epoch_is_rejected()
    {
        PublishState(leader: 1, epoch: 0, [1, 2], 1, 2);
        using var client = await WireClient.Connect(_nodes[1].Address.Port);
        var request = TopicClient.FetchOf(new Topic("weather", ReplicaFixture.Id), 0);
        request.ReplicaState.ReplicaId = 9;
        Assert.Equal(
            ErrorCode.NotLeaderOrFollower,
            TopicClient.SinglePartition(await client.Call<FetchResponse>(request, 18)).ErrorCode
        );
        request.ReplicaState.ReplicaId = 2;
        request.ReplicaState.ReplicaEpoch = 7;
        Assert.Equal(
            ErrorCode.NotLeaderOrFollower,
            TopicClient.SinglePartition(await client.Call<FetchResponse>(request, 18)).ErrorCode
        );
    }

    [Fact]
    public async Task A_leader_that_can_not_be_reached_is_followed_again_when_it_is_back()
    {
        PublishState(leader: 1, epoch: 0, [1, 2], 1, 2);
        await Append(1, "a").WaitAsync(TestWait.Timeout);
        await _nodes[1].StopListening();
        var append = Append(1, "b");
        await TestWait.Until(() => _nodes[2].Fetcher(1)!.HasFailed);
        Assert.False(append.IsCompleted);
        _nodes[1].Listen(_nodes[1].Address.Port);
        Assert.Equal(ErrorCode.None, await append.WaitAsync(TestWait.Timeout));
    }

    [Fact]
    public async Task A_follower_does_not_log_each_successful_fetch()
    {
        const int Fetches = 20;
        PublishState(leader: 1, epoch: 0);
        for (var i = 0; i < Fetches; i++)
            await Append(1, "a").WaitAsync(TestWait.Timeout);
        Assert.InRange(_nodes[2].FetcherLog.Text.Split('\n').Length, 0, Fetches / 2);
    }

    [Fact]
    public async Task Only_a_large_batch_waits_for_the_memory_that_fetchers_share()
    {
        PublishState(leader: 1, epoch: 0);
        var otherResponse = (await _nodes[2].Memory.Reserve(HeapBytes / 4, CancellationToken.None))!;
        Assert.Equal(ErrorCode.None, await Append(1, new string('x', 100_000)).WaitAsync(TestWait.Timeout));

        var large = Append(1, new string('x', 900_000));
        await TestWait.Until(() => PoolOf(_nodes[2].Memory).HasWaiters);
        Assert.Equal(1, _nodes[2].Partition.Log!.LogEndOffset.Value);
        otherResponse.Dispose();

        Assert.Equal(ErrorCode.None, await large.WaitAsync(TestWait.Timeout));
        Assert.Equal(ErrorCode.None, await Append(1, new string('x', 900_000)).WaitAsync(TestWait.Timeout));
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_pool")]
    private static extern ref ByteSemaphore PoolOf(FetcherMemory memory);

    private Task<ErrorCode> Append(int node, string value)
    {
        var append = ReplicaFixture.Append(_nodes[node].Partition, value);
        Assert.Equal(ErrorCode.None, append.Error);
        return append.Committed;
    }

    private void PublishState(int leader, int epoch, int[]? isr = null, params int[] recipients)
    {
        _partitionEpoch++;
        foreach (var id in recipients.Length == 0 ? All : recipients)
            _nodes[id].Apply(leader, isr ?? All, epoch, _partitionEpoch);
    }

    private sealed class Node : IHostedTopics, IAsyncDisposable
    {
        private readonly LoopbackTests _test;
        private readonly Dictionary<int, ReplicaFetcher> _fetchers = [];
        private readonly FetcherContext _context;
        private readonly Endpoints _endpoints;
        private CancellationTokenSource _stopping = new();
        private Listener _listener = null!;

        public Node(int id, LoopbackTests test)
        {
            (Id, _test) = (id, test);
            var files = new FaultyFileSystem(new MemoryFileSystem(), call =>
            {
                if (PollRound.Current is not null)
                    CallsOnPollingThread.Enqueue(call.Operation);
            });
            Fixture = new ReplicaFixture(files, self: id, system: TimeProvider.System);
            Partition = Fixture.Host("weather", All, isr: All, leader: 9, epoch: 0);
            var cluster = new PublishedMetadata("cluster", new BrokerId(id));
            var unlimited = new ReplicationThrottle(
                new(TimeProvider.System, QuotaWindow.Default),
                () => ByteBudget.Unlimited,
                policy => policy.ThrottledLeaders
            );
            var finder = new PartitionFinder(this, cluster, unlimited, isRackAware: false);
            var sessions = new FetchSessionCache(10, TimeProvider.System, new Random(id));
            var versions = new ApiVersions(cluster) { Probes = new(new(1), "cluster", routeTo: _ => null) };
            _endpoints = new Endpoints([
                Endpoint.Of<FetchRequest, FetchResponse, Fetch>(
                    ApiKey.Fetch,
                    new(finder, sessions, TimeProvider.System, () => 10 << 20)
                    {
                        Delays = new(TimeProvider.System),
                        Waiting = new(MemoryLedger.CreateUnlimited(TimeProvider.System)),
                        OpenFiles = new(new MemoryFileSystem()),
                        Pipelining = new(new("cluster", new(1))),
                        LeadershipProof = new(() => Task.FromResult(true), TimeProvider.System),
                    }
                ),
                Endpoint.Of<ListOffsetsRequest, ListOffsetsResponse, ListOffsets>(
                    ApiKey.ListOffsets,
                    new(finder, Fixture.LogSummaries)
                ),
                Endpoint.Of<ApiVersionsRequest, ApiVersionsResponse, ApiVersions>(ApiKey.ApiVersions, versions),
            ]);
            versions.SetEndpoints(_endpoints);
            _context = new FetcherContext
            {
                Self = new BrokerId(id),
                SelfEpoch = () => new BrokerEpoch(100 + id),
                Limits = test._limits,
                Memory = new(
                    Ledgers.OfHeap(HeapBytes, log: FetcherLog),
                    MemoryUse.ReplicatedBatches,
                    TimeProvider.System
                ),
                RequestTimeoutMs = 30_000,
                LinkOptions = new LinkOptions
                {
                    ClientId = "test",
                    ResumesInPollRound = true,
                    ReconnectBackoffMs = 1,
                    ReconnectBackoffMaxMs = 10,
                },
                Platform = new NetworkPlatform(
                    test._transport,
                    TimeProvider.System,
                    new Random(id),
                    test._faults.Enqueue
                ),
                Throttles = new ReplicationThrottles(unlimited, unlimited),
                Log = FetcherLog,
                Fault = test._faults.Enqueue,
            };
            Listen(ReservedPort.Next());
        }

        public int Id { get; }

        public ConcurrentQueue<FileOperation> CallsOnPollingThread { get; } = [];

        public RecordedLogs FetcherLog { get; } = new() { Level = LogLevel.Information };

        public ReplicaFixture Fixture { get; }

        public FetcherMemory Memory => _context.Memory;

        public Partition Partition { get; }

        public NodeAddress Address => new("127.0.0.1", _listener.Port);

        public ReplicaFetcher? Fetcher(int leader) => _fetchers.GetValueOrDefault(leader);

        public bool Proposed(Func<int[], bool> predicate)
        {
            lock (Fixture.Proposals)
                return Fixture.Proposals.Exists(proposal => predicate(proposal.Isr));
        }

        public void Listen(int port)
        {
            _stopping = new CancellationTokenSource();
            var limits = new ConnectionLimits(
                100 << 20,
                new RequestMemory(36 << 20, Ledgers.Unlimited(), TimeProvider.System, NullLogger.Instance),
                TimeSpan.FromMinutes(10)
            );
            _listener = new Listener(
                _test._transport.Listen("127.0.0.1", port, 50),
                "PLAINTEXT",
                _endpoints,
                limits,
                new ConnectionAdmission(
                    () => TestNode.Settings().Network,
                    1_000,
                    Ledgers.Unlimited(),
                    [],
                    ConnectionAdmissionTests.Hosts(_test._transport),
                    null,
                    TimeProvider.System
                ),
                null,
                TimeProvider.System,
                NullLoggerFactory.Instance,
                _test._faults.Enqueue,
                _stopping.Token
            );
            _listener.StartAccepting();
        }

        public async Task StopListening()
        {
            await _stopping.CancelAsync();
            await _listener.Stop().WaitAsync(TestWait.Timeout);
            _stopping.Dispose();
        }

        public void Apply(int leader, int[] isr, int epoch, int partitionEpoch)
        {
            Fixture.Apply(Partition, All, isr, leader, epoch, partitionEpoch);
            foreach (var (other, fetcher) in _fetchers)
            {
                if (other != leader)
                    fetcher.Unfollow(Partition);
            }

            if (leader == Id)
                return;
            if (!_fetchers.TryGetValue(leader, out var found))
                _fetchers.Add(leader, found = new ReplicaFetcher(leader, 0, _test._nodes[leader].Address, _context));
            found.Follow(Partition, new LeaderEpoch(epoch), ReplicaFixture.PositionOf(Partition, epoch)!.Value);
        }

        HostedTopic? IHostedTopics.Find(string topic) => topic == Partition.Topic.Name ? Partition.Topic : null;

        HostedTopic? IHostedTopics.Find(Uuid topicId) => topicId == Partition.Topic.Id ? Partition.Topic : null;

        public async ValueTask DisposeAsync()
        {
            foreach (var fetcher in _fetchers.Values)
                await fetcher.DisposeAsync().AsTask().WaitAsync(TestWait.Timeout);
            await StopListening();
        }
    }
}
