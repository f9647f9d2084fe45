using System.Globalization;
using Ottla.Configuration.Settings;
using Ottla.Configuration.Sources;

namespace Ottla.Configuration.Containers;

/// <summary>
/// Translates configs from Compose files written for older Kafka releases, and applies the default listener of
/// Bitnami's image.
/// </summary>
internal sealed class LegacyConfigTranslator(Dictionary<string, StaticValue> values, List<string> warnings)
{
    private const string ListenersConfig = "listeners";
    private const string AdvertisedListenersConfig = "advertised.listeners";

    public void Translate(IReadOnlyDictionary<string, string> variables)
    {
        TranslateAuthorizer();
        DropGeneratedId();
        // The rest concerns broker listeners, which a dedicated controller does not have.
        if (values.GetValueOrDefault("process.roles")?.Text.Trim() == "controller")
            return;
        var isBitnami = variables.Keys.Any(name =>
            name == "ALLOW_PLAINTEXT_LISTENER" || name.StartsWith("KAFKA_CFG_", StringComparison.Ordinal)
        );
        if (isBitnami)
            ChooseInterBrokerListener();
        if (!values.TryGetValue(AdvertisedListenersConfig, out var advertised))
            TranslateHostAndPort(isBitnami);
        else if (isBitnami && !values.ContainsKey(ListenersConfig))
            WarnIfAdvertisedPortIsNotDefault(advertised);
    }

    /// <summary>
    /// Derives the listeners from `port`, `advertised.host.name` and `advertised.port`, which Kafka 3.0 removed.
    /// </summary>
    private void TranslateHostAndPort(bool isBitnami)
    {
        var hasLegacyAdvertisedAddress = values.ContainsKey("advertised.host.name") || HasPortValue("advertised.port");
        var impliesPlaintextListener = isBitnami || hasLegacyAdvertisedAddress || HasPortValue("port");
        if (impliesPlaintextListener && !values.ContainsKey(ListenersConfig))
        {
            // A listener without a host is advertised with the container's name.
            var port = HasPortValue("port") ? RemoveValue("port") : $"{EmbeddedDefaults.ClientPort}";
            values[ListenersConfig] = new($"PLAINTEXT://:{port}", ConfigOrigin.BuiltIn);
        }

        if (hasLegacyAdvertisedAddress)
            AdvertiseAddress();
    }

    private void TranslateAuthorizer()
    {
        if (values.GetValueOrDefault(AuthorizerCheck.Name) is not { } given)
            return;
        var isZooKeeperAuthorizer =
            given.Text.Trim() is "kafka.security.authorizer.AclAuthorizer" or "kafka.security.auth.SimpleAclAuthorizer";
        if (!isZooKeeperAuthorizer)
            return;
        values[AuthorizerCheck.Name] = given with { Text = AuthorizerCheck.Standard };
        warnings.Add(
            $"{given.Text.Trim()} is replaced by {AuthorizerCheck.Standard}. ACLs in ZooKeeper are not imported; "
                + $"create them again with kafka-acls. ({given.Origin})"
        );
    }

    /// <summary>
    /// Removes `broker.id=-1`, with which ZooKeeper generated the ID. It is kept if a quorum is configured, because
    /// those nodes need explicit IDs.
    /// </summary>
    private void DropGeneratedId()
    {
        if (values.ContainsKey("controller.quorum.voters") || values.ContainsKey("controller.quorum.bootstrap.servers"))
            return;
        if (values.GetValueOrDefault("broker.id")?.Text.Trim() == "-1")
            values.Remove("broker.id");
    }

    /// <summary>
    /// Makes the only broker listener the inter-broker listener if it is not named PLAINTEXT, because the default would
    /// then name a listener that does not exist.
    /// </summary>
    private void ChooseInterBrokerListener()
    {
        if (!values.ContainsKey(ListenersConfig) || values.ContainsKey("security.inter.broker.protocol"))
            return;
        if (BrokerListeners() is [{ Name: not "PLAINTEXT" } only])
            values.TryAdd("inter.broker.listener.name", new(only.Name, ConfigOrigin.BuiltIn));
    }

    private void WarnIfAdvertisedPortIsNotDefault(StaticValue advertised)
    {
        if (ListenerParser.ParseEndpoint(advertised.Text.Trim()) is not { } address)
            return;

        if (address.Port == EmbeddedDefaults.ClientPort)
            return;
        warnings.Add(
            $"The node listens on the advertised port {address.Port}. If the container publishes port "
                + $"{EmbeddedDefaults.ClientPort} instead, set KAFKA_CFG_LISTENERS. ({advertised.Origin})"
        );
    }

    private List<ParsedAddress> BrokerListeners()
    {
        var controllers = (values.GetValueOrDefault("controller.listener.names")?.Text ?? "CONTROLLER").Split(
            ',',
            StringSplitOptions.TrimEntries
        );
        var listeners = values[ListenersConfig]
            .Text.Split(',')
            .Select(text => ListenerParser.ParseEndpoint(text.Trim()))
            .OfType<ParsedAddress>();
        return [.. listeners.Where(listener => !controllers.Contains(listener.Name, StringComparer.OrdinalIgnoreCase))];
    }

    /// <summary>Replaces `advertised.host.name` and `advertised.port` with `advertised.listeners`.</summary>
    private void AdvertiseAddress()
    {
        var listeners = BrokerListeners();
        var origin = (values.GetValueOrDefault("advertised.host.name") ?? values["advertised.port"]).Origin;
        var host = RemoveValue("advertised.host.name");
        // A single advertised port cannot apply to several listeners, which therefore keep their own ports.
        var port = listeners.Count == 1 && HasPortValue("advertised.port") ? RemoveValue("advertised.port") : null;
        var addresses = listeners.Select(listener =>
        {
            var advertisedPort = port ?? $"{listener.Port}";
            return $"{listener.Name}://{host}:{advertisedPort}";
        });
        values[AdvertisedListenersConfig] = new(string.Join(',', addresses), origin);
    }

    /// <summary>
    /// Whether the config is a port number. It may not be, because Kubernetes sets KAFKA_PORT to a URL if a Service is
    /// named kafka.
    /// </summary>
    private bool HasPortValue(string name) =>
        ushort.TryParse(values.GetValueOrDefault(name)?.Text, CultureInfo.InvariantCulture, out _);

    private string? RemoveValue(string name) => values.Remove(name, out var value) ? value.Text.Trim() : null;
}
