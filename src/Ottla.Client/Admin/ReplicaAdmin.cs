using Ottla.Client.Connections;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Admin;

/// <summary>The type of a leader election.</summary>
public enum ElectionType : sbyte
{
    /// <summary>The first replica of the assignment, if it is in sync.</summary>
    Preferred = 0,

    /// <summary>Any live replica. Records may be lost.</summary>
    Unclean = 1,
}

/// <summary>A replica in a log directory.</summary>
/// <param name="OffsetLag">
/// The lag behind the end of the log, or for a future replica, behind the current replica.
/// </param>
/// <param name="IsFuture">Whether the replica is being moved into this directory.</param>
public readonly record struct ReplicaSize(TopicPartition Partition, long Bytes, long OffsetLag, bool IsFuture);

/// <summary>A log directory of a broker.</summary>
/// <param name="TotalBytes">The size of the volume, or -1 if the broker does not report it.</param>
/// <param name="IsCordoned">Whether it accepts no new partitions (KIP-1066).</param>
public sealed record LogDirDescription(
    string Path,
    ErrorCode Error,
    long TotalBytes,
    long UsableBytes,
    bool IsCordoned,
    IReadOnlyList<ReplicaSize> Replicas
);

/// <summary>A partition's replica on one broker.</summary>
public readonly record struct PlacedReplica(TopicPartition Partition, int Broker)
{
    /// <summary>Formats the replica as Apache Kafka's tools do.</summary>
    public override string ToString() => $"{Partition}-{Broker}";
}

/// <summary>Manages partition leaders and the placement of replicas.</summary>
/// <remarks>It is thread-safe, and reports errors like <see cref="AdminClient"/>.</remarks>
public sealed class ReplicaAdmin
{
    /// <summary>
    /// Sends requests. The lambda of each call picks the response's error code that decides on a retry.
    /// </summary>
    private readonly AdminCalls _calls;

    internal ReplicaAdmin(AdminCalls calls) => _calls = calls;

    /// <summary>
    /// Reads the replicas of one broker, to compare them with those of other brokers. The topics must have been
    /// described with this client before, so that their IDs are known.
    /// </summary>
    /// <param name="from">The first offset in each partition.</param>
    /// <param name="bytesMax">The most bytes to read from each partition.</param>
    /// <param name="waitMs">How long the broker may wait for new records.</param>
    /// <exception cref="BrokerException">The request to the broker failed.</exception>
    public Task<IReadOnlyDictionary<TopicPartition, ReplicaRead>> Read(
        int broker,
        IReadOnlyDictionary<TopicPartition, Offset> from,
        int bytesMax,
        int waitMs,
        CancellationToken cancellation = default
    ) => ReplicaReads.Read(_calls, broker, from, bytesMax, waitMs, cancellation);

    /// <summary>
    /// Creates a reader of one replica's committed records. The topic must have been described before, so that its ID
    /// is known.
    /// </summary>
    internal CommittedReplicaReader CreateCommittedReader(TopicPartition partition, int broker) =>
        new(_calls, partition, broker);

    /// <summary>
    /// Elects the leaders of partitions, or of all with null. ELECTION_NOT_NEEDED means that the right replica is
    /// already the leader.
    /// </summary>
    public async Task<IReadOnlyDictionary<TopicPartition, Result>> ElectLeaders(
        ElectionType type,
        IReadOnlyCollection<TopicPartition>? partitions,
        CancellationToken cancellation = default
    )
    {
        var request = new ElectLeadersRequest
        {
            ElectionType = (sbyte)type,
            TimeoutMs = _calls.Options.RequestTimeoutMs,
            TopicPartitions = partitions
                ?.GroupBy(p => p.Topic)
                .Select(topic => new ElectLeadersRequest.TopicPartitionsData
                {
                    Topic = topic.Key,
                    Partitions = [.. topic.Select(p => p.Partition)],
                })
                .ToList(),
        };
        var response = await _calls
            .Call("electLeaders", Apis.ElectLeaders, request, OverallErrorOf, cancellation)
            .ConfigureAwait(false);
        BrokerException.ThrowIf(response.ErrorCode);
        var results = new Dictionary<TopicPartition, Result>();
        foreach (var topic in response.ReplicaElectionResults)
        {
            foreach (var result in topic.PartitionResult)
            {
                var partition = new TopicPartition(topic.Topic, result.PartitionId);
                results.Add(partition, new Result(partition.ToString(), result.ErrorCode, result.ErrorMessage));
            }
        }

        return results;
    }

