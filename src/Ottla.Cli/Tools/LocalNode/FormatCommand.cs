using Ottla.Configuration.Settings;
using Ottla.Diagnosis.Findings;

namespace Ottla.Cli.Tools.LocalNode;

/// <summary>
/// Builds the `storage format` command that is suggested when a node starts with unformatted directories.
/// </summary>
public static class FormatCommand
{
    private const string IdHint =
        "Use the same cluster id on all nodes of a cluster. If the cluster exists, take cluster.id from the "
        + "meta.properties of another node. For a new one, run ottla storage random-uuid once.";

    /// <param name="file">The properties file, as the user named it.</param>
    /// <param name="node">The settings from that file.</param>
    /// <param name="clusterId">
    /// The cluster ID of the directories that are already formatted, or null if there are none.
    /// </param>
    public static string For(string file, NodeSettings node, string? clusterId) =>
        For(file, node, clusterId, user: null);

    /// <summary>
    /// If a user is given, the command is meant to be run by root and switches to that user, because the service could
    /// not read files that root created.
    /// </summary>
    public static string For(string file, NodeSettings node, string? clusterId, string? user)
    {
        var asUser = string.IsNullOrEmpty(user) ? "" : $"runuser -u {ShellWord.Quote(user)} -- ";
        var isSingleNode = node.IsController && node.IsBroker && node.Voters.Count <= 1;
        var unknownId = isSingleNode ? "$(ottla storage random-uuid)" : "CLUSTER_ID";
        var id = clusterId is null ? unknownId : ShellWord.Quote(clusterId);
        var needsStandalone = node.IsController && node.Voters.Count == 0;
        var standaloneOption = needsStandalone ? " --standalone" : "";
        var ignoreFormattedOption = clusterId is null ? "" : " --ignore-formatted";
        var command =
            $"{asUser}ottla storage format -t {id} -c {ShellWord.Quote(file)}{standaloneOption}{ignoreFormattedOption}";

        // A node that is its own only static voter needs no advice about other nodes.
        if (isSingleNode && !needsStandalone)
            return $"Format it with:\n\n    {command}\n";

        var joinHint = needsStandalone
            ? "\nFor a controller that joins an existing quorum, use --no-initial-controllers instead of --standalone."
            : "";
        return $"Format it with:\n\n    {command}\n\n{IdHint}{joinHint}";
    }
}
