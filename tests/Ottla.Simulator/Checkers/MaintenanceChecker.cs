using Ottla.Log.Checkpoints;
using Ottla.Log.Directories;
using Ottla.Runtime.Files;
using Ottla.Simulator.Nodes;

namespace Ottla.Simulator.Checkers;

/// <summary>
/// Checks that the periodic work of each log directory keeps running. The check must precede the restart that ends a
/// run, because a restart resets every schedule.
/// </summary>
internal static class MaintenanceChecker
{
    /// <summary>Describes a task that a node still has to do, or returns null. No client may be writing.</summary>
    public static string? FindPendingTask(IEnumerable<ClusterNode> nodes)
    {
        foreach (var node in nodes)
        {
            foreach (var hosted in node.Server?.HostedLogs ?? [])
            {
                if (FindPendingTask(node.Disk, hosted) is { } task)
                    return $"{node.Host} has not {task}";
            }
        }

        return null;
    }

    private static string? FindPendingTask(MemoryFileSystem disk, HostedLog hosted)
    {
        // A tiered log keeps its expired segments until they are copied, which a pause of tiering can prevent.
        if (!hosted.Log.Settings.CopiesToRemote && hosted.Log.DeletableSegments(hosted.HighWatermark) > 0)
            return $"applied retention to {hosted.Partition}";
        if (!IsHighWatermarkCheckpointed(disk, hosted))
            return $"checkpointed the high watermark of {hosted.Partition}";
        return hosted.Directory.Deletions.Count > 0 ? $"removed the deleted files in {hosted.Directory.Path}" : null;
    }

    private static bool IsHighWatermarkCheckpointed(MemoryFileSystem disk, HostedLog hosted)
    {
        var path = $"{hosted.Directory.Path}/{OffsetCheckpoint.HighWatermarkFile}";
        byte[] file = disk.FileExists(path) ? disk.ReadAll(path, OffsetCheckpoint.FileBytesMax) : [];
        _ = OffsetCheckpoint.TryParse(file, out var checkpointed, out _);
        return checkpointed.GetValueOrDefault(hosted.Partition) >= hosted.HighWatermark;
    }
}
