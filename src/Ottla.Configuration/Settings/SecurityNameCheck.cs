using Ottla.Configuration.Catalogs;
using Ottla.Configuration.Effective;

namespace Ottla.Configuration.Settings;

/// <summary>
/// Rejects unknown config names that look like security settings, because ignoring a misspelled one could leave a
/// listener unprotected.
/// </summary>
/// <remarks>
/// On a node without any security, they only get the usual warning for unknown names. Names that resemble
/// `authorizer.class.name` or an HTTP security setting are always rejected.
/// </remarks>
internal static class SecurityNameCheck
{
    private static readonly string[] _securityPrefixes =
    [
        "ssl.",
        "sasl.",
        "delegation.token.",
        "authorizer.",
        "super.",
        "allow.everyone.",
        "ottla.ssl.",
    ];

    public static void Validate(EffectiveConfig config, NodeSettings node, ConfigDiagnostics diagnostics)
    {
        var isSecured =
            AuthorizerCheck.IsConfigured(config.Static)
            || node.HttpUsesTls
            || node.Registry.UsesTls
            || node.ControllerProtocol != SecurityProtocol.Plaintext
            || node.Listeners.Any(listener => listener.Protocol != SecurityProtocol.Plaintext);
        foreach (var name in config.Static.Values.Keys)
        {
            var baseName = ListenerConfigs.BaseNameOf(name);
            var isKnown =
                BrokerConfigs.Catalog.Knows(baseName)
                || OwnConfig.IsKnown(name)
                || name is AuthorizerCheck.SuperUsers or AuthorizerCheck.AllowEveryone;
            if (isKnown)
            {
                // A known security config has no effect either if the listener in its prefix is misspelled.
                var hasListenerPrefix = baseName != name;
                if (isSecured && hasListenerPrefix && IsSecurityConfig(baseName))
                    CheckListener(name, config, node, diagnostics);
            }
            else
            {
                CheckUnknownName(name, baseName, isSecured, diagnostics);
            }
        }
    }

    private static void CheckUnknownName(string name, string baseName, bool isSecured, ConfigDiagnostics diagnostics)
    {
        if (IsLeftoverOfImage(name))
            return;

        var nearest = BrokerConfigs.FindSimilarName(baseName);
        var resemblesSecurityConfig =
            IsSecurityConfig(baseName)
            || IsSecurityConfig(nearest ?? "")
            || name.EndsWith("jaas.config", StringComparison.Ordinal);
        var isAlwaysRejected = nearest == AuthorizerCheck.Name || IsHttpSecurityConfig(name);
        if (isAlwaysRejected || (isSecured && resemblesSecurityConfig))
            diagnostics.AddRedactedError(name, "it is not a known security setting" + AdviceFor(baseName, nearest));
    }

    private static string AdviceFor(string name, string? nearest)
    {
        if (name == "delegation.token.master.key")
            return "; Kafka 4 has renamed it to delegation.token.secret.key";
        return nearest is null ? "; correct its name or remove it" : $"; the nearest is {nearest}";
    }

    /// <summary>
    /// The scripts of Kafka's container images derive the stores' configs from variables, and also write those
    /// variables into the properties file under these names.
    /// </summary>
    private static bool IsLeftoverOfImage(string name) =>
        name
            is "ssl.keystore.filename"
                or "ssl.truststore.filename"
                or "ssl.keystore.credentials"
                or "ssl.truststore.credentials"
                or "ssl.key.credentials";

    private static bool IsSecurityConfig(string name) =>
        _securityPrefixes.Any(prefix => name.StartsWith(prefix, StringComparison.Ordinal));

    private static bool IsHttpSecurityConfig(string name) =>
        name.StartsWith("ottla.http.ssl.", StringComparison.Ordinal)
        || name.StartsWith("ottla.http.metrics.", StringComparison.Ordinal)
        || name.StartsWith(ConsoleSettings.OidcPrefix, StringComparison.Ordinal)
        || name.StartsWith(RegistrySettings.SslPrefix + "ssl.", StringComparison.Ordinal);

    /// <summary>
    /// Checks that the listener in a config's prefix exists. It only needs to be in the protocol map, because nodes
    /// with different roles may share one file.
    /// </summary>
    private static void CheckListener(
        string name,
        EffectiveConfig config,
        NodeSettings node,
        ConfigDiagnostics diagnostics
    )
    {
        var listener = name[ListenerConfigs.Prefix.Length..name.IndexOf('.', ListenerConfigs.Prefix.Length)];
        var upper = listener.ToUpperInvariant();
        if (listener.Any(char.IsUpper))
        {
            diagnostics.AddRedactedError(name, "the listener's name must be written in lower case");
            return;
        }

        var protocols = ListenerParser.ParseMap(config.ValueOf("listener.security.protocol.map").AsText()!, out _);
        if (protocols?.Find(upper) is null && !node.IsControllerListener(upper))
            diagnostics.AddRedactedError(name, $"there is no listener {upper} in listener.security.protocol.map");
    }
}
