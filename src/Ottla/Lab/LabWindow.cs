using System.Globalization;

namespace Ottla.Lab;

/// <summary>Lets the web console show and control a running lab, the local practice cluster of `ottla lab`.</summary>
/// <remarks>It is thread-safe. Its commands are serialized with those of the prompt.</remarks>
internal sealed class LabView
{
    private readonly LabCluster _cluster;

    internal LabView(LabCluster cluster) => _cluster = cluster;

    /// <summary>The client addresses of all nodes.</summary>
    public string BootstrapServers => _cluster.Plan.BootstrapServers;

    /// <summary>The schema registry of a running node if there is one, or else of the first node.</summary>
    public Uri RegistryUrl
    {
        get
        {
            var node = _cluster.Nodes.OrderBy(candidate => candidate.State != NodeState.Running).First();
            return new Uri($"http://{LabPlan.Host}:{node.Plan.RegistryPort}");
        }
    }

    /// <summary>The properties file of the first node if the lab is secured; otherwise null.</summary>
    public string? SecuredNodeFile => _cluster.Plan.Security is null ? null : _cluster.Plan.Nodes[0].PropertiesFile;

    /// <summary>
    /// Each node's state: `running`, `slow disk`, `hung disk`, `frozen`, `stopped`, `killed` or `ended`.
    /// </summary>
    public IReadOnlyList<(int Id, string State)> Nodes =>
        [.. _cluster.Nodes.Select(node => (node.Plan.Id, NameOf(node)))];

    /// <summary>
    /// Runs a command such as `kill` on a node, or `add`, which takes none. Returns the text to show to the user.
    /// </summary>
    public Task<string> Run(string action, int node) =>
        _cluster.Run(action == "add" ? action : string.Create(CultureInfo.InvariantCulture, $"{action} {node}"));

    private static string NameOf(LabNode node) =>
        node.State switch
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

/// <summary>The address of a lab's web console, and the server to dispose when the lab ends.</summary>
internal sealed record LabWindow(string Address, IAsyncDisposable Server);
