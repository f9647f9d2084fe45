using System.Globalization;
using Ottla.Network;

namespace Ottla.Client.Settings;

/// <summary>Parses lists of broker addresses.</summary>
public static class BootstrapServers
{
    /// <summary>Parses addresses such as <c>host:port,[::1]:port</c>.</summary>
    /// <exception cref="SettingException">The list is empty, or an entry is invalid.</exception>
    public static IReadOnlyList<NodeAddress> Parse(string text)
    {
        var addresses = new List<NodeAddress>();
        foreach (var entry in text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
            addresses.Add(ParseOne(entry));
        if (addresses.Count == 0)
            throw new SettingException("bootstrap.servers is empty: give at least one broker as HOST:PORT");
        return addresses;
    }

    private static NodeAddress ParseOne(string entry)
    {
        var colon = entry.LastIndexOf(':');
        if (colon <= 0 || !TryParsePort(entry.AsSpan(colon + 1), out var port))
            throw new SettingException($"Invalid url in bootstrap.servers: {entry} (expected HOST:PORT)");
        var host = entry[..colon];

        // As in Kafka's clients, a prefix such as PLAINTEXT:// is ignored.
        const string ProtocolSeparator = "://";
        var separatorAt = host.IndexOf(ProtocolSeparator, StringComparison.Ordinal);
        if (separatorAt >= 0)
            host = host[(separatorAt + ProtocolSeparator.Length)..];

        // An IPv6 address is enclosed in brackets.
        if (host.StartsWith('[') && host.EndsWith(']'))
            host = host[1..^1];
        return new NodeAddress(host, port);
    }

    private static bool TryParsePort(ReadOnlySpan<char> text, out int port) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out port) && port is >= 1 and <= 65535;
}
