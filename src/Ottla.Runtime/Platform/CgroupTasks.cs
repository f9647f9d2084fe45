using System.Globalization;

namespace Ottla.Runtime.Platform;

/// <summary>Reads the limit of a cgroup's <c>pids</c> controller, in which each thread counts as a task.</summary>
internal static class CgroupTasks
{
    /// <summary>Returns how many more tasks fit, or <see cref="int.MaxValue"/> if no limit can be read.</summary>
    /// <param name="membershipFile">Has one line for each hierarchy: its ID, its controllers and a path.</param>
    /// <param name="mountPoint">The hierarchy of version 2, or the folder with those of version 1.</param>
    public static int Available(string membershipFile, string mountPoint)
    {
        try
        {
            return File.ReadLines(membershipFile)
                .SelectMany(line => DirectoriesOf(line, mountPoint))
                .Select(AvailableIn)
                .DefaultIfEmpty(int.MaxValue)
                .Min();
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            return int.MaxValue;
        }
    }

    /// <summary>
    /// The limits of the parents apply too. That also covers a container which has its own cgroup mounted as the root.
    /// </summary>
    private static IEnumerable<string> DirectoriesOf(string membership, string mountPoint)
    {
        if (membership.Split(':', 3) is not [_, var controller, var path])
            yield break;
        var isVersion2 = controller.Length == 0;
        if (!isVersion2 && controller != "pids")
            yield break;

        var directory = Path.Combine(mountPoint, controller);
        yield return directory;
        foreach (var name in path.Split('/', StringSplitOptions.RemoveEmptyEntries))
            yield return directory = Path.Combine(directory, name);
    }

    private static int AvailableIn(string directory) =>
        ReadNumber(directory, "pids.max") is { } limit
            ? limit - (ReadNumber(directory, "pids.current") ?? 0)
            : int.MaxValue;

    /// <summary>Returns null if the file is missing, or says "max".</summary>
    private static int? ReadNumber(string directory, string name)
    {
        var path = Path.Combine(directory, name);
        return File.Exists(path) && int.TryParse(File.ReadAllText(path), CultureInfo.InvariantCulture, out var number)
            ? number
            : null;
    }
}
