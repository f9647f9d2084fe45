using Microsoft.Extensions.Logging;
using Ottla.Configuration.Settings;
using Ottla.Runtime.Loops;
using Ottla.Runtime.Network;

namespace Ottla.Broker.Quotas;

/// <summary>
/// The connection limit of an address: `max.connections.per.ip`, or an override for the address or its host name.
/// </summary>
/// <remarks>
/// Guarded by the lock of <see cref="ConnectionAdmission"/>. Names are resolved in the background, and the last result
/// applies meanwhile, so no connection waits for DNS. Kafka resolves each name once and uses its first address. Ottla
/// uses all addresses and resolves again after a minute, because a restarted container gets a new one.
/// </remarks>
/// <param name="transport">Resolves host names.</param>
/// <param name="time">The clock.</param>
/// <param name="log">Logs names that cannot be resolved.</param>
/// <param name="fault">Receives unexpected exceptions.</param>
internal sealed partial class HostLimits(ITransport transport, TimeProvider time, ILogger log, Action<Exception> fault)
{
    private static readonly TimeSpan ResolveInterval = TimeSpan.FromMinutes(1);

    private IReadOnlyDictionary<string, int>? _resolvedOverrides;
    private long _resolvedAt;
    private volatile Dictionary<string, string> _namesByAddress = [];

    /// <summary>
    /// The names that the last attempt could not resolve. They are not logged again while they keep failing.
    /// </summary>
    private volatile IReadOnlyList<string> _unresolved = [];

    public int ConnectionsMaxOf(string address, NetworkSettings settings)
    {
        var overrides = settings.MaxConnectionsPerIpOverrides;
        if (overrides.Count == 0)
            return settings.MaxConnectionsPerIp;
        ResolveIfStale(overrides);
        if (overrides.TryGetValue(address, out var limit))
            return limit;
        return _namesByAddress.TryGetValue(address, out var name) && overrides.TryGetValue(name, out limit)
            ? limit
            : settings.MaxConnectionsPerIp;
    }

    /// <summary>Starts resolving the host names, unless the same overrides were resolved recently.</summary>
    public void ResolveIfStale(IReadOnlyDictionary<string, int> overrides)
    {
        if (overrides.Count == 0)
            return;
        var isFresh =
            ReferenceEquals(overrides, _resolvedOverrides) && time.GetElapsedTime(_resolvedAt) < ResolveInterval;
        if (isFresh)
            return;
        (_resolvedOverrides, _resolvedAt) = (overrides, time.GetTimestamp());
        // The lookup is not awaited. It runs without the lock, and publishes its results through the volatile fields.
        Unawaited.Watch(Resolve([.. overrides.Keys]), fault);
    }

    private async Task Resolve(IReadOnlyList<string> names)
    {
        var namesByAddress = new Dictionary<string, string>(StringComparer.Ordinal);
        var unresolved = new List<string>();
        foreach (var name in names)
        {
            var addresses = await transport.AddressesOf(name).ConfigureAwait(false);
            foreach (var address in addresses)
                namesByAddress[address] = name;
            if (addresses.Count > 0)
                continue;
            unresolved.Add(name);
            if (!_unresolved.Contains(name))
                LogUnknown(log, name);
        }

        (_namesByAddress, _unresolved) = (namesByAddress, unresolved);
    }

    [LoggerMessage(
        EventId = 1106,
        Level = LogLevel.Warning,
        Message = "Cannot resolve {Host} in max.connections.per.ip.overrides: its limit is ignored until it resolves. Correct the name, or use an IP address"
    )]
    private static partial void LogUnknown(ILogger logger, string host);
}
