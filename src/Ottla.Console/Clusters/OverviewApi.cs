using Microsoft.AspNetCore.Http;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Clusters;
using Ottla.Diagnosis;
using Ottla.Diagnosis.Rules;
using Ottla.Diagnosis.Silencing;
using Ottla.Protocol.Primitives;

namespace Ottla.Console.Clusters;

/// <param name="Leads">The number of partitions that it leads.</param>
/// <param name="OutOfSync">The number of its replicas outside the ISR, except those being added.</param>
/// <param name="Traffic">Null if unknown.</param>
internal sealed record BrokerRow(
    int Id,
    string Host,
    int Port,
    string? Rack,
    bool IsFenced,
    int Leads,
    int Replicas,
    int OutOfSync,
    TrafficRow? Traffic = null
);

/// <param name="Directory">Its metadata directory ID. Null for the static voters of `controller.quorum.voters`.</param>
/// <param name="Lag">Its lag in the metadata log, in records.</param>
internal sealed record VoterRow(int Id, string? Directory, bool Leads, bool Votes, long Lag);

/// <param name="User">The logged-in user, or null if no login is required.</param>
/// <param name="Traffic">
/// The total of all brokers. If it is null, <paramref name="Growth"/> estimates the incoming bytes per second, and
/// <paramref name="TrafficProblem"/> has the reason.
/// </param>
/// <param name="Partitions">The partitions of <paramref name="Topics"/>. Both exclude internal topics.</param>
/// <param name="UnderMinIsr">
/// The partitions that reject writes with acks=all, or null if `min.insync.replicas` is unavailable.
/// </param>
/// <param name="Quorum">Null if it cannot be described. <paramref name="QuorumProblem"/> then has the reason.</param>
internal sealed record OverviewResponse(
    string? ClusterId,
    int Controller,
    bool ReadOnly,
    string? User,
    BrokerRow[] Brokers,
    VoterRow[]? Quorum,
    string? QuorumProblem,
    int Topics,
    int Partitions,
    int InternalPartitions,
    int Offline,
    int UnderReplicated,
    int? UnderMinIsr,
    TrafficRow? Traffic,
    long? Growth,
    string? TrafficProblem,
    Problem[] Problems
)
{
    /// <summary>The latest log corruptions that the brokers have found, and their repairs or data losses.</summary>
    public string[] DamageHistory { get; init; } = [];

    /// <summary>
    /// The warnings and failures of the `ottla doctor` checks, the most harmful first. `Problems` has the same
    /// entries in a short form.
    /// </summary>
    public FindingRow[] Findings { get; init; } = [];

    /// <summary>The checks that were skipped, for example because the user lacks the rights.</summary>
    public string[] NotChecked { get; init; } = [];

    /// <summary>Whether every check has run, and ACLs are known to hide no topic from the user.</summary>
    public bool IsComplete { get; init; }

    /// <summary>The number of warnings that `ottla.doctor.silence` hides.</summary>
    public int Silenced { get; init; }
}

