using Ottla.Configuration.Settings;
using Ottla.Configuration.Sources;

namespace Ottla.Configuration.Containers;

/// <summary>
/// Warns about TLS and SASL variables that no listener uses. An unused variable that requires client certificates is an
/// error.
/// </summary>
internal sealed class UnusedSecurityVariableCheck(
    IReadOnlyDictionary<string, string> variables,
    List<string> errors,
    List<string> warnings
)
{
    public void Check(List<(string Name, SecurityProtocol Protocol)> listeners)
    {
        var variablesByIsTls = variables
            .Keys.Where(name => EnvironmentNames.IsContainerSecurity(name) && Value(name) is not null)
            .ToLookup(IsTlsVariable);
        CheckSasl(variablesByIsTls[false], listeners);
        CheckTls(variablesByIsTls[true], listeners);
    }

    private void CheckSasl(IEnumerable<string> saslVariables, List<(string Name, SecurityProtocol Protocol)> listeners)
    {
        var withSasl = listeners.FindAll(listener =>
            listener.Protocol is SecurityProtocol.SaslPlaintext or SecurityProtocol.SaslSsl
        );
        if (withSasl.Count == 0)
        {
            Warn([.. saslVariables], "No listener uses SASL, so clients connect without a password.");
            return;
        }

        var clientListener = Value("KAFKA_CLIENT_LISTENER_NAME");
        if (clientListener is not null && !withSasl.Exists(listener => EqualsIgnoreCase(listener.Name, clientListener)))
            Warn(["KAFKA_CLIENT_LISTENER_NAME"], $"{clientListener} is not a SASL listener.");
    }

    private void CheckTls(IEnumerable<string> tlsVariables, List<(string Name, SecurityProtocol Protocol)> listeners)
    {
        var withTls = listeners.FindAll(listener =>
            listener.Protocol is SecurityProtocol.Ssl or SecurityProtocol.SaslSsl
        );
        var unused = tlsVariables.Where(name => !withTls.Exists(listener => AppliesTo(listener.Name, name))).ToList();
        var reason =
            withTls.Count == 0
                ? "No listener uses TLS."
                : $"The TLS listeners are {string.Join(", ", withTls.Select(tls => tls.Name))}.";
        var required = unused.FindAll(name => EqualsIgnoreCase(Value(name), "required"));
        errors.AddRange(
            required.Select(name =>
                $"{name}=required cannot be enforced. {reason} Correct the listeners, or remove the variable."
            )
        );
        Warn([.. unused.Except(required)], reason);
    }

    /// <summary>Classifies a variable by the word after KAFKA_. All other security variables are for SASL.</summary>
    private static bool IsTlsVariable(string name) => name.Split('_')[1] is "TLS" or "SSL" or "CERTIFICATE";

    /// <summary>Whether a TLS variable affects this listener: it applies to all listeners, or names this one.</summary>
    private static bool AppliesTo(string listener, string name) =>
        !name.StartsWith("KAFKA_TLS_", StringComparison.Ordinal)
        || name is "KAFKA_TLS_TYPE" or "KAFKA_TLS_TRUSTSTORE_FILE" or "KAFKA_TLS_CLIENT_AUTH"
        || name == $"KAFKA_TLS_{listener}_CLIENT_AUTH";

    private static bool EqualsIgnoreCase(string? one, string other) =>
        string.Equals(one, other, StringComparison.OrdinalIgnoreCase);

    private string? Value(string name) => ContainerVariables.NonBlankValue(variables, name);

    private void Warn(List<string> names, string reason)
    {
        if (names.Count > 0)
            warnings.Add(IgnoredContainerVariables.FormatWarning(names, reason));
    }
}