    /// <summary>Moves partitions to other brokers.</summary>
    /// <param name="targets">
    /// The new replicas of each partition, with the preferred leader first. Null cancels a reassignment.
    /// </param>
    public async Task<IReadOnlyDictionary<TopicPartition, Result>> Reassign(
        IReadOnlyDictionary<TopicPartition, IReadOnlyList<int>?> targets,
        bool mayChangeFactor,
        CancellationToken cancellation = default
    )
    {
        var request = new AlterPartitionReassignmentsRequest
        {
            TimeoutMs = _calls.Options.RequestTimeoutMs,
            AllowReplicationFactorChange = mayChangeFactor,
            Topics = ToReassignableTopics(targets),
        };
        var response = await _calls
            .Call(
                "alterPartitionReassignments",
                Apis.AlterPartitionReassignments,
                request,
                reply => reply.ErrorCode,
                cancellation
            )
            .ConfigureAwait(false);
        BrokerException.ThrowIf(response.ErrorCode, response.ErrorMessage);
        var results = new Dictionary<TopicPartition, Result>();
        foreach (var topic in response.Responses)
        {
            foreach (var result in topic.Partitions)
            {
                var partition = new TopicPartition(topic.Name, result.PartitionIndex);
                results.Add(partition, new Result(partition.ToString(), result.ErrorCode, result.ErrorMessage));
            }
        }

        return results;
    }

    /// <summary>The log directories of some brokers, with the replicas in them.</summary>
    /// <remarks>An offline directory has an error and lists no replicas. The call fails if a broker does.</remarks>
    /// <param name="of">The partitions to include, or null for all.</param>
    public async Task<IReadOnlyDictionary<int, IReadOnlyList<LogDirDescription>>> DescribeLogDirs(
        IReadOnlyCollection<int> brokers,
        IReadOnlyCollection<TopicPartition>? of = null,
        CancellationToken cancellation = default
    )
    {
        var described = new Dictionary<int, IReadOnlyList<LogDirDescription>>();
        var request = new DescribeLogDirsRequest
        {
            Topics = of
                ?.GroupBy(partition => partition.Topic)
                .Select(topic => new DescribeLogDirsRequest.DescribableLogDirTopic
                {
                    Topic = topic.Key,
                    Partitions = [.. topic.Select(partition => partition.Partition)],
                })
                .ToList(),
        };
        foreach (var broker in brokers)
        {
            var response = await _calls
                .Call("describeLogDirs", Apis.DescribeLogDirs, request, reply => reply.ErrorCode, cancellation, broker)
                .ConfigureAwait(false);
            BrokerException.ThrowIf(response.ErrorCode);
            // Every broker has a log directory. Before Kafka 3.2, a denial is an empty response without an error.
            if (response.Results.Count == 0)
                throw new BrokerException(ErrorCode.ClusterAuthorizationFailed);
            described[broker] =
            [
                .. response.Results.Select(dir => new LogDirDescription(
                    dir.LogDir,
                    dir.ErrorCode,
                    dir.TotalBytes,
                    dir.UsableBytes,
                    dir.IsCordoned,
                    ToReplicaSizes(dir)
                )),
            ];
        }

        return described;
    }

