using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Ottla.Broker.Cluster;
using Ottla.Broker.Replication;
using Ottla.Broker.Replication.Following;
using Ottla.Log;
using Ottla.Metadata.Image;
using Ottla.Protocol.MetadataRecords;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;
using Ottla.Runtime.Loops;
using Ottla.Runtime.Network;
using Ottla.TestSupport.Clients;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Replication;

/// <summary>
/// Applies metadata to the partitions of broker 1, whose connections to other brokers never complete.
/// </summary>
public sealed class PartitionsTests : IAsyncDisposable
{
    private readonly ReplicaFixture _fixture;
    private readonly SilentNetwork _network = new();
    private readonly RecordedLogs _logs = new() { Level = LogLevel.Information };
    private readonly ConcurrentQueue<Exception> _faults = new();
    private readonly SteppedScheduler _loops = new();
    private readonly FetcherContext _fetcherContext;
    private readonly ReplicaFetchers _fetchers;
    private readonly TopicPolicies _policies;
    private readonly Partitions _partitions;
    private readonly IsrChecks _isrChecks;
    private MetadataImage _image = MetadataImage.Empty;
    private long _offset;
    private int _fetchersPerLeader = 1;

    /// <summary>The partitions whose directory cannot be created.</summary>
    private string[] _withoutSpace = [];

    public PartitionsTests()
    {
        _fixture = new(new FaultyFileSystem(new MemoryFileSystem(), FailWithoutSpace));
        var time = _fixture.Time;
        var settings = TestNode.Settings(
            ("replica.fetch.wait.max.ms", "70"),
            ("replica.fetch.min.bytes", "80"),
            ("replica.fetch.response.max.bytes", "90")
        );
        var host = new BrokerHost(new MemoryFileSystem(), _network, time, new Random(1), _logs, _faults.Enqueue);
        var unlimited = new ReplicationThrottle(
            new(time, QuotaWindow.Default),
            () => ByteBudget.Unlimited,
            policy => policy.ThrottledLeaders
        );
        _fetcherContext = FetcherContext.Of(
            settings,
            host,
            Ledgers.Unlimited(),
            new(host.Transport, time, host.Random, host.Fault),
            () => new(101),
            new(unlimited, unlimited),
            new()
        );
        _fetchers = new(_fetcherContext, "PLAINTEXT", () => _fetchersPerLeader);
        _policies = new(new(settings), host.Memory, _logs);
        _partitions = new(
            _fixture.Context,
            _fixture.Directories,
            _policies,
            assignments: new(_ => Task.FromResult(ErrorCode.None), () => (new(1), new(101)), time, host.Fault),
            _fetchers,
            _logs
        );
        _isrChecks = new(_partitions, ReplicaFixture.LagMs, time, _logs, host.Fault, _loops);
        Apply(delta => delta.Replay(new FeatureLevelRecord { Name = "metadata.version", FeatureLevel = 30 }));
    }

    public async ValueTask DisposeAsync()
    {
        await _fetchers.Stop().WaitAsync(TestWait.Timeout);
        _isrChecks.Dispose();
        _logs.Dispose();
        Assert.Empty(_faults);
    }

    [Fact]
    public void An_under_replicated_partition_is_logged_once()
    {
        Create([1, 2, 3], isr: [1, 2]);
        for (var check = 0; check < 2; check++)
        {
            _isrChecks.ScheduleCheck();
            _loops.RunAll();
        }
        Assert.Single(_logs.Text.Split('\n'), line => line.Contains("are under-replicated (weather-0"));
    }

    [Fact]
    public void A_follower_fetches_from_the_new_address_of_its_leader()
    {
        RegisterBroker2(port: 1);
        Create([2, 1], isr: [2, 1]);
        RegisterBroker2(port: 2);
        Assert.Equal(2, Assert.Single(_fetchers.GetSnapshots()).Leader.Port);
    }

    [Fact]
    public void A_partition_moves_to_a_new_fetcher_when_the_number_of_fetchers_changes()
    {
        RegisterBroker2(port: 1);
        Create([2, 1], isr: [2, 1]);
        Assert.Equal("ReplicaFetcherThread-0-2", Assert.Single(_fetchers.GetSnapshots()).Name);

        _fetchersPerLeader = 2;
        _partitions.ApplyDefaults(_image);
        _fetchers.CompleteUpdate();

        var fetcher = Assert.Single(_fetchers.GetSnapshots());
        Assert.Equal(("ReplicaFetcherThread-1-2", 1), (fetcher.Name, fetcher.Partitions.Length));
    }

    [Fact]
    public void A_fetcher_stops_when_its_last_partition_gets_another_leader()
    {
        RegisterBroker2(port: 1);
        Create([2, 1], isr: [2, 1]);
        Assert.Single(_fetchers.GetSnapshots());

        Elect(1);

        Assert.Empty(_fetchers.GetSnapshots());
    }

