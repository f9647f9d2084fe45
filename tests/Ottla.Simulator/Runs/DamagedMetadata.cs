using Ottla.Runtime.Files;
using Ottla.Simulator.Checkers;
using Ottla.Simulator.Nodes;

namespace Ottla.Simulator.Runs;

/// <summary>Changes, shortens or deletes the segments and snapshots of the metadata log.</summary>
/// <remarks>
/// The run's usual checks then show that nothing committed was lost, and that all nodes have the same metadata again.
/// </remarks>
internal sealed class DamagedMetadata(Cluster cluster)
{
    private const string Folder = $"/data/{DamageChecker.MetadataLog}";

    private Random Random => cluster.Random;

    public Task Run(ClusterNode node) => Random.Next(2) == 0 ? WhileStopped(node) : WhileLeading();

    /// <summary>
    /// The node loses metadata that it has helped to commit, and then meets only a voter that never had them.
    /// </summary>
    private async Task WhileStopped(ClusterNode node)
    {
        var others = cluster.Others(node).ToList();
        others[0].Kill(isPowerLoss: false);
        await cluster.Delay(2 * ClusterNode.SessionMs).ConfigureAwait(false);
        foreach (var running in cluster.Nodes)
            running.Kill(isPowerLoss: false);

        var files = FilesOf(node);
        var oneOf = Random.Next(1, files.Count + 1);
        foreach (var path in files.Where(_ => Random.Next(oneOf) == 0))
            Damage(node, path);

        foreach (var early in others.SkipLast(1).Prepend(node))
            early.Start();

        await cluster.Delay(Random.Next(3 * ClusterNode.SessionMs)).ConfigureAwait(false);
        others[^1].Start();
    }

    /// <summary>
    /// Another node needs all metadata from an active controller whose snapshots and closed segments are damaged.
    /// </summary>
    private async Task WhileLeading()
    {
        if (cluster.Nodes.FirstOrDefault(node => node.Id == cluster.QuorumLeader) is not { } leader)
            return;
        var follower = cluster.Others(leader).First();
        await follower.Stop().ConfigureAwait(false);
        follower.Damage.DamagedPartitions.Add(DamageChecker.MetadataLog);
        foreach (var path in FilesOf(follower))
            follower.Disk.DeleteFile(path);

        var files = FilesOf(leader);
        var active = files.Last(IsSegment);
        foreach (var path in files.Where(path => path != active))
            FlipBit(leader, path);

        follower.Start();
        while (follower.Server is null || follower.Server.Controller.DamageReporter.AwaitsRefetch)
            await cluster.Delay(ClusterNode.SessionMs).ConfigureAwait(false);

        // Damage that no fetch has met is found at the next start.
        await leader.Stop().ConfigureAwait(false);
        leader.Start();
    }

    private static bool IsSegment(string path) => path.EndsWith(".log", StringComparison.Ordinal);

    private static List<string> FilesOf(ClusterNode node) =>
        [
            .. node.FilesOf(Folder)
                .Where(path => IsSegment(path) || path.EndsWith(".checkpoint", StringComparison.Ordinal))
                .Order(StringComparer.Ordinal),
        ];

    private void Damage(ClusterNode node, string path)
    {
        node.Damage.DamagedPartitions.Add(DamageChecker.MetadataLog);
        switch (Random.Next(3))
        {
            case 0:
                FlipBit(node, path);
                break;
            case 1:
                cluster.AddToTrace("has lost", node.Host, path);
                node.Disk.DeleteFile(path);
                break;
            default:
                cluster.AddToTrace("has a shortened", node.Host, path);
                using (var file = node.Disk.Open(path, OpenFor.Writing))
                    file.SetLength(Random.NextInt64(file.Length));
                break;
        }
    }

    private void FlipBit(ClusterNode node, string path)
    {
        node.Damage.DamagedPartitions.Add(DamageChecker.MetadataLog);
        var bytes = node.Disk.ReadAll(path, int.MaxValue);
        if (bytes.Length == 0)
            return;
        var position = Random.Next(bytes.Length);
        cluster.AddToTrace("has a changed bit in", node.Host, path, position);
        using var file = node.Disk.Open(path, OpenFor.Writing);
        file.Write(position, [(byte)(bytes[position] ^ (1 << Random.Next(8)))]);
        file.Flush();
    }
}
