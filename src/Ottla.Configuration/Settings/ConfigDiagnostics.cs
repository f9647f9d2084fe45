using Ottla.Configuration.Definitions;
using Ottla.Configuration.Sources;

namespace Ottla.Configuration.Settings;

/// <summary>
/// Collects the errors and warnings of a static config, so that the operator sees all of them at once.
/// </summary>
internal sealed class ConfigDiagnostics(StaticConfig config)
{
    public List<string> Errors { get; } = [.. config.Errors];

    public List<string> Warnings { get; } = [.. config.Warnings];

    public List<string> NoEffectNotices { get; } = [];

    public void AddError(ConfigError error) => Errors.Add(error.Explain(OriginOf(error.Name)));

    /// <summary>
    /// Reports an invalid or missing config. <paramref name="reason"/> follows a colon in the message and must not end
    /// with a period.
    /// </summary>
    public void AddError(string name, string reason)
    {
        if (config[name] is { } text)
            Errors.Add($"{name}={text} is not allowed: {reason}. ({OriginOf(name)})");
        else
            Errors.Add($"{name} is not set: {reason}.");
    }

    /// <summary>Reports an invalid config whose value must not be logged.</summary>
    public void AddRedactedError(string name, string reason) =>
        Errors.Add($"{name}=[hidden] is not allowed: {reason}. ({OriginOf(name)})");

    public void Warn(string text) => Warnings.Add(text);

    public string? OriginOf(string name) => config.OriginOf(name)?.ToString();
}
