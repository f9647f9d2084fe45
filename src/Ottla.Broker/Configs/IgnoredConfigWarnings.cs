using Microsoft.Extensions.Logging;
using Ottla.Broker.Security;
using Ottla.Configuration.Catalogs;
using Ottla.Configuration.Effective;
using Ottla.Configuration.Settings;
using Ottla.Metadata.Image;
using Ottla.Metadata.Service;

namespace Ottla.Broker.Configs;

/// <summary>Warns when the metadata gain a dynamic config that this node does not apply.</summary>
/// <remarks>
/// Runs on the metadata loop. Each metadata change logs at most one line per config name. For example, a node that
/// starts with the same ignored config on 10,000 topics logs one line.
/// </remarks>
internal sealed partial class IgnoredConfigWarnings(BrokerSettings settings, ILogger log) : IMetadataSubscriber
{
    /// <summary>Called for each new metadata image. Logs the ignored configs that were added or changed.</summary>
    public void Publish(MetadataImage old, MetadataImage image, MetadataDelta delta)
    {
        if (delta.ChangedConfigs.Count == 0)
            return;
        var resourcesByIgnoredConfig = new SortedDictionary<string, List<ConfigResource>>(StringComparer.Ordinal);
        foreach (var resource in delta.ChangedConfigs)
        {
            if (!AppliesToThisNode(resource))
                continue;
            foreach (var (name, value) in image.Configs.Of(resource))
            {
                var isUnchanged = old.Configs.Value(resource, name) == value;
                if (isUnchanged || ReasonIgnored(resource, name, image) is null)
                    continue;
                if (!resourcesByIgnoredConfig.TryGetValue(name, out var resources))
                    resourcesByIgnoredConfig[name] = resources = [];
                resources.Add(resource);
            }
        }

        foreach (var (name, resources) in resourcesByIgnoredConfig)
        {
            var first = resources.MinBy(resource => resource.Name, StringComparer.Ordinal)!;
            var resourceDescription = Describe(first) + (resources.Count > 1 ? $" and {resources.Count - 1} more" : "");
            LogIgnored(log, name, resourceDescription, ReasonIgnored(first, name, image)!);
        }
    }

    /// <summary>Returns why the config has no effect, or null if it is applied.</summary>
    private string? ReasonIgnored(ConfigResource resource, string name, MetadataImage image)
    {
        var reason = IgnoredConfigs.Reason(resource.Type, name);
        if (reason is not null || resource.Type != ConfigResourceType.Broker)
            return reason;
        var hasDynamicListeners = image.Configs.Value(ConfigResource.Broker(settings.NodeId), "listeners") is not null;
        // A supported broker config still has no effect if it holds a config provider reference, such as
        // ${file:PATH:KEY}, that this node cannot use.
        var referenceProblem = ConfigProviderReferences.FindResolutionError(
            name,
            image.Configs.Value(resource, name)!,
            settings.Config.Static
        );
        if (referenceProblem is not null)
            return referenceProblem;

        // The listener check knows only the static listeners, so it could wrongly warn about a listener that was added
        // dynamically.
        return hasDynamicListeners ? null : ListenerProblemOf(name);
    }

    /// <summary>
    /// Returns a reason if a config such as `listener.name.external.ssl.keystore.location` names no TLS listener of
    /// this node. Otherwise null.
    /// </summary>
    private string? ListenerProblemOf(string name)
    {
        var baseName = ListenerConfigs.BaseNameOf(name);
        var isListenerSslConfig = baseName != name && baseName.StartsWith("ssl.", StringComparison.Ordinal);
        if (!isListenerSslConfig)
            return null;
        var node = settings.Node;
        var tlsListenerNames = node
            .Listeners.Where(listener => ListenerSecurity.UsesTls(listener.Protocol))
            .Select(listener => listener.Name);
        // Connections to the controllers use the settings of the first controller listener name.
        if (ListenerSecurity.UsesTls(node.ControllerProtocol))
            tlsListenerNames = tlsListenerNames.Concat(node.ControllerListenerNames.Take(1));
        var isUsed = tlsListenerNames.Any(listener =>
            name == $"{ListenerConfigs.Prefix}{listener.ToLowerInvariant()}.{baseName}"
        );
        return isUsed ? null : "this node has no TLS listener of that name, which must be written in lower case.";
    }

    /// <summary>
    /// Whether this node reads the resource's configs. All nodes read their own and the default broker configs, but
    /// only brokers read other types, such as topic configs.
    /// </summary>
    private bool AppliesToThisNode(ConfigResource resource) =>
        resource.Type == ConfigResourceType.Broker
            ? resource == ConfigResource.DefaultBroker || resource == ConfigResource.Broker(settings.NodeId)
            : settings.Node.IsBroker;

    private static string Describe(ConfigResource resource) =>
        resource.Type switch
        {
            ConfigResourceType.Topic => $"topic {resource.Name}",
            ConfigResourceType.Group => $"group {resource.Name}",
            _ => resource.Name.Length == 0 ? "all brokers" : $"broker {resource.Name}",
        };

    [LoggerMessage(EventId = 1004, Level = LogLevel.Warning, Message = "{Name} on {Resource} has no effect: {Reason}")]
    private static partial void LogIgnored(ILogger logger, string name, string resource, string reason);
}