    [Fact]
    public async Task A_pending_fetch_is_abandoned_when_metadata_adds_a_partition_to_its_fetcher()
    {
        RegisterBroker2(port: 1);
        Create([2, 1], isr: [2, 1]);
        await TestWait.UntilEqual(1, () => _network.ConnectionAttempts);

        Apply(delta => delta.Replay(PartitionOf(1, [2, 1], isr: [2, 1])));
        _fixture.Time.Advance(100);

        await TestWait.UntilEqual(2, () => _network.ConnectionAttempts);
    }

    [Fact]
    public void A_partition_whose_log_was_locked_is_followed_at_the_next_retry()
    {
        var partition = Create([2, 1], isr: [2, 1]);
        var metadata = new PublishedMetadata("cluster", new(1));
        using var changes = new DeferredChanges(
            _fetchers,
            metadata,
            _fixture.Time,
            postIfIdle: work => work(),
            onApplied: _ => { },
            CancellationToken.None
        );
        lock (partition.Hosted!.Writer)
        {
            var applier = new Thread(() => RegisterBroker2(port: 1));
            applier.Start();
            applier.Join();
        }

        Assert.Empty(_fetchers.GetSnapshots());
        metadata.Publish(_image);
        changes.ScheduleRetry();
        _fixture.Time.Advance(50);

        Assert.Single(Assert.Single(_fetchers.GetSnapshots()).Partitions);
        Assert.False(_fetchers.HasStalledPartitions);
    }

    [Fact]
    public async Task A_follower_logs_a_truncation_but_not_a_command_of_an_earlier_epoch()
    {
        var partition = Create([1, 2], isr: [1, 2]);
        ReplicaFixture.Append(partition, "a");
        Elect(2);
        await (partition.Follower.FlushIfDue() ?? Task.CompletedTask).WaitAsync(TestWait.Timeout);
        await using var fetcher = new ReplicaFetcher(leader: 2, 0, new("127.0.0.1", 1), _fetcherContext);
        fetcher.Follow(partition, new(1), ReplicaFixture.PositionOf(partition, 1)!.Value);
        var truncation = new FollowerCommand(new(ReplicaFixture.Id, 0), new(1), FollowerAction.TruncateTo);
        var before = _logs.Text;

        fetcher.Apply(truncation with { Epoch = new(0) }, batchBuffer: []);
        Assert.Equal(before, _logs.Text);

        fetcher.Apply(truncation, batchBuffer: []);
        Assert.Contains("weather-0 matches its leader up to offset 0", _logs.Text);
    }

    [Fact]
    public void A_follower_fetches_with_the_configured_wait_and_sizes()
    {
        var machine = FollowerMachines.Create(new(1), () => new(101), _fetcherContext.Limits);
        machine.Follow(new(ReplicaFixture.Id, 0), new(0), default);
        var request = machine.BuildNextFetch(0)!;
        Assert.Equal((70, 80, 90), (request.MaxWaitMs, request.MinBytes, request.MaxBytes));
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(10_000, false)]
    public void An_outdated_fetch_of_many_partitions_gets_more_time_before_it_is_abandoned(
        int partitions,
        bool isAbandoned
    )
    {
        using var link = new LeaderLink(new("127.0.0.1", 1), _fetcherContext);
        link.BeginFetch(partitions);
        _ = link.SendFetch(new ReusedFetchMessages(), request: new()).AsTask();
        link.AbandonFetch();
        _fixture.Time.Advance(100);
        link.EndFetch(hasResponse: false, out var wasAbandoned);
        Assert.Equal(isAbandoned, wasAbandoned);
    }

    [Theory]
    [InlineData(new[] { 1, 2, 3 }, true)]
    [InlineData(new[] { 1, 2 }, false)]
    public void The_latency_of_a_follower_counts_only_if_the_ISR_could_do_without_it(int[] replicas, bool counts)
    {
        var partition = Create(replicas, isr: replicas);
        var health = CreateHealth();
        ReplicaFixture.Fetch(partition, 2, 0);
        ReplicaFixture.Append(partition, "a");
        partition.Leader.RecordBytesSent(2, 100);
        health.SampleFollowers();
        _fixture.Time.Advance(1_000);
        Assert.Equal(counts, health.SampleFollowers().Any(sample => sample.Fetches.LongestMs > 0));
    }

    [Fact]
    public void A_follower_is_sampled_while_it_is_behind_and_no_longer_once_it_is_idle()
    {
        var partition = Create([1, 2], isr: [1, 2]);
        var health = CreateHealth();
        ReplicaFixture.Append(partition, "a");
        ReplicaFixture.Fetch(partition, 2, 0);
        Assert.Single(health.SampleFollowers());
        Assert.Single(health.SampleFollowers());

        ReplicaFixture.Fetch(partition, 2, 1);

        Assert.Single(health.SampleFollowers());
        Assert.Empty(health.SampleFollowers());
    }

