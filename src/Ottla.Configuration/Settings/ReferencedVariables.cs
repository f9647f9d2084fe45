using Ottla.Configuration.Catalogs;
using Ottla.Configuration.Definitions;
using Ottla.Configuration.Sources;

namespace Ottla.Configuration.Settings;

/// <summary>
/// Judges a variable that a config reads as `${env:KAFKA_...}`. Its name was chosen for that reference, and maps to a
/// config only by chance.
/// </summary>
internal static class ReferencedVariables
{
    /// <param name="name">The config name that the variable's name maps to.</param>
    /// <param name="values">All static configs, with their references resolved.</param>
    public static bool NamesConfig(string name, IReadOnlyDictionary<string, StaticValue> values)
    {
        if (!KnownNames.Contains(name))
            return name.Split('.') is ["rsm" or "rlmm", "config", ..];
        if (name.Split('.') is not ["listener", "name", var listener, ..])
            return true;

        var protocols = values.GetValueOrDefault("listener.security.protocol.map")
            ?? values.GetValueOrDefault("listeners");
        return ConfigText
            .SplitList(protocols?.Text)
            .Any(item => item.StartsWith($"{listener}:", StringComparison.OrdinalIgnoreCase));
    }

    /// <summary>Whether the node would run with another value if only the properties file applied.</summary>
    /// <param name="fileValues">The file's configs, with their references resolved.</param>
    public static bool ChangesValue(string name, string text, IReadOnlyDictionary<string, StaticValue> fileValues)
    {
        if (name == "log.dir" && fileValues.ContainsKey("log.dirs"))
            return false;

        var fallbackName = name switch
        {
            "broker.id" => "node.id",
            "node.id" => "broker.id",
            "log.dirs" => "log.dir",
            _ => ListenerConfigs.BaseNameOf(name),
        };
        if ((fileValues.GetValueOrDefault(name) ?? fileValues.GetValueOrDefault(fallbackName)) is { } inFile)
            return inFile.Text.Trim() != text.Trim();
        return !BrokerConfigs.Catalog.TryGet(name, out var definition) || definition.DefaultText != text.Trim();
    }
}
