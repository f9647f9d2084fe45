using Ottla.Configuration.Effective;

namespace Ottla.Configuration.Settings;

/// <summary>The validated listener configuration of a node.</summary>
internal sealed record LoadedListeners(
    IReadOnlyList<ListenerAddress> All,
    IReadOnlyList<string> ControllerNames,
    IReadOnlyList<ListenerAddress> Advertised,
    IReadOnlyList<ListenerAddress> AdvertisedControllers,
    string InterBrokerName,
    SecurityProtocol ControllerProtocol
);

/// <summary>
/// Reads listeners, their protocols and what is advertised, and checks them against the node's roles as Kafka does.
/// </summary>
internal sealed class ListenersLoader(
    EffectiveConfig config,
    ConfigDiagnostics diagnostics,
    bool isBroker,
    bool isController
)
{
    private const string AnyAddress = "0.0.0.0";

    private readonly ConfigReader _reader = new(config);

    /// <summary>This node's entry in `controller.quorum.voters`, if it has one.</summary>
    public StaticVoter? LocalVoter { get; init; }

    /// <summary>
    /// Returns the listeners, or null if an error prevents that. All errors are added to the diagnostics.
    /// </summary>
    public LoadedListeners? Load()
    {
        var controllerNames = _reader
            .List("controller.listener.names")
            .Select(name => name.Trim().ToUpperInvariant())
            .ToArray();
        if (LoadProtocols(controllerNames) is not { } protocols)
            return null;
        var boundListeners = LoadList("listeners", protocols, distinctPorts: true);
        if (boundListeners.Count == 0)
            return null;
        CheckRoles(boundListeners, controllerNames);
        CheckEarlyStartListeners(boundListeners, controllerNames);

        var (advertised, advertisedControllers) = LoadAdvertised(boundListeners, controllerNames, protocols);
        if (diagnostics.HasLayoutError)
            return null;
        var interBroker = LoadInterBrokerName(advertised, controllerNames, protocols);
        if (interBroker is null)
            return null;

        var controllerProtocol = controllerNames is [var first, ..] ? protocols.Find(first) : null;
        return new(
            boundListeners,
            controllerNames,
            advertised,
            advertisedControllers,
            interBroker,
            controllerProtocol ?? SecurityProtocol.Plaintext
        );
    }

    // As in Kafka, controller listeners default to PLAINTEXT if the map is not set, so that a simple config needs no
    // map.
    private ProtocolMap? LoadProtocols(string[] controllerNames)
    {
        const string name = "listener.security.protocol.map";
        var map = ListenerParser.ParseMap(_reader.Text(name)!, out var reason);
        if (map is null)
            diagnostics.AddError(name, reason!);
        else if (config.Static[name] is null)
        {
            foreach (var controller in controllerNames)
                map.TryAdd(controller, SecurityProtocol.Plaintext);
        }

        return map;
    }

    private IReadOnlyList<ListenerAddress> LoadList(string name, ProtocolMap protocols, bool distinctPorts)
    {
        var listeners = ListenerParser.ParseList(_reader.List(name), protocols, distinctPorts, out var reason);
        if (reason is not null)
            diagnostics.AddError(name, reason);
        return listeners;
    }

    private void CheckEarlyStartListeners(IReadOnlyList<ListenerAddress> boundListeners, string[] controllerNames)
    {
        var names = boundListeners.Select(listener => listener.Name).Concat(controllerNames);
        foreach (var early in _reader.List("early.start.listeners"))
        {
            if (!names.Contains(early, StringComparer.OrdinalIgnoreCase))
                diagnostics.AddError(
                    "early.start.listeners",
                    $"{early} is not in listeners or controller.listener.names"
                );
        }
    }

    private void CheckRoles(IReadOnlyList<ListenerAddress> boundListeners, string[] controllerNames)
    {
        var controllerListenerCount = boundListeners.Count(listener => controllerNames.Contains(listener.Name));
        if (isController && controllerListenerCount == 0)
            diagnostics.AddError(
                "controller.listener.names",
                "on a controller it must name at least one of the listeners"
            );
        if (!isController && controllerListenerCount > 0)
            diagnostics.AddError(
                "controller.listener.names",
                "on a node without the controller role, none of its names may appear in listeners"
            );
        var unboundControllerName = controllerNames
            .Except(boundListeners.Select(listener => listener.Name))
            .FirstOrDefault();
        if (!isBroker && unboundControllerName is not null && controllerListenerCount > 0)
            diagnostics.AddError(
                "controller.listener.names",
                $"on a controller-only node each name must appear in listeners, and {unboundControllerName} does not"
            );
        if (!isBroker && controllerListenerCount < boundListeners.Count)
            diagnostics.AddError(
                "listeners",
                "a controller-only node may only use listeners from controller.listener.names"
            );
        if (isBroker && controllerListenerCount == boundListeners.Count)
            diagnostics.AddError("listeners", "a broker needs a listener that is not in controller.listener.names");
    }

    private (IReadOnlyList<ListenerAddress> Broker, IReadOnlyList<ListenerAddress> Controllers) LoadAdvertised(
        IReadOnlyList<ListenerAddress> boundListeners,
        string[] controllerNames,
        ProtocolMap protocols
    )
    {
        const string name = "advertised.listeners";
        var isConfigured = config.Static[name] is not null;
        var advertised = isConfigured ? LoadList(name, protocols, distinctPorts: false) : boundListeners;
        var brokerListeners = advertised.Where(listener => !controllerNames.Contains(listener.Name)).ToList();
        var controllerListeners = isConfigured
            ? advertised.Where(listener => controllerNames.Contains(listener.Name)).ToList()
            : [];

        // As in Kafka, advertised listeners are validated only for the roles that this node has.
        List<ListenerAddress> validatedListeners = [];
        if (isBroker)
            validatedListeners.AddRange(brokerListeners);
        if (isController)
            validatedListeners.AddRange(controllerListeners);
        foreach (var listener in validatedListeners)
            ValidateAdvertised(listener, boundListeners, isConfigured);

        if (isBroker && brokerListeners.Count == 0 && !diagnostics.HasLayoutError)
            diagnostics.AddError(name, "a broker needs a listener that is not in controller.listener.names");
        // A controller listener that is not in advertised.listeners is advertised with an address derived from its own.
        foreach (var listener in boundListeners)
        {
            var isAdvertised = controllerListeners.Exists(other => other.Name == listener.Name);
            if (controllerNames.Contains(listener.Name) && !isAdvertised)
                controllerListeners.Add(ToAdvertisedAddress(listener, controllerNames));
        }

        return (brokerListeners, controllerListeners);
    }

    /// <param name="isConfigured">
    /// Whether `advertised.listeners` is set. Otherwise the bound listeners are advertised as they are.
    /// </param>
    private void ValidateAdvertised(
        ListenerAddress listener,
        IReadOnlyList<ListenerAddress> boundListeners,
        bool isConfigured
    )
    {
        const string name = "advertised.listeners";
        if (listener.Host == AnyAddress)
        {
            var message = $"clients cannot connect to {AnyAddress}; set advertised.listeners to a reachable address";
            diagnostics.AddError(isConfigured ? name : "listeners", message);
        }

        if (isConfigured && !boundListeners.Any(bound => bound.Name == listener.Name))
            diagnostics.AddError(name, $"{listener.Name} is not in listeners");
    }

    // Other nodes cannot connect to a wildcard address. Advertise this node's voter address instead, or else an empty
    // host, which is later replaced by the machine's host name.
    private ListenerAddress ToAdvertisedAddress(ListenerAddress listener, string[] controllerNames)
    {
        if (listener.Host.Length > 0 && listener.Host != AnyAddress)
            return listener;
        // The voter address belongs to the first controller listener.
        if (LocalVoter is { } voter && listener.Name == controllerNames[0])
            return listener with { Host = voter.Host, Port = voter.Port };

        return listener with
        {
            Host = "",
        };
    }

    private string? LoadInterBrokerName(
        IReadOnlyList<ListenerAddress> advertised,
        string[] controllerNames,
        ProtocolMap protocols
    )
    {
        const string name = "inter.broker.listener.name";
        const string protocolConfigName = "security.inter.broker.protocol";
        if (_reader.Text(name) is { } listenerName)
        {
            listenerName = listenerName.ToUpperInvariant();
            if (config.Static[protocolConfigName] is not null)
                diagnostics.AddError(name, $"it cannot be set together with {protocolConfigName}");
            if (controllerNames.Contains(listenerName))
                diagnostics.AddError(name, "this is a controller listener; brokers need a separate listener");
            else if (protocols.Find(listenerName) is null)
                diagnostics.AddError(name, "it is not in listener.security.protocol.map");
            else if (isBroker && !advertised.Any(listener => listener.Name == listenerName))
                diagnostics.AddError(name, $"it must be one of the advertised listeners: {NamesOf(advertised)}");
            return listenerName;
        }

        // Without a listener name, the listener that is named like the security protocol is used.
        var protocol = _reader.Text(protocolConfigName)!;
        if (isBroker && !advertised.Any(listener => listener.Name == protocol))
        {
            diagnostics.AddError(
                name,
                $"no advertised listener has the name {protocol}; set it to one of {NamesOf(advertised)}"
            );
            return null;
        }

        return protocol;
    }

    private static string NamesOf(IReadOnlyList<ListenerAddress> listeners) =>
        string.Join(", ", listeners.Select(listener => listener.Name));
}
