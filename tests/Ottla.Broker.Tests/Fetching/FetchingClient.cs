using Ottla.Broker.Cluster;
using Ottla.Broker.Fetching;
using Ottla.Broker.Handlers;
using Ottla.Broker.Net;
using Ottla.Broker.Replication;
using Ottla.Broker.Tests.Replication;
using Ottla.Log;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Capacity;
using Ottla.Runtime.Files;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Fetching;

/// <summary>The configs of a <see cref="FetchingClient"/> and its topic.</summary>
internal sealed record FetchConfigs
{
    public int Partitions { get; init; } = 2;

    public int SegmentBytes { get; init; } = 1 << 20;

    public int MinBytes { get; init; } = 1;

    public int PartitionMaxBytes { get; init; } = 1 << 20;

    public int MaxBytes { get; init; } = 1 << 20;

    public int WaitMs { get; init; } = 5_000;

    public bool IsFollower { get; init; }

    public bool UsesSession { get; init; }

    /// <summary>The leader's replication throttle, in bytes per second.</summary>
    public long Rate { get; init; } = ByteBudget.Unlimited;
}

/// <summary>
/// A consumer or a follower that reads a topic from the Fetch handler in simulated time, and knows what it has not
/// received yet. Like Kafka's clients, it moves the partitions that have returned records to the end of its requests.
/// </summary>
internal sealed class FetchingClient : IHostedTopics
{
    private const int Follower = 2;

    private readonly FetchConfigs _configs;
    private readonly ReplicaFixture _fixture = new(new MemoryFileSystem());
    private readonly List<Reading> _requestOrder = [];
    private readonly Fetch _handler;
    private int _sessionId;
    private int _sessionEpoch;

    public FetchingClient(FetchConfigs configs)
    {
        _configs = configs;
        int[] replicas = configs.IsFollower ? [1, Follower] : [1];

        // An unregistered follower never joins the ISR, so its throttle keeps applying.
        _fixture.Registered.Remove(Follower);
        var first = _fixture.Host("weather", replicas, isr: [1]);
        _requestOrder.Add(new(first));
        for (var number = 1; number < configs.Partitions; number++)
            _requestOrder.Add(new(_fixture.Host(first.Topic, number, replicas, isr: [1])));
        Readings = [.. _requestOrder];
        foreach (var log in Readings.Select(reading => reading.Partition.Log!))
            log.Configure(log.Settings with { SegmentBytes = configs.SegmentBytes });

        var everyReplica = ThrottledReplicas.Of(["*"]);
        var throttle = new ReplicationThrottle(new(Time, QuotaWindow.Default), () => configs.Rate, _ => everyReplica);
        var finder = new PartitionFinder(this, new PublishedMetadata("cluster", new(1)), throttle, isRackAware: false);
        _handler = new(finder, new FetchSessionCache(10, Time, new Random(1)), Time, () => int.MaxValue)
        {
            Delays = new(TimeProvider.System),
            Waiting = new(MemoryLedger.CreateUnlimited(TimeProvider.System)),
            OpenFiles = new(new MemoryFileSystem()),
            Pipelining = new(new("cluster", new(1))),
            LeadershipProof = new(() => Task.FromResult(true), TimeProvider.System),
        };
    }

    public ManualTime Time => _fixture.Time;

    /// <summary>Indexed by partition number.</summary>
    public IReadOnlyList<Reading> Readings { get; }

    /// <summary>Appends batches of one record, which are about 70 bytes larger than its value.</summary>
    public void Append(int partition, int valueBytes, int batches = 1)
    {
        var value = new string('x', valueBytes);
        for (var i = 0; i < batches; i++)
        {
            Readings[partition].UnreadBatchBytes.Enqueue(Batch.Of(value).Length);
            Assert.Equal(ErrorCode.None, ReplicaFixture.Append(Readings[partition].Partition, value).Error);
        }
    }

    /// <summary>The result is complete at once if the broker does not wait.</summary>
    public Task<FetchResponse> Send() => SendAndKeepContext(BuildRequest());

    /// <summary>Waits for a response, and returns the number of batches that each partition has in it.</summary>
    public async Task<int[]> Receive(Task<FetchResponse> fetch)
    {
        var response = await fetch.WaitAsync(TestWait.Timeout);
        Assert.Equal(ErrorCode.None, response.ErrorCode);
        _sessionId = response.SessionId;
        _sessionEpoch++;
        var batchCounts = new int[Readings.Count];
        foreach (var data in response.Responses.SelectMany(topic => topic.Partitions))
        {
            Assert.Equal(ErrorCode.None, data.ErrorCode);
            data.Records.Source?.Dispose();
            if (data.Records.Length == 0)
                continue;

            var reading = Readings[data.PartitionIndex];
            batchCounts[data.PartitionIndex] = reading.Consume(data.Records.Length);
            _requestOrder.Remove(reading);
            _requestOrder.Add(reading);
        }

        return batchCounts;
    }

    HostedTopic? IHostedTopics.Find(string topic) => Readings[0].Partition.Topic;

    HostedTopic? IHostedTopics.Find(Uuid topicId) => Readings[0].Partition.Topic;

    private async Task<FetchResponse> SendAndKeepContext(FetchRequest request)
    {
        using var context = new RequestContext
        {
            ListenerName = "PLAINTEXT",
            ClientHost = "here",
            Stopping = default,
            ApiVersion = 18,
        };
        return (await _handler.Handle(request, context).ConfigureAwait(false))!;
    }

    private FetchRequest BuildRequest()
    {
        var request = new FetchRequest
        {
            MinBytes = _configs.MinBytes,
            MaxBytes = _configs.MaxBytes,
            MaxWaitMs = _configs.WaitMs,
            SessionId = _sessionId,
            SessionEpoch = _configs.UsesSession ? _sessionEpoch : -1,
        };
        if (_configs.IsFollower)
            request.ReplicaState = new() { ReplicaId = Follower, ReplicaEpoch = 100 + Follower };

        var topic = new FetchRequest.FetchTopic { TopicId = ReplicaFixture.Id };
        foreach (var reading in _requestOrder.Where(reading => _sessionId == 0 || reading.HasMoved))
        {
            reading.HasMoved = false;
            topic.Partitions.Add(
                new()
                {
                    Partition = reading.Partition.Name.Partition,
                    FetchOffset = reading.Position,
                    PartitionMaxBytes = _configs.PartitionMaxBytes,
                }
            );
        }

        if (topic.Partitions.Count > 0)
            request.Topics.Add(topic);
        return request;
    }

    /// <summary>The client's progress in one partition.</summary>
    internal sealed class Reading(Partition partition)
    {
        public Partition Partition => partition;

        public Queue<int> UnreadBatchBytes { get; } = [];

        public int BacklogBytes => UnreadBatchBytes.Sum();

        public long Position { get; private set; }

        public long ReceivedBytes { get; private set; }

        /// <summary>Whether the position has changed since the last request.</summary>
        public bool HasMoved { get; set; }

        /// <summary>Returns the number of batches, which must be whole.</summary>
        public int Consume(int bytes)
        {
            var before = Position;
            ReceivedBytes += bytes;
            for (; bytes > 0; Position++)
                bytes -= UnreadBatchBytes.Dequeue();
            Assert.Equal(0, bytes);
            HasMoved = true;
            return (int)(Position - before);
        }
    }
}
