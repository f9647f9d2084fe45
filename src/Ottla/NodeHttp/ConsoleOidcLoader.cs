using Ottla.Broker;
using Ottla.Broker.Security;
using Ottla.Configuration.Catalogs;
using Ottla.Configuration.Settings;
using Ottla.Configuration.Sources;
using Ottla.Console;
using Ottla.Security.Jaas;
using Ottla.Security.Settings;

namespace Ottla.NodeHttp;

/// <summary>Reads the console's single sign-on from a node's properties.</summary>
/// <remarks>
/// The issuer, the principal's claim and the provider's trust store come from the OAUTHBEARER listener, so that the
/// console and the broker cannot disagree.
/// </remarks>
internal static class ConsoleOidcLoader
{
    public const string Mechanism = "OAUTHBEARER";
    public const string ListenerConfigName = Prefix + "listener";

    private const string Prefix = ConsoleSettings.OidcPrefix;
    private const string IssuerConfigName = "sasl.oauthbearer.expected.issuer";
    private const string AudienceConfigName = "sasl.oauthbearer.expected.audience";

    public static bool IsConfigured(StaticConfig config) =>
        config.Values.Any(entry =>
            entry.Key.StartsWith(Prefix, StringComparison.Ordinal) && !string.IsNullOrWhiteSpace(entry.Value.Text)
        );

    /// <exception cref="BrokerStartException">A setting is invalid or missing.</exception>
    public static OidcLogin Load(StaticConfig config, string listener, KafkaLogin login)
    {
        var listenerPrefix = $"{ListenerConfigs.Prefix}{listener.ToLowerInvariant()}.";
        var properties = new SecurityProperties(name => config[name], login.Environment, listenerPrefix).OfMechanism(
            Mechanism
        );
        try
        {
            if (properties.Text(TokenRules.HandlerConfigName) == JavaClasses.StrimziValidator)
                throw properties.Invalid(
                    TokenRules.HandlerConfigName,
                    $"single sign-on needs a listener with Kafka's validator. Name one in {ListenerConfigName}"
                );

            var clientId = properties.Text(Prefix + "client.id")
                ?? throw properties.Invalid(Prefix + "client.id", "it is required");
            var jaasModule = JaasLogin.OfServer(properties, Mechanism, listener).Module;
            var scopes = (properties.Text(Prefix + "scopes") ?? "profile email").Split(
                [' ', ','],
                StringSplitOptions.RemoveEmptyEntries
            );
            return new()
            {
                Issuer = IssuerOf(properties),
                ClientId = clientId,
                ClientSecret = properties.Text(Prefix + "client.secret"),
                Scopes = string.Join(' ', scopes.Prepend("openid").Distinct()),
                SendsAccessToken = SendsAccessToken(properties, clientId),
                Claims = new(properties),
                // The TLS settings for the provider are options of the listener's JAAS module.
                ProviderTls = new(new(option => jaasModule[option], login.Environment)),
                Listener = login,
            };
        }
        catch (SecurityConfigException invalid)
        {
            throw new BrokerStartException(invalid.Message, invalid);
        }
    }

    private static string IssuerOf(SecurityProperties properties)
    {
        var issuer = properties.Text(IssuerConfigName);
        return OidcLogin.IsSecure(issuer)
            ? issuer
            : throw properties.Invalid(
                IssuerConfigName,
                "for the console's single sign-on, it must be the provider's https URL"
            );
    }

    private static bool SendsAccessToken(SecurityProperties properties, string clientId)
    {
        const string name = Prefix + "token";
        var tokenKind = properties.Text(name)?.ToLowerInvariant() ?? "id";
        if (tokenKind is not ("id" or "access"))
            throw properties.Invalid(name, "it must be id or access");
        var audiences = properties.List(AudienceConfigName);
        // An ID token's audience is the console's client ID, so the listener must accept that audience.
        if (tokenKind == "id" && audiences.Length > 0 && !audiences.Contains(clientId))
            throw properties.Invalid(
                AudienceConfigName,
                $"add the console's client ID {clientId} to it, or set {name}=access"
            );
        return tokenKind == "access";
    }
}
