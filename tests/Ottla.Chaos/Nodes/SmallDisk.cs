using Ottla.Runtime.Platform;

namespace Ottla.Chaos.Nodes;

/// <summary>A file system of a node's own (Linux's tmpfs), which is made full by taking away the room that is free. Needs the right to mount.</summary>
/// <param name="directory">Where it is mounted.</param>
/// <param name="outputFile">Gets what `mount` has to say.</param>
internal sealed class SmallDisk(string directory, string outputFile)
{
    /// <summary>A round writes a few MiB.</summary>
    private const long RoomBytes = 1L << 30;

    private bool _isMounted;

    /// <summary>Mounts an empty one, in the place of the one before.</summary>
    /// <exception cref="IOException">The system does not allow it.</exception>
    public async Task Insert()
    {
        await Remove().ConfigureAwait(false);
        Directory.CreateDirectory(directory);
        _isMounted = await Run("mount", "-t", "tmpfs", "-o", $"size={RoomBytes}", "ottla-chaos", directory).ConfigureAwait(false);
        if (!_isMounted) throw new IOException($"no small disk can be mounted on {directory}; {outputFile} says why");
    }

    /// <returns>False where the node took more room in that very moment.</returns>
    public Task<bool> Fill()
    {
        var volume = new DriveInfo(directory);
        return Resize(volume.TotalSize - volume.TotalFreeSpace);
    }

    public Task MakeRoom() => Resize(RoomBytes);

    /// <summary>Unmounts it, and leaves its files in the folder for whoever looks into a finding.</summary>
    public async Task Eject()
    {
        if (!_isMounted) return;
        var copy = $"{directory}.copy";
        await Run("cp", "-a", directory, copy).ConfigureAwait(false);
        await Remove().ConfigureAwait(false);
        Directory.Move(copy, directory);
    }

    private async Task Remove()
    {
        if (!_isMounted) return;
        await Run("umount", directory).ConfigureAwait(false);
        Directory.Delete(directory);
        _isMounted = false;
    }

    private Task<bool> Resize(long bytes) => Run("mount", "-o", $"remount,size={bytes}", directory);

    private async Task<bool> Run(params string[] command)
    {
        using var process = new OsProcesses(command).StartSelf([], outputFile);
        return await process.Ended.ConfigureAwait(false) == 0;
    }
}
