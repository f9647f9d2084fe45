using Ottla.TestSupport.Processes;

namespace Ottla.Tiering.Tests.Processes;

internal static class TieredNode
{
    /// <summary>Configures a broker process that tiers quickly, in its own folder below a directory.</summary>
    /// <param name="controllers">The controller ports of the first nodes, which are also controllers.</param>
    public static NodeProcess Create(
        string directory,
        int id,
        int port,
        int[] controllers,
        Dictionary<string, string> configs
    )
    {
        var isController = id <= controllers.Length;
        var voters = controllers.Select((controller, index) => $"{index + 1}@127.0.0.1:{controller}");
        var all = TieredTopic.BrokerConfigs;
        all["node.id"] = $"{id}";
        all["process.roles"] = isController ? "broker,controller" : "broker";
        all["listeners"] = $"PLAINTEXT://127.0.0.1:{port}";
        if (isController)
            all["listeners"] += $",CONTROLLER://127.0.0.1:{controllers[id - 1]}";
        all["controller.quorum.voters"] = string.Join(',', voters);
        foreach (var (name, value) in configs)
            all[name] = value;
        return new(Path.Combine(directory, $"node-{id}"), all);
    }
}
