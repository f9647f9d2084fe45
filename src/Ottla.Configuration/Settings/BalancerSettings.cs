using System.Globalization;
using Ottla.Configuration.Catalogs;
using Ottla.Configuration.Effective;
using Ottla.Configuration.Sources;

namespace Ottla.Configuration.Settings;

/// <summary>
/// The settings of the balancer, a part of Ottla's controller that reassigns replicas automatically when brokers join
/// or are cordoned (KIP-1066).
/// </summary>
public sealed record BalancerSettings
{
    public const string EnableName = OwnConfigNames.BalancerEnable;
    public const string DelayName = OwnConfigNames.BalancerDelay;
    public const string ThrottleName = OwnConfigNames.BalancerThrottle;

    /// <summary>
    /// Starts the names of the cluster-wide configs in which the controller stores the balancer's state.
    /// </summary>
    public const string StatePrefix = StateConfigs.BalancerPrefix;

    /// <summary>Set while the balancer carries out a plan.</summary>
    public const string MovingName = StatePrefix + "moving";

    public const int DefaultDelayMs = 30_000;
    public const int DefaultBytesPerSecond = 50 << 20;

    public bool IsEnabled { get; init; }

    /// <summary>
    /// How long the set of brokers must stay the same before moves start, so that brokers which are added together get
    /// one plan.
    /// </summary>
    public long DelayMs { get; init; } = DefaultDelayMs;

    public long BytesPerSecond { get; init; } = DefaultBytesPerSecond;

    /// <summary>These settings, overridden by the valid ones among the cluster-wide dynamic configs.</summary>
    public BalancerSettings With(IReadOnlyDictionary<string, string> clusterConfigs) =>
        Read(name => clusterConfigs.GetValueOrDefault(name), static (_, _) => { });

    internal static BalancerSettings Load(StaticConfig config, ConfigDiagnostics findings) =>
        new BalancerSettings().Read(
            name => config[name],
            (name, expected) => findings.AddError(name, $"it must be {expected}")
        );

    /// <summary>The allowed values of a config if this value is invalid; otherwise null.</summary>
    internal static string? AllowedValuesIfInvalid(string name, string? value)
    {
        string? found = null;
        // Run the normal parser with only this config set, and capture the error that it reports.
        new BalancerSettings().Read(requested => requested == name ? value : null, (_, expected) => found = expected);
        return found;
    }

    /// <summary>
    /// Returns a copy with the configured values applied. A missing or invalid value keeps the current setting.
    /// </summary>
    /// <param name="onInvalid">Receives the name of an invalid config and a description of its allowed values.</param>
    private BalancerSettings Read(Func<string, string?> valueOf, Action<string, string> onInvalid)
    {
        return new BalancerSettings
        {
            IsEnabled = Flag(EnableName) ?? IsEnabled,
            DelayMs = Number(DelayName, 0, int.MaxValue) ?? DelayMs,
            BytesPerSecond = Number(ThrottleName, 1, long.MaxValue) ?? BytesPerSecond,
        };

        bool? Flag(string name)
        {
            if (Text(name) is not { } text)
                return null;
            if (bool.TryParse(text, out var value))
                return value;
            onInvalid(name, "true or false");
            return null;
        }

        string? Text(string name) => valueOf(name)?.Trim() is { Length: > 0 } text ? text : null;

        long? Number(string name, long min, long max)
        {
            if (Text(name) is not { } text)
                return null;
            var isNumber = long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var value);
            if (isNumber && value >= min && value <= max)
                return value;
            onInvalid(name, $"a whole number from {min} to {max}");
            return null;
        }
    }
}
