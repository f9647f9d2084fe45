using Microsoft.Extensions.Logging;
using Ottla.Configuration.Changes;
using Ottla.Configuration.Definitions;
using Ottla.Configuration.Effective;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Logging;

namespace Ottla.Broker.Configs;

/// <summary>
/// Exposes log levels as the BROKER_LOGGER config resource (KIP-412). The names are Ottla's log categories and their
/// Kafka aliases (<see cref="KafkaLoggers"/>), and the values are Kafka's level names.
/// </summary>
/// <remarks>Changes apply only to this process and are lost on restart. Thread-safe.</remarks>
internal sealed class BrokerLoggers(LogLevels levels)
{
    /// <summary>The logger whose level applies to all loggers without their own.</summary>
    public const string Root = "root";

    private static readonly (string Name, LogLevel Level)[] LevelNames =
    [
        ("DEBUG", LogLevel.Debug),
        ("ERROR", LogLevel.Error),
        ("FATAL", LogLevel.Critical),
        ("INFO", LogLevel.Information),
        ("TRACE", LogLevel.Trace),
        ("WARN", LogLevel.Warning),
    ];

    /// <summary>
    /// Returns the levels of the named loggers, or of all loggers if the names are null. Unknown names are skipped.
    /// </summary>
    public IReadOnlyList<ConfigEntry> Describe(IReadOnlyCollection<string>? names)
    {
        var entries = new List<ConfigEntry>();
        foreach (var name in levels.Names.Append(Root).Concat(KafkaLoggers.Names).Order(StringComparer.Ordinal))
        {
            var isRequested = names is null || names.Contains(name);
            if (!isRequested || !TryGetLevel(name, out var level))
                continue;

            entries.Add(
                new ConfigEntry(
                    name,
                    NameOf(level),
                    ConfigSource.DynamicBrokerLogger,
                    IsReadOnly: false,
                    IsSensitive: false,
                    ConfigType.Unknown,
                    Synonyms: []
                )
            );
        }

        return entries;
    }

    /// <summary>Applies all changes or none. Returns null on success.</summary>
    /// <param name="changes">The requested changes.</param>
    /// <param name="validateOnly">Whether to validate the changes without applying them.</param>
    public ConfigRefusal? Alter(IReadOnlyList<ConfigChange> changes, bool validateOnly)
    {
        var names = new HashSet<string>(StringComparer.Ordinal);
        foreach (var change in changes)
        {
            if (!names.Add(change.Name))
                return new(ErrorCode.InvalidRequest, "Error due to duplicate config keys");
        }

        foreach (var change in changes)
        {
            if (Validate(change) is { } refusal)
                return refusal;
        }

        if (validateOnly)
            return null;
        foreach (var change in changes)
        {
            // A deletion gives a null level, after which the logger uses the root level again.
            LogLevel? level = change.Operation == ConfigOperation.Set ? ParseLevel(change.Value!) : null;
            var name = KafkaLoggers.ToCategory(change.Name);
            // Validate has rejected a deletion of the root level, so the level is never null for the root logger.
            if (name == Root)
                levels.Root = level!.Value;
            else
                levels.TrySet(name, level);
        }

        return null;
    }

    private ConfigRefusal? Validate(ConfigChange change)
    {
        var name = Quote.Of(change.Name);
        if (change.Operation is ConfigOperation.Append or ConfigOperation.Subtract)
        {
            var operation = change.Operation == ConfigOperation.Append ? "APPEND" : "SUBTRACT";
            return new(
                ErrorCode.InvalidRequest,
                $"{operation} operation is not allowed for the BROKER_LOGGER resource"
            );
        }

        if (change.Operation is not (ConfigOperation.Set or ConfigOperation.Delete))
            return new(ErrorCode.InvalidRequest, $"Unknown operation {(int)change.Operation} for logger {name}");
        if (change.Operation == ConfigOperation.Set && change.Value is null)
            return new(ErrorCode.InvalidRequest, $"Null value not supported for : {name}");
        if (!TryGetLevel(change.Name, out _))
            return new(ErrorCode.InvalidConfig, $"Logger {name} does not exist!");
        if (change.Operation == ConfigOperation.Delete)
            return KafkaLoggers.ToCategory(change.Name) == Root
                ? new(ErrorCode.InvalidRequest, "Removing the log level of the root logger is not allowed")
                : null;
        if (ParseLevel(change.Value!) is not null)
            return null;
        return new(
            ErrorCode.InvalidConfig,
            $"Cannot set the log level of {name} to {Quote.Of(change.Value)} as it is not a supported log level. "
                + $"Valid log levels are {string.Join(", ", LevelNames.Select(known => known.Name))}"
        );
    }

    private bool TryGetLevel(string name, out LogLevel level)
    {
        level = levels.Root;
        var category = KafkaLoggers.ToCategory(name);
        return category == Root || levels.TryGet(category, out level);
    }

    private static LogLevel? ParseLevel(string name)
    {
        foreach (var known in LevelNames)
        {
            if (known.Name == name)
                return known.Level;
        }

        return null;
    }

    private static string NameOf(LogLevel level) => LevelNames.First(known => known.Level == level).Name;
}
