using Ottla.Broker;
using Ottla.Configuration.Settings;
using Ottla.Diagnosis.Connectors;
using Ottla.Security.Settings;

namespace Ottla.NodeHttp;

/// <summary>Applies `ottla.connect.*`, for a broker's console and for its reports to `ottla doctor`.</summary>
internal static class NodeConnect
{
    /// <summary>Returns null if the node has no Connect URL. It sends no request.</summary>
    /// <exception cref="BrokerStartException">A config is invalid.</exception>
    public static ConnectMonitor? CreateMonitor(BrokerSettings settings, BrokerHost host)
    {
        var config = settings.Config.Static;
        if (!settings.Node.IsBroker || ConnectSettings.UrlOf(config) is not { } url)
            return null;

        try
        {
            var endpoint = ConnectEndpoint.From(
                ConnectSettings.UrlName,
                url,
                ConnectSettings.Prefix,
                name => config[name],
                host.SecurityEnvironmentFor(settings)
            );
            return new ConnectMonitor(endpoint, new(host.Transport, host.Time, host.Random, host.Fault));
        }
        catch (SecurityConfigException invalid)
        {
            throw new BrokerStartException(invalid.Message, invalid);
        }
    }
}
