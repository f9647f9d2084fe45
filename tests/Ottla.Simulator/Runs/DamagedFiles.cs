using Ottla.Broker.Replication;
using Ottla.Histories.Checkers;
using Ottla.Log.Scrubbing;
using Ottla.Log.State;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;
using Ottla.Simulator.Nodes;

namespace Ottla.Simulator.Runs;

/// <summary>
/// Changes, shortens or deletes one replica's files under load, and waits for it to heal before the next.
/// </summary>
/// <remarks>
/// The run's usual checks then show that no record was lost, and that no consumer got an aborted one.
/// </remarks>
/// <param name="keptTopic">A topic that deletes no records.</param>
/// <param name="heals">Waits until the problem is null and all replicas are in sync.</param>
internal sealed class DamagedFiles(Cluster cluster, string keptTopic, Func<Func<string?>, Task<bool>> heals)
{
    private const int ScrubIntervalMs = 3_000;
    private const int ZeroedBytesMax = 300;

    public static IEnumerable<(string Name, string Value)> BrokerConfigs =>
        [("ottla.log.scrub.interval.ms", $"{ScrubIntervalMs}"), ("log.roll.ms", "3000")];

    private Random Random => cluster.Random;

    public async Task Run(Func<bool> continues)
    {
        using var faultScope = cluster.MarkAllFaulty();
        Func<Victim, Task>[] accidents =
        [
            WhileRunning,
            WhileRunning,
            WhileStopped,
            WhileStopped,
            LoseEndOfLastLeader,
            LoseMetadata,
        ];
        await cluster.Delay(2 * ScrubIntervalMs).ConfigureAwait(false);
        while (continues() && await heals(() => null).ConfigureAwait(false))
        {
            var victim = Choose();
            victim.Node.Damage.DamagedPartitions.Add($"{victim.Partition}");
            await accidents[Random.Next(accidents.Length)](victim).ConfigureAwait(false);
            await cluster.Delay(Random.Next(ScrubIntervalMs)).ConfigureAwait(false);
            if (Random.Next(3) == 0 && victim.Node.Server is not null)
            {
                victim.Node.Kill(isPowerLoss: false);
                victim.Node.Start();
            }

            await cluster.Delay(2 * ScrubIntervalMs).ConfigureAwait(false);
            if (!await heals(() => ProblemOf(victim)).ConfigureAwait(false))
                return;
        }
    }

    /// <summary>Names a replica whose known damage is not repaired, or returns null.</summary>
    public string? FindDamagedReplica()
    {
        var damaged =
            from node in cluster.Nodes
            from replica in node.Server?.Partitions.All ?? []
            where replica.Log?.Integrity.IsDamaged == true
            select $"{replica.Name} on {node.Host} is not repaired";
        return damaged.Order(StringComparer.Ordinal).FirstOrDefault();
    }

    private Victim Choose()
    {
        var node = cluster.Pick(Random);
        var replicas = node.Server!.Partitions.All.Where(replica =>
                replica.Registration?.Replicas.Length > 1 && replica.Log?.SizeInBytes > 0
            )
            .OrderBy(replica => $"{replica.Name}", StringComparer.Ordinal)
            .ToList();
        var chosen = replicas[Random.Next(replicas.Count)];
        return new(node, chosen.Name);
    }

    /// <summary>
    /// Damage can be served until a pass finds it, so a leader's segment is checked as if the pass came now.
    /// </summary>
    private Task WhileRunning(Victim victim)
    {
        if (victim.Replica is not { Log: { } log } replica)
            return Task.CompletedTask;
        var committed = log
            .State.Segments.Where(s => s.Bytes > 0 && s.End.NextOffset <= replica.HighWatermark.Value.Value)
            .ToList();
        if (committed.Count == 0)
            return Task.CompletedTask;
        var segment = committed[Random.Next(committed.Count)];
        Damage(victim, segment.Path, changesBytes: Random.Next(3) > 0);
        if (!replica.IsLeader)
            return Task.CompletedTask;
        using var check = new SegmentVerifier(replica.Hosted!, log.State, segment, fromDisk: true);
        check.Step(long.MaxValue);
        return Task.CompletedTask;
    }

