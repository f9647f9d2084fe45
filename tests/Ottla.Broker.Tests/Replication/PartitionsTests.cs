using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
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
    private readonly ReplicaFixture _fixture = new(new MemoryFileSystem());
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

    public PartitionsTests()
    {
        var time = _fixture.Time;
        var settings = TestNode.Settings(("replica.fetch.wait.max.ms", "70"), ("replica.fetch.min.bytes", "80"));
        var host = new BrokerHost(
            new MemoryFileSystem(),
            new SilentNetwork(),
            time,
            new Random(1),
            NullLoggerFactory.Instance,
            _faults.Enqueue
        );
        var unlimited = new ReplicationThrottle(
            new(time, QuotaWindow.Default),
            () => ByteBudget.Unlimited,
            policy => policy.ThrottledLeaders
        );
        _fetcherContext = FetcherContext.Of(
            settings,
            host,
            new(host.Transport, time, host.Random, host.Fault),
            () => new(101),
            new(unlimited, unlimited),
            new()
        );
        _fetchers = new(_fetcherContext, "PLAINTEXT", fetchersPerLeader: () => 1);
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
    public void A_follower_fetches_with_the_configured_wait_and_size()
    {
        var machine = new FollowerStateMachine(new(1), () => new(101), _fetcherContext.Limits);
        machine.Follow(new(ReplicaFixture.Id, 0), new(0), default);
        var request = machine.BuildNextFetch(0)!;
        Assert.Equal((70, 80), (request.MaxWaitMs, request.MinBytes));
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
        var health = new ReplicaHealth(
            _partitions,
            _fixture.Directories,
            _isrChecks,
            new(_fixture.Time),
            _fixture.Context
        );
        ReplicaFixture.Fetch(partition, 2, 0);
        ReplicaFixture.Append(partition, "a");
        partition.Leader.RecordBytesSent(2, 100);
        health.SampleFollowers();
        _fixture.Time.Advance(1_000);
        Assert.Equal(counts, health.SampleFollowers().Any(sample => sample.Fetches.LongestMs > 0));
    }

    [Fact]
    public void A_replica_that_is_moved_away_is_closed_and_deleted()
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

    private Partition Create(int[] replicas, int[] isr)
    {
        var partition = new PartitionRecord
        {
            TopicId = ReplicaFixture.Id,
            PartitionId = 0,
            Replicas = [.. replicas],
            Isr = [.. isr],
            Leader = replicas[0],
            LeaderEpoch = 0,
            PartitionEpoch = 0,
        };
        Apply(delta =>
        {
            delta.Replay(new TopicRecord { Name = "weather", TopicId = ReplicaFixture.Id });
            delta.Replay(partition);
        });
        return Assert.Single(_partitions.All);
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
        public IServerSocket Listen(string host, int port, int backlog) => throw new NotSupportedException();

        public ValueTask<IByteStream> Connect(string host, int port, CancellationToken cancellation) =>
            new(new TaskCompletionSource<IByteStream>().Task.WaitAsync(cancellation));

        public ValueTask<IReadOnlyList<string>> AddressesOf(string host) => new([host]);
    }
}
