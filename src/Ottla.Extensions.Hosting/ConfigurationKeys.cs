using System.Reflection;
using Microsoft.Extensions.Configuration;
using Ottla.Client;
using Ottla.Client.Settings;
using Ottla.Runtime.Text;

namespace Ottla.Extensions.Hosting;

/// <summary>
/// Binds the Kafka client's options from configuration, and reports the unknown keys that .NET's binder would silently
/// ignore. Messages name keys but never values, which may be secrets.
/// </summary>
/// <remarks>
/// An application may keep its own keys in the section, so an unknown key is only a warning. A misspelling that would
/// turn off the security protocol is an error.
/// </remarks>
internal static class ConfigurationKeys
{
    /// <summary>The section that has one section for each keyed client.</summary>
    public const string KeyedClients = "Clients";

    private const string SecuritySection = nameof(KafkaClientOptions.Security);

    private static readonly string[] TopLevelNames =
    [
        .. NamesOf(typeof(KafkaClientOptions).GetProperties()),
        KeyedClients,
    ];

    private static readonly Dictionary<string, string[]> OptionNamesBySection = new(StringComparer.OrdinalIgnoreCase)
    {
        [SecuritySection] = NamesOf(typeof(KafkaSecurityOptions).GetProperties()),
        [nameof(KafkaClientOptions.Producer)] = NamesOf(typeof(KafkaProducerOptions).GetProperties()),
        [nameof(KafkaClientOptions.Consumer)] = NamesOf(typeof(KafkaConsumerOptions).GetProperties()),
    };

    /// <summary>
    /// Maps Confluent.Kafka's option names to this client's, where they differ too much for a suggestion by similarity.
    /// </summary>
    private static readonly Dictionary<string, string> ConfluentNames = new(StringComparer.OrdinalIgnoreCase)
    {
        ["SecurityProtocol"] = "Security:Protocol",
        ["SaslUsername"] = "Security:Username",
        ["SaslPassword"] = "Security:Password",
        ["SslCaLocation"] = "Security:CaCertificatePath",
        ["EnableAutoCommit"] = "Consumer:AutoCommit",
        ["CompressionType"] = "Producer:Compression",
    };

    /// <exception cref="SettingException">The client would connect without the security that was meant.</exception>
    public static void Bind(IConfiguration configuration, KafkaClientOptions options)
    {
        // Security keys in Confluent.Kafka's spelling are applied first. Those that took effect are not reported as
        // unknown.
        var confluent = new ConfluentSecurityKeys(configuration);
        confluent.ApplyTo(options.Security);
        foreach (var child in configuration.GetChildren().Where(key => !confluent.WasApplied(key)))
        {
            if (OptionNamesBySection.TryGetValue(child.Key, out var names))
                CheckSection(child, names, confluent, options.Warnings);
            else if (!TopLevelNames.Contains(child.Key, StringComparer.OrdinalIgnoreCase))
                CheckUnknown(child);
        }

        configuration.Bind(options);

        void CheckUnknown(IConfigurationSection key)
        {
            var suggestion = FindSimilarName(key.Key, TopLevelNames);
            var isMisspelledSecurity = suggestion == SecuritySection && key.GetSection("Protocol").Exists();
            if (isMisspelledSecurity)
                throw new SettingException(UnknownKeyMessage(key, suggestion, TopLevelNames));
            // The root of a configuration also has all environment variables, so only likely misspellings are reported
            // there.
            if (suggestion is not null || configuration is IConfigurationSection)
                options.Warnings.Add(UnknownKeyMessage(key, suggestion, TopLevelNames));
        }
    }

    private static void CheckSection(
        IConfigurationSection section,
        string[] names,
        ConfluentSecurityKeys confluent,
        List<string> warnings
    )
    {
        if (!string.IsNullOrEmpty(section.Value))
            warnings.Add(
                $"The value of {section.Path} has no effect, because it is a section. Its keys are {string.Join(", ", names)}."
            );
        foreach (var key in section.GetChildren())
        {
            var isOption = names.Contains(key.Key, StringComparer.OrdinalIgnoreCase);
            if (isOption || confluent.WasApplied(key))
                continue;
            var suggestion = FindSimilarName(key.Key, names);
            // A misspelled Protocol is an error, because the client would otherwise connect in plaintext.
            if (suggestion == nameof(KafkaSecurityOptions.Protocol))
                throw new SettingException(UnknownKeyMessage(key, suggestion, names));
            warnings.Add(UnknownKeyMessage(key, suggestion, names));
        }
    }

    private static string UnknownKeyMessage(IConfigurationSection key, string? suggestion, string[] names)
    {
        suggestion ??= FindInOtherSections(key.Key);
        var advice = suggestion is null
            ? $"The options here are {string.Join(", ", names)}."
            : $"Did you mean {suggestion}?";
        return $"The configuration key {key.Path} is not an option of the Kafka client, and has no effect on it. {advice}";
    }

    /// <summary>
    /// Suggests the correct path for a key that belongs elsewhere: a Kafka property name, an option of Confluent.Kafka,
    /// or an option of another section. Null if there is no match.
    /// </summary>
    private static string? FindInOtherSections(string key)
    {
        if (ClientConfigNames.IsKnown(key))
            return $"Properties:{key}";
        var paths =
            from section in OptionNamesBySection
            let name = FindSimilarName(key, section.Value)
            where name is not null
            select $"{section.Key}:{name}";
        return ConfluentNames.GetValueOrDefault(key) ?? paths.FirstOrDefault();
    }

    private static string? FindSimilarName(string key, string[] names)
    {
        var nearest = SpellingSuggestion.FindClosest(
            key.ToUpperInvariant(),
            names.Select(name => name.ToUpperInvariant())
        );
        return Array.Find(names, name => name.Equals(nearest, StringComparison.OrdinalIgnoreCase));
    }

    private static string[] NamesOf(PropertyInfo[] properties) =>
        Array.ConvertAll(properties, property => property.Name);
}
