using Ottla.Configuration.Sources;

namespace Ottla.Configuration.Containers;

/// <summary>
/// Container defaults on top of <see cref="EmbeddedDefaults"/>: listeners are reachable from outside, and data is
/// stored on a volume.
/// </summary>
/// <remarks>
/// As in Apache Kafka's images, `listeners` defaults to the advertised listeners bound to all interfaces.
/// </remarks>
internal static class ContainerDefaults
{
    private const string Advertised = "advertised.listeners";

    public static void Fill(Dictionary<string, StaticValue> values, string dataDirectory)
    {
        if (!values.ContainsKey("log.dir"))
            SetDefault(values, "log.dirs", dataDirectory);
        // Test harnesses that build this variable can leave a trailing comma, which older Kafka images accepted.
        if (values.TryGetValue(Advertised, out var given))
            values[Advertised] = given with { Text = given.Text.TrimEnd(',', ' ') };
        // A container's loopback address is unreachable from outside.
        SetDefault(values, "ottla.http.listener", $"0.0.0.0:{EmbeddedDefaults.HttpPort}");

        SetDefaultListeners(values);
    }

    private static void SetDefaultListeners(Dictionary<string, StaticValue> values)
    {
        if (values.ContainsKey("listeners"))
            return;
        if (values.TryGetValue("process.roles", out var roles) && roles.Text.Trim() == "controller")
            return;
        SetDefault(values, Advertised, $"PLAINTEXT://localhost:{EmbeddedDefaults.ClientPort}");
        var addresses = values[Advertised].Text.Split(',', StringSplitOptions.TrimEntries);
        // Do not derive listeners from an invalid value, so that the error names the variable that the user set.
        if (addresses.All(static address => address.Contains("://", StringComparison.Ordinal)))
            SetDefault(values, "listeners", string.Join(',', addresses.Select(BindToAllInterfaces)));
    }

    /// <summary>Replaces the host: `PLAINTEXT://kafka:9092` becomes `PLAINTEXT://0.0.0.0:9092`.</summary>
    private static string BindToAllInterfaces(string advertised)
    {
        var nameEnd = advertised.IndexOf("://", StringComparison.Ordinal);
        var hostStart = nameEnd + "://".Length;
        var portSeparator = advertised.LastIndexOf(':');
        var hasNameAndPort = nameEnd >= 0 && portSeparator >= hostStart;
        return hasNameAndPort ? $"{advertised[..hostStart]}0.0.0.0{advertised[portSeparator..]}" : advertised;
    }

    private static void SetDefault(Dictionary<string, StaticValue> values, string name, string text) =>
        values.TryAdd(name, new StaticValue(text, ConfigOrigin.BuiltIn));
}
