using Ottla.Client.Admin;
using Ottla.Metadata.Image;
using Ottla.Protocol.Primitives;
using Ottla.Simulator.Nodes;
using Ottla.Simulator.World;
using Ottla.Tiering;
using Ottla.Tiering.Segments;

namespace Ottla.Simulator.Runs;

/// <summary>
/// The early life of a cluster: it tiers with one replica of the segment metadata, gains a node, and has a disk
/// replaced.
/// </summary>
/// <remarks>
/// If the metadata had no more replicas by then, they are lost. No record may be, and `ottla remote-metadata` must
/// recover.
/// </remarks>
/// <param name="cluster">All but its last node are running.</param>
/// <param name="archive">Writes and checks the records.</param>
/// <param name="waitUntil">Waits for a condition, and reports a finding with the text if it does not come true.</param>
internal sealed class ArchiveGrowth(
    Simulation simulation,
    Cluster cluster,
    ArchiveWorkload archive,
    Func<Func<bool>, string, Task<bool>> waitUntil
)
{
    private const string Metadata = TieringHost.MetadataTopicName;
    private const int Records = 60;
    private const int InTimeOneOf = 3;
    private const int DownMsMax = 8_000;

    /// <summary>Several intervals of the remote log manager.</summary>
    private const int NoticeMs = 5_000;

    public static (string Name, string Value)[] BrokerConfigs =>
        [
            ("rlmm.config.remote.log.metadata.topic.replication.factor", "1"),
            ("rlmm.config.remote.log.metadata.topic.min.isr", "2"),
        ];

    private MetadataImage Image => cluster.Nodes.First(node => node.Server is not null).Server!.Controller.Image;

    /// <returns>False after a finding.</returns>
    public async Task<bool> Run()
    {
        await archive.WritePlain(Records).ConfigureAwait(false);
        if (!await waitUntil(IsAllRemote, "the first records are not tiered").ConfigureAwait(false))
            return false;
        cluster.Nodes[^1].Start();
        if (!await waitUntil(AllRun, "the new node does not start").ConfigureAwait(false))
            return false;
        if (!await AssignToAllNodes(ArchiveWorkload.Topic).ConfigureAwait(false))
            return false;
        if (simulation.Random.Next(InTimeOneOf) == 0 && !await AssignToAllNodes(Metadata).ConfigureAwait(false))
            return false;
        await ReplaceDiskOfMetadata().ConfigureAwait(false);
        if (!await waitUntil(AllRun, "a node does not start after a disk was replaced").ConfigureAwait(false))
            return false;
        await archive.WritePlain(simulation.Random.Next(Records)).ConfigureAwait(false);
        await simulation.Delay(NoticeMs).ConfigureAwait(false);
        if ((await Rebuild().ConfigureAwait(false) ?? await archive.Verify().ConfigureAwait(false)) is { } violation)
            simulation.ReportViolation(violation);
        return await AssignToAllNodes(Metadata).ConfigureAwait(false)
            && await AssignToAllNodes(ArchiveWorkload.Topic).ConfigureAwait(false);
    }

    private bool AllRun() => cluster.Nodes.All(node => node.Server?.Controller.Quorum is { IsVoter: true });

    private bool IsAllRemote() =>
        cluster.Nodes.Any(node => node.Server?.Partitions.Find(ArchiveWorkload.Partition)?.Log is { SizeInBytes: 0 });

    private async Task ReplaceDiskOfMetadata()
    {
        var metadata = Image.Topics.Find(Metadata)!;
        var index = SegmentRecords.MetadataPartition(
            new(Image.Topics.Find(ArchiveWorkload.Topic)!.Id, 0),
            metadata.PartitionCount
        );
        var node = cluster.Nodes[metadata.Partition(index)!.Leader - 1];
        using var faultScope = cluster.MarkAllFaulty();
        node.Kill(isPowerLoss: true);
        await simulation.Delay(ClusterNode.SessionMs + simulation.Random.Next(DownMsMax)).ConfigureAwait(false);

        // A killed broker has no snapshot yet, and so forgets its segments too.
        foreach (var other in cluster.Others(node).Where(_ => simulation.Random.Next(2) == 0))
        {
            other.Kill(isPowerLoss: false);
            other.Start();
            await waitUntil(() => other.Server is not null, "a killed node does not start").ConfigureAwait(false);
            await simulation.Delay(NoticeMs).ConfigureAwait(false);
        }

        cluster.ReplaceDisk(node, backup: null);
        cluster.ForgetCommitted(metadata.Id);
        node.Start();
    }

    private async Task<bool> AssignToAllNodes(string topic)
    {
        var (options, platform) = cluster.Client("archive-admin");
        using var admin = new AdminClient(options, platform);
        var indexes = Enumerable.Range(0, Image.Topics.Find(topic)!.PartitionCount);
        IReadOnlyList<int>? all = [.. cluster.Nodes.Select(node => node.Id)];
        var moves = indexes.ToDictionary(index => new TopicPartition(topic, index), IReadOnlyList<int>? (_) => all);
        await admin.Replicas.Reassign(moves, mayChangeFactor: true).ConfigureAwait(false);
        return await waitUntil(IsSpread, $"not all nodes join the ISR of {topic}").ConfigureAwait(false);

        bool IsSpread() => indexes.All(index => Image.Topics.Find(topic)!.Partition(index)!.Isr.Length == all.Count);
    }

    /// <returns>The tool's output if it fails.</returns>
    private async Task<string?> Rebuild()
    {
        string[] args = ["--override", "rsm.config.storage.s3.bucket.name=b", "--rebuild"];
        var failure = await SimulatedTool.Run(cluster, "remote-metadata", args).ConfigureAwait(false);
        return failure is null ? null : $"the metadata cannot be rebuilt: {failure}";
    }
}
