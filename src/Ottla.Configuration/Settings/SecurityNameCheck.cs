using Ottla.Configuration.Catalogs;
using Ottla.Configuration.Effective;

namespace Ottla.Configuration.Settings;

/// <summary>
/// Rejects unknown config names that are probably misspelled security settings, because ignoring one could leave a
/// listener unprotected.
/// </summary>
/// <remarks>
/// On a node without any security, they only get the usual warning for unknown names. Names that resemble
/// `authorizer.class.name` or an HTTP security setting are always rejected.
/// </remarks>
internal static class SecurityNameCheck
{
    private const string OldTokenSecretName = "delegation.token.master.key";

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
            if (KnownNames.Contains(name))
            {
                // A known security config has no effect either if the listener in its prefix is misspelled.
                var hasListenerPrefix = baseName != name;
                if (isSecured && hasListenerPrefix && SecuritySpelling.IsSecurityConfig(baseName))
                    CheckListener(name, config, node, diagnostics);
            }
            else
            {
                CheckUnknownName(name, isSecured, diagnostics);
            }
        }
    }

    private static void CheckUnknownName(string name, bool isSecured, ConfigDiagnostics diagnostics)
    {
        var intended = SecuritySpelling.FindIntended(name);
        var isOwnSecurityName = IsOwn(name) && SecuritySpelling.IsSecurityConfig(name);
        var isMistake = intended is not null || isOwnSecurityName || name == OldTokenSecretName;
        var isAlwaysRejected =
            intended is AuthorizerCheck.Name or ConsoleSettings.EnableName || IsHttpSecurityConfig(name);
        if (isAlwaysRejected || (isSecured && isMistake))
            diagnostics.AddRedactedError(name, $"it is not a known security setting; {AdviceFor(name, intended)}");
    }

    private static string AdviceFor(string name, string? intended)
    {
        if (name == OldTokenSecretName)
            return "Kafka 4 has renamed it to delegation.token.secret.key";
        if (intended is null)
            return "correct its name or remove it";
        if (!name.EndsWith(intended, StringComparison.Ordinal))
            return $"the nearest is {intended}";
        return IsOwn(intended)
            ? $"write {intended} without a prefix, because it applies to all listeners"
            : $"write {ListenerConfigs.Prefix}LISTENER. before {intended}";
    }

    private static bool IsOwn(string name) => name.StartsWith("ottla.", StringComparison.Ordinal);

    private static bool IsHttpSecurityConfig(string name) =>
        name.StartsWith("ottla.http.ssl.", StringComparison.Ordinal)
        || name.StartsWith("ottla.http.metrics.", StringComparison.Ordinal)
        || name.StartsWith(ConsoleSettings.OidcPrefix, StringComparison.Ordinal)
        || name.StartsWith(ConnectSettings.Prefix + "ssl.", StringComparison.Ordinal)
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
