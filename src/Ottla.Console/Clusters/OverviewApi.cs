using Microsoft.AspNetCore.Http;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Clusters;
using Ottla.Protocol.Primitives;

namespace Ottla.Console.Clusters;

/// <param name="Leads">Partitions that it leads.</param>
/// <param name="OutOfSync">Of its replicas, those outside of the ISR.</param>
/// <param name="Traffic">Null where it is not known.</param>
internal sealed record BrokerRow(int Id, string Host, int Port, string? Rack, bool IsFenced, int Leads, int Replicas, int OutOfSync, TrafficRow? Traffic = null);

/// <param name="Directory">Of its metadata; null where the voters are given by `controller.quorum.voters` and can't be changed.</param>
/// <param name="Lag">Records of the metadata log that it lacks.</param>
internal sealed record VoterRow(int Id, string? Directory, bool Leads, bool Votes, long Lag);

/// <summary>Something is wrong: what, and what to do.</summary>
internal sealed record Problem(string Text, string Advice, string? Topic = null);

/// <param name="User">Who asks; null where nobody has to log in.</param>
/// <param name="Traffic">Of all brokers; null where it is not known. Then <paramref name="Growth"/> is an estimate of the bytes a second that come in, and
/// <paramref name="TrafficProblem"/> says why.</param>
/// <param name="Partitions">Of <paramref name="Topics"/>: internal ones are not counted.</param>
/// <param name="UnderMinIsr">Partitions that take no writes with acks=all; null where nobody tells how many replicas they need.</param>
/// <param name="Quorum">Null where the cluster does not tell; then <paramref name="QuorumProblem"/> says why.</param>
internal sealed record OverviewAnswer(
    string? ClusterId, int Controller, bool ReadOnly, string? User, BrokerRow[] Brokers, VoterRow[]? Quorum, string? QuorumProblem, int Topics, int Partitions, int Offline,
    int UnderReplicated, int? UnderMinIsr, TrafficRow? Traffic, long? Growth, string? TrafficProblem, Problem[] Problems);

/// <summary>The cluster at a glance: Metadata, DescribeCluster (which knows fenced brokers) and DescribeQuorum.</summary>
internal sealed class OverviewApi(ConsoleCluster cluster, Traffic traffic)
{
    /// <summary>Enough to see what is wrong; the list of topics has them all.</summary>
    private const int ProblemsMax = 8;

    /// <summary>Topics whose configs are asked for at once.</summary>
    private const int AskedMax = 1_000;

    public async Task<OverviewAnswer> Describe(HttpRequest request, CancellationToken cancellation)
    {
        var asking = Quorum(cancellation);
        var nodes = Nodes(cancellation);
        var metadata = await cluster.Metadata(cancellation).ConfigureAwait(false);
        var topics = metadata.Topics.Values.Where(topic => !topic.IsInternal).ToList();
        var ailing = metadata.Topics.Values.SelectMany(topic => topic.Partitions, (topic, partition) => (Topic: topic.Name, Partition: partition))
            .Where(entry => !entry.Partition.HasLeader || entry.Partition.InSyncReplicas.Count < entry.Partition.Replicas.Count).ToList();
        var flows = traffic.Now(metadata);
        var brokers = Brokers(metadata, await nodes.ConfigureAwait(false));
        var offline = ailing.FindAll(entry => !entry.Partition.HasLeader);
        var behind = ailing.FindAll(entry => entry.Partition.HasLeader);
        var needed = await NeededReplicas(behind.Select(entry => entry.Topic), cancellation).ConfigureAwait(false);
        var lacking = needed is null ? null : behind.FindAll(entry => entry.Partition.InSyncReplicas.Count < needed.GetValueOrDefault(entry.Topic));
        var (quorum, why) = await asking.ConfigureAwait(false);
        var controller = quorum is null ? await cluster.Controller(metadata, cancellation).ConfigureAwait(false) : Array.Find(quorum, voter => voter.Leads)?.Id ?? -1;
        return new OverviewAnswer(
            metadata.ClusterId, controller, cluster.IsReadOnly, request.HttpContext.User.Identity?.Name,
            [.. brokers.Select(broker => broker with { Traffic = flows.Brokers.GetValueOrDefault(broker.Id) })], quorum, why,
            topics.Count, topics.Sum(topic => topic.Partitions.Count), offline.Count, behind.Count, lacking?.Count, flows.All, flows.Growth, flows.Missing,
            [.. Problems(brokers, offline, lacking ?? [], behind).Take(ProblemsMax)]);
    }

    /// <summary>`min.insync.replicas` of topics; null where it is not told soon, or there are too many of them to ask.</summary>
    private async Task<Dictionary<string, int>?> NeededReplicas(IEnumerable<string> topics, CancellationToken cancellation)
    {
        ConfigResource[] asked = [.. topics.Distinct().Select(topic => new ConfigResource(ConfigResourceType.Topic, topic))];
        if (asked.Length == 0) return [];
        if (asked.Length > AskedMax) return null;
        var answer = await cluster.Soon(cluster.Admin.DescribeConfigs(asked, ["min.insync.replicas"], cancellation)).ConfigureAwait(false);
        return answer?.Where(topic => topic.Entries.Count > 0)
            .ToDictionary(topic => topic.Resource.Name, topic => int.TryParse(topic.Entries[0].Value, out var needed) ? needed : 0);
    }

