using Ottla.Configuration.Effective;

namespace Ottla.Configuration.Settings;

/// <summary>What `listeners` comes to where it is altered while a broker runs (KIP-226).</summary>
/// <remarks>A node registers its addresses once in a run, and `advertised.listeners` can't be altered. So, as with Apache Kafka, only listeners that nobody is told of
/// come and go.</remarks>
public static class DynamicListeners
{
    /// <summary>All that the node is to listen on; null where the config is none that it can obey.</summary>
    /// <param name="config">With its dynamic parts.</param>
    /// <param name="reason">Why not, without a full stop.</param>
    public static IReadOnlyList<ListenerAddress>? Of(EffectiveConfig config, out string? reason)
    {
        var node = BrokerSettings.Load(config.Static).Settings!.Node;
        var reader = new ConfigReader(config);
        if (ListenerParser.ParseMap(reader.Text("listener.security.protocol.map")!, out reason) is not { } protocols) return null;
        foreach (var name in node.ControllerListenerNames) protocols.TryAdd(name, SecurityProtocol.Plaintext);
        var wanted = ListenerParser.ParseList(reader.List("listeners"), protocols, distinctPorts: true, out reason);
        foreach (var changed in node.Listeners.Except(wanted).Concat(wanted.Except(node.Listeners)))
        {
            if (!node.IsBroker || node.IsControllerListener(changed.Name) || node.AdvertisedListeners.Any(told => told.Name == changed.Name))
                reason ??= $"{changed.Name} is advertised, so it cannot change while the node runs; change the properties file and restart the node";
        }

        return reason is null ? wanted : null;
    }
}
