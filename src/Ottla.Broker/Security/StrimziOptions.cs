using System.Globalization;
using Ottla.Configuration.Sources;
using Ottla.Security.Jaas;
using Ottla.Security.Settings;

namespace Ottla.Broker.Security;

/// <summary>The `oauth.*` options of a listener that names Strimzi's validator. Callers omit the prefix.</summary>
/// <remarks>
/// As in the plug-in, a system property wins over an environment variable, and that over the login module's option.
/// Values are not trimmed, and an empty one counts as set. No message quotes a value.
/// </remarks>
internal sealed class StrimziOptions(
    SecurityProperties listener,
    JaasModule module,
    IReadOnlyDictionary<string, string> variables
)
{
    public const string Prefix = "oauth.";

    /// <summary>The longest period of a timer.</summary>
    private const int SecondsMax = int.MaxValue / 1000;

    private readonly IReadOnlyDictionary<string, string> _systemProperties = SystemProperties.Parse(
        JvmOptions.CommandLine(variables)
    );

    public SecurityProperties Listener => listener;

    /// <summary>The login module's config, under which errors are reported.</summary>
    public string Source => listener.PrefixedName("sasl.jaas.config");

    /// <summary>The options in the login module. A variable with the prefix may have another purpose.</summary>
    public IEnumerable<string> ModuleOptions =>
        module
            .Options.Keys.Where(name => name.StartsWith(Prefix, StringComparison.Ordinal))
            .Select(name => name[Prefix.Length..]);

    public string? this[string option] =>
        _systemProperties.GetValueOrDefault(Prefix + option)
        ?? variables.GetValueOrDefault(VariableOf(option))
        ?? variables.GetValueOrDefault(Prefix + option)
        ?? module.Options.GetValueOrDefault(Prefix + option);

    public bool Has(string option) => this[option] is not null;

    /// <summary>Returns null if the option is not set.</summary>
    public bool? Switch(string option)
    {
        var word = this[option]?.ToUpperInvariant();
        if (word is "TRUE" or "YES" or "Y" or "1")
            return true;
        if (word is "FALSE" or "NO" or "N" or "0")
            return false;
        if (word is not null)
            Reject(option, "it must be true or false");
        return null;
    }

    public TimeSpan Seconds(string option, int byDefault, int min = 1)
    {
        if (int.TryParse(this[option], CultureInfo.InvariantCulture, out var seconds) && seconds >= min)
            return TimeSpan.FromSeconds(Math.Min(seconds, SecondsMax));

        if (Has(option))
            Reject(option, $"it must be a whole number from {min} up");
        return TimeSpan.FromSeconds(byDefault);
    }

    /// <exception cref="SecurityConfigException">Errors are not collected.</exception>
    public void Reject(string option, string reason) => listener.Environment.Errors.Report(Invalid(option, reason));

    public SecurityConfigException Invalid(string option, string reason) =>
        new(Source, $"{Prefix}{option}{OriginOf(option)}: {reason}");

    private static string VariableOf(string option) => (Prefix + option).ToUpperInvariant().Replace('.', '_');

    private string OriginOf(string option)
    {
        if (_systemProperties.ContainsKey(Prefix + option))
            return " (a system property)";
        return variables.ContainsKey(VariableOf(option)) ? $" (the variable {VariableOf(option)})" : "";
    }
}