/// <summary>Builds the overview page from Metadata, DescribeCluster (for fenced brokers) and DescribeQuorum.</summary>
internal sealed class OverviewApi(
    ConsoleCluster cluster,
    TrafficMonitor traffic,
    QuorumOutageMonitor outageMonitor,
    AddingReplicaReader addingReplicas
)
{
    /// <summary>Every page polls the overview, so its size is bounded. `ottla doctor` lists all findings.</summary>
    private const int FindingsMax = 200;

    private const int NoLeader = -1;

    public async Task<OverviewResponse> Describe(HttpRequest request, CancellationToken cancellation)
    {
        // During a quorum outage, skip requests that need the controller: the broker holds them, which blocks the whole
        // connection.
        var outage = outageMonitor.Outage;
        var quorumTask = outage is null
            ? DescribeQuorum(cancellation)
            : Task.FromResult<(VoterRow[]?, string?)>((null, outage.Summary));
        var registeredBrokersTask = DescribeRegisteredBrokers(cancellation);
        // The diagnosis runs the checks of `ottla doctor`, which supply the page's findings.
        var diagnosisTask = outage is null ? cluster.Diagnosis.Get(cancellation) : null;
        var metadata = await cluster.GetMetadata(cancellation).ConfigureAwait(false);
        var downNodeIds = outage?.DownNodes ?? [];
        var partitions = ListPartitions(metadata, downNodeIds);
        var unhealthy = partitions.Where(entry => IsOfflineOrUnderReplicated(entry.Partition)).ToList();

        var throughput = traffic.GetLatest(metadata);
        var registeredBrokers = await registeredBrokersTask.ConfigureAwait(false);
        var adding = await addingReplicas.Read(metadata, cancellation).ConfigureAwait(false);
        var brokerRows = BuildBrokerRows(metadata, registeredBrokers, CountReplicasByBroker(partitions, adding));
        var brokers = WithOutageAndTraffic(brokerRows, downNodeIds, throughput);

        var (quorum, quorumProblem) = await quorumTask.ConfigureAwait(false);
        var controller = outage is null
            ? await FindController(quorum, metadata, cancellation).ConfigureAwait(false)
            : NoLeader;

        var userTopics = metadata
            .Topics.Values.Where(topic => !InternalTopic.Is(topic.Name, topic.IsInternal))
            .ToList();
        var userPartitions = userTopics.Sum(topic => topic.Partitions.Count);
        var offline = unhealthy.Count(entry => !entry.Partition.HasLeader);
        var underReplicated = unhealthy.Count(entry =>
            entry.Partition.HasLeader && adding.BrokersOutOfSync(entry.Topic, entry.Partition).Any()
        );
        var diagnosis = diagnosisTask is null ? null : await diagnosisTask.ConfigureAwait(false);
        var underMinIsr = CountUnderMinIsr(unhealthy, diagnosis);
        // The diagnosis is missing only during an outage, which is then the only finding.
        var findings = diagnosis?.Findings ?? [QuorumRules.OutageFinding(outage!)];
        FindingRow[] problems = [.. findings.Where(FindingRow.IsProblem).Take(FindingsMax).Select(FindingRow.Of)];
        var informationalFindingsByRule = findings
            .Where(finding => !FindingRow.IsProblem(finding))
            .ToLookup(finding => finding.Rule);
        return new OverviewResponse(
            metadata.ClusterId,
            controller,
            cluster.IsReadOnly,
            request.HttpContext.User.Identity?.Name,
            brokers,
            quorum,
            quorumProblem,
            userTopics.Count,
            userPartitions,
            InternalPartitions: partitions.Count - userPartitions,
            offline,
            underReplicated,
            underMinIsr,
            Traffic: throughput.Total,
            Growth: throughput.LogGrowthBytesPerSecond,
            TrafficProblem: throughput.MissingReason,
            Problems: [.. problems.Select(problem => problem.ToProblem())]
        )
        {
            Findings = problems,
            IsComplete = diagnosis is { IsComplete: true },
            Silenced = Silencer.CountSilenced(findings),
            DamageHistory = [.. informationalFindingsByRule[BrokerRules.DamageHistoryRule].Select(FindingRow.Headline)],
            NotChecked =
            [
                .. informationalFindingsByRule[AllRules.SkippedChecksRule].SelectMany(finding => finding.Details),
            ],
        };
    }

    /// <summary>Returns null if the diagnosis has not read the `min.insync.replicas` of an affected topic.</summary>
    private static int? CountUnderMinIsr(
        List<(string Topic, PartitionMetadata Partition)> unhealthy,
        DiagnosisResult? diagnosis
    )
    {
        var count = 0;
        foreach (var (topic, partition) in unhealthy.Where(entry => entry.Partition.HasLeader))
        {
            if (diagnosis?.Snapshot.MinIsrOf(topic, partition) is not { } minIsr)
                return null;
            if (partition.InSyncReplicas.Count < minIsr)
                count++;
        }

        return count;
    }

    private static List<(string Topic, PartitionMetadata Partition)> ListPartitions(
        ClusterMetadata metadata,
        IReadOnlyList<int> downNodeIds
    )
    {
        List<(string Topic, PartitionMetadata Partition)> partitions = [];
        foreach (var topic in metadata.Topics.Values)
        {
            foreach (var partition in topic.Partitions)
                partitions.Add((topic.Name, ExcludeDownNodes(downNodeIds, partition)));
        }

        return partitions;
    }

    private async Task<int> FindController(VoterRow[]? quorum, ClusterMetadata metadata, CancellationToken cancellation)
    {
        if (quorum is null)
            return await cluster.FindActiveController(metadata, cancellation).ConfigureAwait(false);

        return Array.Find(quorum, voter => voter.Leads)?.Id ?? NoLeader;
    }

    /// <summary>
    /// Adds each broker's throughput, and shows as fenced the brokers that are down while no controller can fence them.
    /// </summary>
    private static BrokerRow[] WithOutageAndTraffic(
        BrokerRow[] brokers,
        IReadOnlyList<int> downNodeIds,
        TrafficSnapshot throughput
    ) =>
        [
            .. brokers.Select(broker =>
                broker with
                {
                    IsFenced = broker.IsFenced || downNodeIds.Contains(broker.Id),
                    Traffic = throughput.Brokers.GetValueOrDefault(broker.Id),
                }
            ),
        ];

    private static bool IsOfflineOrUnderReplicated(PartitionMetadata partition) =>
        !partition.HasLeader || partition.InSyncReplicas.Count < partition.Replicas.Count;

    /// <summary>
    /// Removes nodes that are down from a partition's leader and ISR. During a quorum outage, no controller updates the
    /// metadata, which therefore still lists them.
    /// </summary>
    private static PartitionMetadata ExcludeDownNodes(IReadOnlyList<int> downNodeIds, PartitionMetadata partition) =>
        downNodeIds.Count == 0
            ? partition
            : partition with
            {
                Leader = downNodeIds.Contains(partition.Leader) ? NoLeader : partition.Leader,
                InSyncReplicas = [.. partition.InSyncReplicas.Except(downNodeIds)],
            };

    private static BrokerRow[] BuildBrokerRows(
        ClusterMetadata metadata,
        IReadOnlyDictionary<int, BrokerRow> registeredBrokers,
        Dictionary<int, (int Leads, int Replicas, int OutOfSync)> countsByBroker
    )
    {
        // The rows come from three sources: DescribeCluster, Metadata, and the partitions' replica lists.
        var rows = new SortedDictionary<int, BrokerRow>();
        foreach (var (id, row) in registeredBrokers)
            rows[id] = row;
        // Metadata lists only unfenced brokers.
        foreach (var node in metadata.Brokers.Values)
            rows[node.Id] = RowWithoutCounts(node.Id, node.Host, node.Port, node.Rack, isFenced: false);

        foreach (var (id, (leads, replicas, outOfSync)) in countsByBroker)
        {
            // An unregistered broker appears only in the replica lists.
            var row = rows.GetValueOrDefault(id) ?? RowWithoutCounts(id, host: "", port: 0, rack: null, isFenced: true);
            rows[id] = row with { Leads = leads, Replicas = replicas, OutOfSync = outOfSync };
        }

        return [.. rows.Values];
    }

    private static BrokerRow RowWithoutCounts(int id, string host, int port, string? rack, bool isFenced) =>
        new(id, host, port, rack, isFenced, Leads: 0, Replicas: 0, OutOfSync: 0);

    private static Dictionary<int, (int Leads, int Replicas, int OutOfSync)> CountReplicasByBroker(
        List<(string Topic, PartitionMetadata Partition)> partitions,
        AddingReplicas adding
    )
    {
        var counts = new Dictionary<int, (int Leads, int Replicas, int OutOfSync)>();
        foreach (var (topic, partition) in partitions)
        {
            var brokersOutOfSync = adding.BrokersOutOfSync(topic, partition);
            foreach (var id in partition.Replicas)
            {
                var (leads, replicas, outOfSync) = counts.GetValueOrDefault(id);
                if (partition.Leader == id)
                    leads++;
                if (brokersOutOfSync.Contains(id))
                    outOfSync++;
                counts[id] = (leads, replicas + 1, outOfSync);
            }
        }

        return counts;
    }

    /// <summary>Returns the brokers including fenced ones, if the cluster supports that (KIP-1073).</summary>
    private async Task<IReadOnlyDictionary<int, BrokerRow>> DescribeRegisteredBrokers(CancellationToken cancellation)
    {
        try
        {
            var described = await cluster.Admin.Nodes.Describe(includeFenced: true, cancellation).ConfigureAwait(false);
            return described.Nodes.ToDictionary(
                node => node.Id,
                node => RowWithoutCounts(node.Id, node.Host, node.Port, node.Rack, node.IsFenced)
            );
        }
        catch (BrokerException)
        {
            return new Dictionary<int, BrokerRow>();
        }
    }

    private static string? DirectoryOf(QuorumReplica replica) =>
        replica.DirectoryId == Uuid.Zero ? null : replica.DirectoryId.ToString();

    private async Task<(VoterRow[]? Rows, string? Problem)> DescribeQuorum(CancellationToken cancellation)
    {
        try
        {
            var quorum = await cluster.Admin.Quorum.Describe(cancellation).ConfigureAwait(false);
            var highestEndOffset = quorum.Voters.Concat(quorum.Observers).Max(replica => replica.EndOffset.Value);
            VoterRow[] rows =
            [
                .. quorum.Voters.Select(voter => new VoterRow(
                    voter.Id,
                    DirectoryOf(voter),
                    Leads: voter.Id == quorum.LeaderId,
                    Votes: true,
                    Lag: highestEndOffset - voter.EndOffset.Value
                )),
                .. quorum.Observers.Select(observer => new VoterRow(
                    observer.Id,
                    DirectoryOf(observer),
                    Leads: false,
                    Votes: false,
                    Lag: highestEndOffset - observer.EndOffset.Value
                )),
            ];
            return (rows, null);
        }
        catch (BrokerException refused)
        {
            return (null, $"Cannot describe the quorum: {refused.Message}");
        }
    }
}
