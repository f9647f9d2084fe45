using System.Globalization;

namespace Ottla.Lab;

/// <summary>A running lab, for whoever shows it beside the prompt.</summary>
/// <remarks>Any thread: commands take their turns with those of the prompt.</remarks>
public sealed class LabView
{
    private readonly LabCluster _cluster;

    internal LabView(LabCluster cluster) => _cluster = cluster;

    /// <summary>All nodes, as clients are told of them.</summary>
    public string BootstrapServers => _cluster.Plan.BootstrapServers;

    /// <summary>The properties file of the first node if the lab is secured; otherwise null.</summary>
    public string? SecuredNodeFile => _cluster.Plan.Security is null ? null : _cluster.Plan.Nodes[0].PropertiesFile;

    /// <summary>Each node and what it does: `running`, `slow disk`, `hung disk`, `frozen`, `stopped`, `killed` or `ended`.</summary>
    public IReadOnlyList<(int Id, string State)> Nodes => [.. _cluster.Nodes.Select(node => (node.Plan.Id, NameOf(node)))];

    /// <summary>Runs a command such as `kill` on a node, or `add`, which takes none; the answer is for people.</summary>
    public Task<string> Run(string action, int node) => _cluster.Run(action == "add" ? action : string.Create(CultureInfo.InvariantCulture, $"{action} {node}"));

    private static string NameOf(LabNode node) => node.State switch
    {
        NodeState.Running when node.Disk == DiskSpeed.Slow => "slow disk",
        NodeState.Running when node.Disk == DiskSpeed.Hung => "hung disk",
        NodeState.Running => "running",
        NodeState.Frozen => "frozen",
        NodeState.Stopped => "stopped",
        NodeState.Killed => "killed",
        _ => "ended",
    };
}

/// <summary>Where a lab can be seen, until it is closed.</summary>
public sealed record LabWindow(string Address, IAsyncDisposable Server);
