using Ottla.Configuration.Effective;

namespace Ottla.Configuration.Settings;

/// <summary>
/// A listener's own `max.connections` and `max.connection.creation.rate`. An unset limit is int.MaxValue.
/// </summary>
public readonly record struct ListenerLimits(int MaxConnections, int MaxCreationRate);

/// <summary>Sockets and connections.</summary>
public sealed class NetworkSettings
{
    private readonly EffectiveConfig _config;

    internal NetworkSettings(ConfigReader reader)
    {
        _config = reader.Config;
        RequestMaxBytes = reader.Int("socket.request.max.bytes");
        ListenBacklog = reader.Int("socket.listen.backlog.size");
        SendBufferBytes = reader.SocketBufferBytes("socket.send.buffer.bytes");
        ReceiveBufferBytes = reader.SocketBufferBytes("socket.receive.buffer.bytes");
        ConnectionsMaxIdleMs = reader.Long("connections.max.idle.ms");
        MaxConnections = reader.Int("max.connections");
        MaxConnectionsPerIp = reader.Int("max.connections.per.ip");
        MaxConnectionsPerIpOverrides = ReadOverrides(reader.Text("max.connections.per.ip.overrides"), out _) ?? [];
        MaxConnectionCreationRate = reader.Int("max.connection.creation.rate");
        QuotaWindowNum = reader.Int("quota.window.num");
        QuotaWindowSizeSeconds = reader.Int("quota.window.size.seconds");
        QueuedMaxRequestBytes = reader.Long("queued.max.request.bytes");
    }

    public int RequestMaxBytes { get; }

    public int ListenBacklog { get; }

    /// <summary>-1: tuned by the operating system.</summary>
    public int SendBufferBytes { get; }

    /// <summary>-1: tuned by the operating system.</summary>
    public int ReceiveBufferBytes { get; }

    /// <summary>The idle timeout of a connection. A negative value disables it.</summary>
    public long ConnectionsMaxIdleMs { get; }

    public int MaxConnections { get; }

    public int MaxConnectionsPerIp { get; }

    /// <summary>
    /// The connection limits of individual hosts, keyed by the host name or address as it is written in the config.
    /// </summary>
    public IReadOnlyDictionary<string, int> MaxConnectionsPerIpOverrides { get; }

    /// <summary>The maximum number of new connections per second.</summary>
    public int MaxConnectionCreationRate { get; }

    /// <summary>Samples over which the rates of clients and connections are measured.</summary>
    public int QuotaWindowNum { get; }

    public int QuotaWindowSizeSeconds { get; }

    /// <summary>`queued.max.request.bytes`, or -1 if that config sets no limit.</summary>
    public long QueuedMaxRequestBytes { get; }

    public ListenerLimits OfListener(string listener) =>
        new(OfListener(listener, "max.connections"), OfListener(listener, "max.connection.creation.rate"));

    private int OfListener(string listener, string name) =>
        _config.ListenerValueOf(listener, name) is { } value ? value.AsInt() : int.MaxValue;

    /// <summary>Parses `host:count,...`. On an error, returns null and the invalid item.</summary>
    internal static Dictionary<string, int>? ReadOverrides(string? text, out string? invalidItem)
    {
        invalidItem = null;
        var overrides = new Dictionary<string, int>(StringComparer.Ordinal);
        var items = (text ?? "").Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        foreach (var item in items)
        {
            var colon = item.LastIndexOf(':');
            if (colon < 1 || !int.TryParse(item.AsSpan(colon + 1), out var count))
            {
                invalidItem = item;
                return null;
            }

            overrides[item[..colon].Trim()] = count;
        }

        return overrides;
    }
}