    private static BrokerRow[] Brokers(ClusterMetadata metadata, IReadOnlyDictionary<int, BrokerRow> nodes)
    {
        var rows = new SortedDictionary<int, BrokerRow>();
        foreach (var (id, row) in nodes) rows[id] = row;
        foreach (var node in metadata.Brokers.Values) rows[node.Id] = new BrokerRow(node.Id, node.Host, node.Port, node.Rack, false, 0, 0, 0);
        var counts = new Dictionary<int, (int Leads, int Replicas, int OutOfSync)>();
        foreach (var partition in metadata.Topics.Values.SelectMany(topic => topic.Partitions))
        {
            foreach (var id in partition.Replicas)
            {
                var (leads, replicas, outOfSync) = counts.GetValueOrDefault(id);
                counts[id] = (leads + (partition.Leader == id ? 1 : 0), replicas + 1, outOfSync + (partition.InSyncReplicas.Contains(id) ? 0 : 1));
            }
        }

        foreach (var (id, (leads, replicas, outOfSync)) in counts)
        {
            // one that has not registered since the controller last forgot it is known by its replicas alone
            var row = rows.TryGetValue(id, out var known) ? known : new BrokerRow(id, "", 0, null, true, 0, 0, 0);
            rows[id] = row with { Leads = leads, Replicas = replicas, OutOfSync = outOfSync };
        }

        return [.. rows.Values];
    }

    private static IEnumerable<Problem> Problems(
        BrokerRow[] brokers, List<(string Topic, PartitionMetadata Partition)> offline, List<(string Topic, PartitionMetadata Partition)> lacking,
        List<(string Topic, PartitionMetadata Partition)> behind)
    {
        foreach (var broker in brokers.Where(broker => broker.IsFenced))
        {
            yield return new Problem(
                $"Broker {broker.Id} is gone.", "Others serve its partitions as far as they have replicas. Start it again, or move its replicas and unregister it.");
        }

        foreach (var group in offline.GroupBy(entry => entry.Topic))
        {
            var first = group.First().Partition;
            yield return new Problem(
                $"{group.Key}: {Count(group.Count())} without a leader: nobody can read or write there.",
                $"Start one of the brokers {string.Join(", ", first.InSyncReplicas.Count > 0 ? first.InSyncReplicas : first.Replicas)}.", group.Key);
        }

        foreach (var group in lacking.GroupBy(entry => entry.Topic))
        {
            yield return new Problem(
                $"{group.Key}: {Count(group.Count())} with fewer replicas in sync than min.insync.replicas: producers with acks=all are refused there.",
                "Bring the missing brokers back.", group.Key);
        }

        foreach (var group in behind.Except(lacking).GroupBy(entry => entry.Topic))
        {
            var missing = group.SelectMany(entry => entry.Partition.Replicas.Except(entry.Partition.InSyncReplicas)).Distinct().Order();
            yield return new Problem(
                $"{group.Key}: {Count(group.Count())} with a replica that is not in sync.", $"Look at broker {string.Join(", ", missing)}: it is down, or slow.", group.Key);
        }
    }

    private static string Count(int partitions) => partitions == 1 ? "1 partition" : $"{partitions} partitions";

    /// <summary>Also the fenced ones, where the cluster knows how to tell (KIP-1073).</summary>
    private async Task<IReadOnlyDictionary<int, BrokerRow>> Nodes(CancellationToken cancellation)
    {
        try
        {
            var described = await cluster.Admin.Nodes.Describe(includeFenced: true, cancellation).ConfigureAwait(false);
            return described.Nodes.ToDictionary(node => node.Id, node => new BrokerRow(node.Id, node.Host, node.Port, node.Rack, node.IsFenced, 0, 0, 0));
        }
        catch (BrokerException)
        {
            return new Dictionary<int, BrokerRow>();
        }
    }

    private static string? DirectoryOf(QuorumReplica replica) => replica.DirectoryId == Uuid.Zero ? null : replica.DirectoryId.ToString();

    private async Task<(VoterRow[]? Rows, string? Problem)> Quorum(CancellationToken cancellation)
    {
        try
        {
            var quorum = await cluster.Admin.Quorum.Describe(cancellation).ConfigureAwait(false);
            var end = quorum.Voters.Concat(quorum.Observers).Max(replica => replica.EndOffset.Value);
            return ([
                .. quorum.Voters.Select(voter => new VoterRow(voter.Id, DirectoryOf(voter), voter.Id == quorum.LeaderId, true, end - voter.EndOffset.Value)),
                .. quorum.Observers.Select(observer => new VoterRow(observer.Id, DirectoryOf(observer), false, false, end - observer.EndOffset.Value)),
            ], null);
        }
        catch (BrokerException refused)
        {
            return (null, $"The cluster does not tell of its quorum: {refused.Message}");
        }
    }
}