    [Fact]
    public void Only_the_partitions_whose_leadership_is_suspended_refuse_writes()
    {
        var first = Create([1, 2], isr: [1, 2]);
        Apply(delta => delta.Replay(PartitionOf(1, [1, 2], isr: [1, 2])));
        Partition[] both = [first, _partitions.Find(new TopicPartition("weather", 1))!];
        var health = CreateHealth();

        health.SuspendLeadership([PartitionOf(0, [1, 2], isr: [1, 2])]);
        Assert.Equal([ErrorCode.NotLeaderOrFollower, ErrorCode.None], AppendToBoth());

        health.SuspendLeadership([]);
        Assert.Equal([ErrorCode.None, ErrorCode.None], AppendToBoth());

        ErrorCode[] AppendToBoth() => [.. both.Select(partition => ReplicaFixture.Append(partition, "a").Error)];
    }

    [Fact]
    public void A_log_that_still_cannot_be_created_does_not_hold_up_the_other_missing_logs()
    {
        _withoutSpace = ["weather-0", "weather-1"];
        Create([1], isr: [1]);
        Apply(delta => delta.Replay(PartitionOf(1, [1], isr: [1])));
        Assert.Equal([false, false], HaveLogs());

        _withoutSpace = ["weather-0"];
        _partitions.RetryMissingLogs(_image);
        Assert.Equal([false, true], HaveLogs());

        _withoutSpace = [];
        _partitions.RetryMissingLogs(_image);
        Assert.Equal([true, true], HaveLogs());
        Assert.False(_partitions.HasMissingLogs);

        bool[] HaveLogs() => [.. _partitions.All.Select(partition => partition.Log is not null)];
    }

    [Fact]
    public void A_leader_that_is_moved_away_is_deleted_after_its_successor_could_copy_its_tail()
    {
        var partition = Create([1, 2], isr: [1, 2]);
        var move = new PartitionChangeRecord
        {
            TopicId = ReplicaFixture.Id,
            PartitionId = 0,
            Replicas = [2],
            Isr = [2],
            Leader = 2,
        };
        Apply(delta => delta.Replay(move));
        _partitions.RemoveDepartedReplicas();
        Assert.False(Assert.Single(_partitions.All).IsLeader);

        _fixture.Time.Advance(2_000);
        _partitions.RemoveDepartedReplicas();
        Assert.Empty(_partitions.All);
        Assert.Null(_fixture.Directories.Find(partition.Name));
    }

    [Fact]
    public void Schema_validation_begins_with_the_first_topic_that_enables_it()
    {
        Create([1], isr: [1]);
        Assert.False(_policies.HasValidatedSchemas);
        var config = new ConfigRecord
        {
            ResourceType = 2,
            ResourceName = "weather",
            Name = "confluent.value.schema.validation",
            Value = "true",
        };
        Apply(delta => delta.Replay(config));
        Assert.True(_policies.HasValidatedSchemas);
    }

    private static PartitionRecord PartitionOf(int number, int[] replicas, int[] isr) =>
        new()
        {
            TopicId = ReplicaFixture.Id,
            PartitionId = number,
            Replicas = [.. replicas],
            Isr = [.. isr],
            Leader = replicas[0],
            LeaderEpoch = 0,
            PartitionEpoch = 0,
        };

    private ReplicaHealth CreateHealth() =>
        new(_partitions, _fixture.Directories, _isrChecks, new(_fixture.Time), _fixture.Context);

    private void FailWithoutSpace(FileCall call)
    {
        if (call.Operation == FileOperation.CreateDirectory && _withoutSpace.Any(call.Path.Contains))
            throw DiskFault.Full(call.Path);
    }

    private Partition Create(int[] replicas, int[] isr)
    {
        Apply(delta =>
        {
            delta.Replay(new TopicRecord { Name = "weather", TopicId = ReplicaFixture.Id });
            delta.Replay(PartitionOf(0, replicas, isr));
        });
        return Assert.Single(_partitions.All);
    }

    private void Elect(int leader)
    {
        var change = new PartitionChangeRecord
        {
            TopicId = ReplicaFixture.Id,
            PartitionId = 0,
            Leader = leader,
        };
        Apply(delta => delta.Replay(change));
    }

    private void RegisterBroker2(ushort port)
    {
        var broker = new RegisterBrokerRecord { BrokerId = 2, Fenced = false };
        broker.EndPoints.Add(
            new()
            {
                Name = "PLAINTEXT",
                Host = "127.0.0.1",
                Port = port,
            }
        );
        Apply(delta => delta.Replay(broker));
    }

    private void Apply(Action<MetadataDelta> replay)
    {
        var delta = new MetadataDelta(_image, new SharedLists());
        replay(delta);
        _image = delta.Apply(new OffsetAndEpoch(new(++_offset), new(1)), 0);
        _partitions.Apply(delta, _image);
    }

    private sealed class SilentNetwork : ITransport
    {
        private int _connectionAttempts;

        public int ConnectionAttempts => Volatile.Read(ref _connectionAttempts);

        public IServerSocket Listen(string host, int port, int backlog) => throw new NotSupportedException();

        public ValueTask<IByteStream> Connect(string host, int port, CancellationToken cancellation)
        {
            Interlocked.Increment(ref _connectionAttempts);
            return new(new TaskCompletionSource<IByteStream>().Task.WaitAsync(cancellation));
        }

        public ValueTask<IReadOnlyList<string>> AddressesOf(string host) => new([host]);
    }
}
