using Ottla.Broker.Cluster;
using Ottla.Broker.Fetching;
using Ottla.Broker.Handlers;
using Ottla.Broker.Metrics.Recording;
using Ottla.Broker.Net;
using Ottla.Broker.Replication;
using Ottla.Broker.Tests.Replication;
using Ottla.Log;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Capacity;
using Ottla.Runtime.Files;

namespace Ottla.Broker.Tests.Fetching;

/// <summary>Sends requests for one partition of a <see cref="ReplicaFixture"/> to the Fetch handler.</summary>
internal sealed class PartitionFetcher(ReplicaFixture fixture, Partition partition, bool isRackAware = false)
    : IHostedTopics
{
    public ExpirationCounters Expirations { get; } = new();

    public int MaxWaitMs { get; init; } = 500;

    public Task<(bool HasRecords, long HighWatermark)> AsConsumer(long offset) =>
        Send(new(), new() { FetchOffset = offset });

    public Task<(bool HasRecords, long HighWatermark)> AsFollower(long offset, long highWatermark) =>
        Send(
            new()
            {
                ReplicaState = new() { ReplicaId = 2, ReplicaEpoch = 102 },
            },
            new() { FetchOffset = offset, HighWatermark = highWatermark }
        );

    HostedTopic? IHostedTopics.Find(string topic) => partition.Topic;

    HostedTopic? IHostedTopics.Find(Uuid topicId) => partition.Topic;

    private async Task<(bool HasRecords, long HighWatermark)> Send(
        FetchRequest request,
        FetchRequest.FetchPartition requested
    )
    {
        var throttle = new ReplicationThrottle(
            new(fixture.Time, QuotaWindow.Default),
            () => ByteBudget.Unlimited,
            policy => policy.ThrottledLeaders
        );
        var finder = new PartitionFinder(
            this,
            new PublishedMetadata("cluster", new BrokerId(1)),
            throttle,
            isRackAware
        );
        var sessions = new FetchSessionCache(10, fixture.Time, new Random(1));
        var handler = new Fetch(finder, sessions, fixture.Time, () => 1 << 20)
        {
            Delays = new(TimeProvider.System),
            OpenFiles = new(new MemoryFileSystem()),
            Pipelining = new(new("cluster", new(1))),
            LeadershipProof = new(() => Task.FromResult(true), TimeProvider.System),
            Expirations = Expirations,
            Waiting = new(MemoryLedger.CreateUnlimited(fixture.Time)),
        };

        (request.MaxWaitMs, request.MinBytes, requested.PartitionMaxBytes) = (MaxWaitMs, 1, 1 << 20);
        request.Topics.Add(new() { TopicId = ReplicaFixture.Id, Partitions = [requested] });
        using var context = new RequestContext
        {
            ListenerName = "PLAINTEXT",
            ClientHost = "here",
            Stopping = default,
            ApiVersion = 18,
        };
        var response = await handler.Handle(request, context).ConfigureAwait(false);
        var found = response!.Responses.Single().Partitions.Single();
        using var range = found.Records.Source;
        Assert.Equal(ErrorCode.None, found.ErrorCode);
        return (found.Records.Length > 0, found.HighWatermark);
    }
}
