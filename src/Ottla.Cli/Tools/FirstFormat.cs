using Ottla.Cli.Options;
using Ottla.Configuration.Containers;
using Ottla.Configuration.Settings;
using Ottla.Log.Directories;
using Ottla.Metadata.Formatting;
using Ottla.Runtime.Files;

namespace Ottla.Cli.Tools;

/// <summary>Formats the directories of a container's node at its first start, as `storage format` does with the same words.</summary>
public static class FirstFormat
{
    /// <param name="node">The node whose directories are looked at.</param>
    /// <param name="container">The cluster's id and the options of `storage format`.</param>
    /// <param name="context">Disk, time and chance; what is wrong with the options is printed to its errors.</param>
    /// <returns>What was formatted, that data of another cluster were found and kept, or why the node can't start.</returns>
    public static FormatOutcome Run(NodeSettings node, ContainerVariables container, CliContext context)
    {
        try
        {
            return Format(node, container, context);
        }
        catch (OptionException refused)
        {
            return new(refused.Message, []);
        }
        catch (IOException fault)
        {
            var cure = fault.InnerException is UnauthorizedAccessException ? Ownership(context) : "No data is lost: fix this and restart the container.";
            return new($"Cannot write to {string.Join(", ", node.LogDirs)}: {fault.Message.TrimEnd('.')}. {cure}", []);
        }
    }

    /// <summary>What was found, where it is not what the variables let one expect.</summary>
    private static IEnumerable<string> Tell(MetaPropertiesEnsemble present, string cluster, ContainerVariables container)
    {
        var directories = string.Join(", ", present.Formatted.Keys);
        if (cluster != container.ClusterId && container.ClusterIdFrom is not null)
            yield return $"{directories} belongs to cluster {cluster}, so {container.ClusterIdFrom}={container.ClusterId} has no effect. The data is kept.";
        if (present.Formatted.Values.Any(static properties => properties.Version == 0))
            yield return $"{directories} was written by a ZooKeeper-based broker. Its topics are unknown here: their logs are renamed to *-stray and kept.";
    }

    /// <summary>What to do where the container's user may not write to its volume.</summary>
    private static string Ownership(CliContext context) =>
        $"This container runs as user {context.UserId}: give that user the mounted folder (chown -R {context.UserId} FOLDER on the host), "
        + "or run the container as the folder's owner (user: in a compose file).";

    private static FormatOutcome Format(NodeSettings node, ContainerVariables container, CliContext context)
    {
        var present = MetaPropertiesEnsemble.Load(context.Files, node.LogDirs, node.MetadataLogDir);
        if (present.ClusterId is { } found)
        {
            // data of another image may belong to another user; the node opens the same file
            foreach (var directory in present.Formatted.Keys) context.Files.Open(Path.Combine(directory, DirectoryLocks.FileName), OpenFor.WritingOrCreating).Dispose();
            return new(null, [.. Tell(present, found, container)]);
        }

        var parser = new CommandParser("STORAGE_FORMAT_ARGS", "Options of `ottla storage format`.", StorageOptions.Format);
        string[] words = ["format", "--cluster-id", container.ClusterId, "--config", "", .. container.FormatOptions, .. VotersOf(node, container)];
        if (parser.Parse(words, context.Out, context.Error) is not { } parsed)
            return new("STORAGE_FORMAT_ARGS contains a help option. It accepts the options listed here.", []);
        var outcome = StorageFormatter.Format(context.Files, context.Time, context.Random, Storage.RequestOf(parsed, node, context));
        // the lines before the last one list records, for whoever calls the tool by hand
        return outcome with { Lines = [.. outcome.Lines.TakeLast(1)] };
    }

    /// <summary>A controller that is to find its quorum at its own address alone begins it.</summary>
    private static string[] VotersOf(NodeSettings node, ContainerVariables container) =>
        node.IsController && node.Voters.Count == 0 && node.BootstrapServers.Count == 1
            && !container.FormatOptions.Any(static word => word is "--standalone" or "-s" or "--initial-controllers" or "-I" or "--no-initial-controllers" or "-N")
            ? ["--standalone"]
            : [];
}
