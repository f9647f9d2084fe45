using System.Globalization;
using Ottla.Configuration.Sources;

namespace Ottla.Configuration.Settings;

/// <summary>The controller's balancer, which moves replicas when brokers join or are cordoned.</summary>
public sealed record BalancerSettings
{
    public const string EnableName = "ottla.balancer.enable";
    public const string DelayName = "ottla.balancer.delay.ms";
    public const string ThrottleName = "ottla.balancer.throttle.bytes.per.second";

    /// <summary>Starts the names of the cluster-wide configs in which the controller stores the balancer's state.</summary>
    public const string StatePrefix = "ottla.balancer.state.";

    public const int DefaultDelayMs = 30_000;
    public const int DefaultBytesPerSecond = 50 << 20;

    public bool IsEnabled { get; init; }

    /// <summary>How long the set of brokers must stay the same before moves start, so that brokers which are added together get one plan.</summary>
    public long DelayMs { get; init; } = DefaultDelayMs;

    public long BytesPerSecond { get; init; } = DefaultBytesPerSecond;

    internal static BalancerSettings Load(StaticConfig config, Findings findings)
    {
        if (!bool.TryParse(Text(EnableName) ?? "false", out var isEnabled)) findings.Refuse(EnableName, "true or false");
        return new BalancerSettings
        {
            IsEnabled = isEnabled,
            DelayMs = Number(DelayName, 0, int.MaxValue) ?? DefaultDelayMs,
            BytesPerSecond = Number(ThrottleName, 1, long.MaxValue) ?? DefaultBytesPerSecond,
        };

        string? Text(string name) => config[name]?.Trim() is { Length: > 0 } text ? text : null;

        long? Number(string name, long min, long max)
        {
            if (Text(name) is not { } text) return null;
            if (long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var value) && value >= min && value <= max) return value;
            findings.Refuse(name, $"a whole number from {min} to {max}");
            return null;
        }
    }
}
