using Ottla.Configuration.Catalogs;
using Ottla.Configuration.Sources;

namespace Ottla.Configuration.Settings;

/// <summary>Tells the configs of a node from the names of plug-ins, whose values can be secrets.</summary>
internal static class KnownNames
{
    public static bool Contains(string name) =>
        BrokerConfigs.Catalog.Knows(ListenerConfigs.BaseNameOf(name))
        || OwnConfig.IsKnown(name)
        || name is AuthorizerCheck.SuperUsers or AuthorizerCheck.AllowEveryone;

    /// <summary>Whether a message may quote the value of this name.</summary>
    public static bool HasPublicValue(string name)
    {
        var isSensitive =
            BrokerConfigs.Catalog.TryGet(ListenerConfigs.BaseNameOf(name), out var definition)
            && definition.IsSensitive;
        return Contains(name) && !isSensitive && !Secrets.IsSecret(name);
    }
}
