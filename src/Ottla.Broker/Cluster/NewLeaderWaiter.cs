using Ottla.Metadata.Image;
using Ottla.Network.Connections;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime;

namespace Ottla.Broker.Cluster;

/// <summary>
/// Waits until newly created topics are known to this broker and served by their leaders, so that their creator can
/// produce immediately.
/// </summary>
/// <remarks>
/// Thread-safe. The wait is best effort: the topics exist either way, so a slow or unresponsive leader delays the
/// response only briefly.
/// </remarks>
internal sealed class NewLeaderWaiter(PublishedMetadata cluster, BrokerLinks links, TimeProvider time)
{
    private const int WaitMsMax = 2_000;
    private const int FirstBackoffMs = 1;
    private const int BackoffMsMax = 50;
    private const int ConsumerReplicaId = -1;
    private const long EarliestTimestamp = -2;

    /// <param name="names">The topic names.</param>
    /// <param name="timeoutMs">The client's timeout. If it is not positive, there is no wait.</param>
    public async Task WaitUntilServed(IReadOnlyList<string> names, int timeoutMs)
    {
        if (timeoutMs <= 0)
            return;
        using var timeout = new CancellationTokenSource(
            TimeSpan.FromMilliseconds(Math.Min(timeoutMs, WaitMsMax)),
            time
        );
        try
        {
            // An Apache Kafka controller reports no offset to wait for, so wait until the topics appear.
            var image = cluster.Image;
            while (names.Any(name => image.Topics.Find(name) is null))
            {
                await cluster
                    .WaitUntilApplied(image.Provenance.EndOffset + 1)
                    .WaitAsync(timeout.Token)
                    .ConfigureAwait(false);
                image = cluster.Image;
            }

            var requestsByLeader = BuildRequests(image, names);
            var polls = requestsByLeader.Select(entry =>
                PollLeader(new BrokerId(entry.Key), entry.Value, timeout.Token)
            );
            await Task.WhenAll(polls).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // The wait has timed out. A client that produces too early retries, as clients do with Apache Kafka.
        }
    }

    /// <summary>Builds one ListOffsets request per other broker, for the partitions that it leads.</summary>
    private SortedDictionary<int, ListOffsetsRequest> BuildRequests(MetadataImage image, IReadOnlyList<string> names)
    {
        var requests = new SortedDictionary<int, ListOffsetsRequest>();
        foreach (var topic in names.Select(name => image.Topics.Find(name)!))
        {
            for (var number = 0; number < topic.PartitionCount; number++)
            {
                if (topic.Partition(number) is not { HasLeader: true } partition)
                    continue;
                var leader = partition.Leader;
                if (leader == cluster.Self.Value)
                    continue;
                if (!requests.TryGetValue(leader, out var request))
                {
                    request = new() { ReplicaId = ConsumerReplicaId };
                    requests.Add(leader, request);
                }

                var needsTopicEntry = request.Topics.Count == 0 || request.Topics[^1].Name != topic.Name;
                if (needsTopicEntry)
                    request.Topics.Add(new() { Name = topic.Name });
                request.Topics[^1].Partitions.Add(new() { PartitionIndex = number, Timestamp = EarliestTimestamp });
            }
        }

        return requests;
    }

    /// <summary>
    /// Repeats a ListOffsets request until the leader serves all of its partitions. Only the error codes matter. It
    /// gives up if the leader cannot be reached.
    /// </summary>
    private async Task PollLeader(BrokerId leader, ListOffsetsRequest request, CancellationToken timeout)
    {
        for (var failures = 1; links.GetLink(leader) is { } link; failures++)
        {
            using var response = await link.Send(NodeApis.ListOffsets, request, WaitMsMax, timeout)
                .ConfigureAwait(false);
            if (!response.HasMessage)
                return;
            var hasUnservedPartition = response
                .Message.Topics.SelectMany(topic => topic.Partitions)
                .Any(IsNotYetServed);
            if (!hasUnservedPartition)
                return;
            var backoffMs = ExponentialDelay.After(failures, FirstBackoffMs, BackoffMsMax);
            await Task.Delay(TimeSpan.FromMilliseconds(backoffMs), time, timeout).ConfigureAwait(false);
        }
    }

    private static bool IsNotYetServed(ListOffsetsResponse.ListOffsetsPartitionResponse partition) =>
        partition.ErrorCode is ErrorCode.UnknownTopicOrPartition or ErrorCode.NotLeaderOrFollower;
}