    /// <summary>
    /// Starts moving replicas to other log directories of their brokers (KIP-113). <see cref="DescribeLogDirs"/> shows
    /// the progress. REPLICA_NOT_AVAILABLE means that the broker does not have the replica yet, and will create it in
    /// that directory.
    /// </summary>
    public async Task<IReadOnlyDictionary<PlacedReplica, ErrorCode>> MoveToDirectories(
        IReadOnlyDictionary<PlacedReplica, string> targets,
        CancellationToken cancellation = default
    )
    {
        var results = new Dictionary<PlacedReplica, ErrorCode>();
        foreach (var targetsOfBroker in targets.GroupBy(target => target.Key.Broker))
        {
            var request = new AlterReplicaLogDirsRequest
            {
                Dirs =
                [
                    .. targetsOfBroker
                        .GroupBy(target => target.Value)
                        .Select(directory => new AlterReplicaLogDirsRequest.AlterReplicaLogDir
                        {
                            Path = directory.Key,
                            Topics = ToRequestTopics(directory.Select(target => target.Key.Partition)),
                        }),
                ],
            };
            var response = await _calls
                .Call(
                    "alterReplicaLogDirs",
                    Apis.AlterReplicaLogDirs,
                    request,
                    _ => ErrorCode.None,
                    cancellation,
                    targetsOfBroker.Key
                )
                .ConfigureAwait(false);
            foreach (var topic in response.Results)
            {
                foreach (var p in topic.Partitions)
                {
                    var partition = new TopicPartition(topic.TopicName, p.PartitionIndex);
                    results[new PlacedReplica(partition, targetsOfBroker.Key)] = p.ErrorCode;
                }
            }
        }

        return results;
    }

    /// <summary>With ZooKeeper, a broker that is not the controller reports that for each partition.</summary>
    private static ErrorCode OverallErrorOf(ElectLeadersResponse response)
    {
        if (response.ErrorCode != ErrorCode.None)
            return response.ErrorCode;
        var results = response.ReplicaElectionResults.SelectMany(topic => topic.PartitionResult);
        return AdminCalls.NotControllerOrNone(results.Select(result => result.ErrorCode));
    }

    private static List<AlterPartitionReassignmentsRequest.ReassignableTopic> ToReassignableTopics(
        IReadOnlyDictionary<TopicPartition, IReadOnlyList<int>?> targets
    )
    {
        var topics = new List<AlterPartitionReassignmentsRequest.ReassignableTopic>();
        foreach (var topicTargets in targets.GroupBy(target => target.Key.Topic))
        {
            var partitions = topicTargets.Select(target => new AlterPartitionReassignmentsRequest.ReassignablePartition
            {
                PartitionIndex = target.Key.Partition,
                Replicas = target.Value?.ToList(),
            });
            topics.Add(new() { Name = topicTargets.Key, Partitions = [.. partitions] });
        }

        return topics;
    }

    private static List<AlterReplicaLogDirsRequest.AlterReplicaLogDirTopic> ToRequestTopics(
        IEnumerable<TopicPartition> partitions
    ) =>
        [
            .. partitions
                .GroupBy(partition => partition.Topic)
                .Select(topic => new AlterReplicaLogDirsRequest.AlterReplicaLogDirTopic
                {
                    Name = topic.Key,
                    Partitions = [.. topic.Select(partition => partition.Partition)],
                }),
        ];

    private static ReplicaSize[] ToReplicaSizes(DescribeLogDirsResponse.DescribeLogDirsResult directory)
    {
        // Allocate the exact size, because there may be 100,000 replicas.
        var replicas = new ReplicaSize[directory.Topics.Sum(topic => topic.Partitions.Count)];
        var count = 0;
        foreach (var topic in directory.Topics)
        {
            foreach (var p in topic.Partitions)
            {
                var partition = new TopicPartition(topic.Name, p.PartitionIndex);
                replicas[count++] = new ReplicaSize(partition, p.PartitionSize, p.OffsetLag, p.IsFutureKey);
            }
        }

        return replicas;
    }
}
