using Microsoft.Extensions.Logging;
using Ottla.Configuration.Settings;
using Ottla.Runtime.Loops;
using Ottla.Runtime.Network;

namespace Ottla.Broker.Quotas;

/// <summary>How many connections an address may have: `max.connections.per.ip`, or what its overrides say of it or of a name that it has.</summary>
/// <remarks>
/// Owned by the lock of <see cref="ConnectionAdmission"/>. Nobody waits for a resolver: names are looked up behind the back of those who connect, and what
/// was last known of them holds meanwhile. Kafka looks them up once and takes their first address; here it is all addresses, and again after a minute, for
/// a container that is started anew has another.
/// </remarks>
/// <param name="transport">Knows names.</param>
/// <param name="time">The clock.</param>
/// <param name="log">Hears of names that nobody knows.</param>
/// <param name="fault">Gets what is a bug.</param>
internal sealed partial class HostLimits(ITransport transport, TimeProvider time, ILogger log, Action<Exception> fault)
{
    private static readonly TimeSpan HoldsFor = TimeSpan.FromMinutes(1);

    private IReadOnlyDictionary<string, int>? _askedFor;
    private long _askedAt;
    private volatile Dictionary<string, string> _nameOf = [];
    private volatile IReadOnlyList<string> _unknown = [];

    public int MaxOf(string address, NetworkSettings now)
    {
        var overrides = now.MaxConnectionsPerIpOverrides;
        if (overrides.Count == 0) return now.MaxConnectionsPerIp;
        Learn(overrides);
        if (overrides.TryGetValue(address, out var own)) return own;
        return _nameOf.TryGetValue(address, out var name) && overrides.TryGetValue(name, out own) ? own : now.MaxConnectionsPerIp;
    }

    /// <summary>Has the names looked up, unless that was done of late.</summary>
    public void Learn(IReadOnlyDictionary<string, int> overrides)
    {
        if (overrides.Count == 0 || (ReferenceEquals(overrides, _askedFor) && time.GetElapsedTime(_askedAt) < HoldsFor)) return;
        (_askedFor, _askedAt) = (overrides, time.GetTimestamp());
        Unawaited.Watch(LookUp([.. overrides.Keys]), fault);
    }

    private async Task LookUp(IReadOnlyList<string> names)
    {
        var nameOf = new Dictionary<string, string>(StringComparer.Ordinal);
        var unknown = new List<string>();
        foreach (var name in names)
        {
            var addresses = await transport.AddressesOf(name).ConfigureAwait(false);
            foreach (var address in addresses) nameOf[address] = name;
            if (addresses.Count > 0) continue;
            unknown.Add(name);
            if (!_unknown.Contains(name)) LogUnknown(log, name);
        }

        (_nameOf, _unknown) = (nameOf, unknown);
    }

    [LoggerMessage(EventId = 1106, Level = LogLevel.Warning, Message =
        "Cannot resolve {Host} in max.connections.per.ip.overrides: its limit is ignored until it resolves. Correct the name, or use an IP address")]
    private static partial void LogUnknown(ILogger logger, string host);
}
