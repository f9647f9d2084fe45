using System.Globalization;
using Ottla.Configuration.Sources;

namespace Ottla.Configuration.Settings;

/// <summary>The bounds of a broker's history of changes and trends.</summary>
public sealed record HistorySettings
{
    public const string RetentionName = "ottla.history.retention.ms";
    public const string BytesMaxName = "ottla.history.max.bytes";

    private const long BytesMin = 1 << 20;

    /// <summary>A query reads all that may concern it.</summary>
    private const long BytesLimit = 1 << 30;
    private const long RetentionMsMax = 3_650 * TimeSpan.MillisecondsPerDay;

    /// <summary>0 disables the history.</summary>
    public long RetentionMs { get; init; } = 30 * TimeSpan.MillisecondsPerDay;

    public long BytesMax { get; init; } = 64 << 20;

    internal static HistorySettings Load(StaticConfig config, bool isBroker, ConfigDiagnostics findings)
    {
        var defaults = new HistorySettings();
        var settings = new HistorySettings
        {
            RetentionMs = Read(RetentionName, min: 0, RetentionMsMax) ?? defaults.RetentionMs,
            BytesMax = Read(BytesMaxName, BytesMin, BytesLimit) ?? defaults.BytesMax,
        };
        if (!isBroker && settings != defaults)
            findings.Warn($"{RetentionName} and {BytesMaxName} have no effect, because this node is not a broker.");
        else if (settings.RetentionMs == 0 && settings.BytesMax != defaults.BytesMax)
            findings.Warn($"{BytesMaxName} has no effect, because {RetentionName} is 0.");
        return settings;

        long? Read(string name, long min, long max)
        {
            if (config[name]?.Trim() is not { Length: > 0 } text)
                return null;
            var isNumber = long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var value);
            if (isNumber && value >= min && value <= max)
                return value;
            findings.AddError(name, $"it must be a whole number from {min} to {max}");
            return null;
        }
    }
}