    private async Task WhileStopped(Victim victim)
    {
        if (Random.Next(2) == 0)
            await victim.Node.Stop().ConfigureAwait(false);
        else
            victim.Node.Kill(isPowerLoss: false);
        if (victim.Segments.Count > 1 && Random.Next(4) == 0)
            LoseStart(victim);
        else if (victim.Segments is { Count: > 0 } segments)
            Damage(
                victim,
                segments[Random.Next(2) == 0 ? 0 : Random.Next(segments.Count)],
                changesBytes: Random.Next(4) == 0
            );
        victim.Node.Start();
    }

    /// <summary>
    /// A cleanup by age deletes the first segment together with the files that say that it should exist.
    /// </summary>
    private void LoseStart(Victim victim)
    {
        Delete(victim, victim.Segments[0]);
        foreach (var path in victim.Files)
        {
            var name = Path.GetFileName(path);
            if (name == SegmentListFile.Name || SegmentListStore.ParseStartFileName(name) is not null)
                Delete(victim, path);
        }
    }

    /// <summary>The victim stops last and starts first, so the controller wants it to lead.</summary>
    private async Task LoseEndOfLastLeader(Victim victim)
    {
        var others = cluster.Others(victim.Node).ToList();
        foreach (var node in others.Append(victim.Node))
            await node.Stop().ConfigureAwait(false);
        foreach (var path in victim.Segments.TakeLast(2))
            Delete(victim, path);
        await StartOneLate([victim.Node, .. others]).ConfigureAwait(false);
    }

    private Task LoseMetadata(Victim victim) => new DamagedMetadata(cluster).Run(victim.Node);

    private async Task StartOneLate(ClusterNode[] nodes)
    {
        foreach (var node in nodes.SkipLast(1))
            node.Start();
        await cluster.Delay(Random.Next(3 * ClusterNode.SessionMs)).ConfigureAwait(false);
        nodes[^1].Start();
    }

    private void Damage(Victim victim, string segment, bool changesBytes)
    {
        var disk = victim.Node.Disk;
        var aborts = Path.ChangeExtension(segment, ".txnindex");
        var path = disk.FileExists(aborts) && Random.Next(4) == 0 ? aborts : segment;
        if (!changesBytes && Random.Next(3) > 0)
        {
            Delete(victim, path);
            return;
        }

        using var file = disk.Open(path, OpenFor.Writing);
        if (file.Length == 0)
            return;
        var position = Random.NextInt64(file.Length);
        cluster.AddToTrace(changesBytes ? "has changed bytes in" : "has a shortened", victim.Node.Host, path, position);
        if (!changesBytes)
            file.SetLength(position);
        else if (Random.Next(3) == 0)
            file.Write(position, new byte[Math.Min(ZeroedBytesMax, file.Length - position)]);
        else
            file.Write(position, [(byte)Random.Next(256)]);
        file.Flush();
    }

    private void Delete(Victim victim, string path)
    {
        cluster.AddToTrace("has lost", victim.Node.Host, path);
        var prefix =
            path.EndsWith(".log", StringComparison.Ordinal) && Random.Next(2) == 0
                ? Path.ChangeExtension(path, null)
                : path;
        foreach (var file in victim.Files.Where(file => file.StartsWith(prefix, StringComparison.Ordinal)))
            victim.Node.Disk.DeleteFile(file);
    }

    private string? ProblemOf(Victim victim)
    {
        var where = $"{victim.Node.Host}:{victim.Folder}";
        if (victim.Replica is not { Log: { Integrity.IsDamaged: false } log, Hosted.LostEnd: null })
            return $"{where} is not repaired";
        if (victim.Partition.Topic == keptTopic && log.LogStartOffset > Offset.Zero)
            return $"{where} starts at {log.LogStartOffset}";
        StoredLog.Read(victim.Node.Disk, victim.Node.Host, victim.Folder, hasText: false, out var unreadable);
        return unreadable;
    }

    private sealed record Victim(ClusterNode Node, TopicPartition Partition)
    {
        public Partition? Replica => Node.Server?.Partitions.Find(Partition);

        public string Folder => $"{Node.DirectoryOf(Partition)}/{Partition}";

        public List<string> Files => [.. Node.FilesOf(Folder).Order(StringComparer.Ordinal)];

        public List<string> Segments => Files.FindAll(file => file.EndsWith(".log", StringComparison.Ordinal));
    }
}
