using Ottla.Metadata.Image;

namespace Ottla.Metadata.Quotas;

/// <summary>The types of client quota.</summary>
public enum QuotaKind
{
    /// <summary><c>producer_byte_rate</c>, in bytes per second.</summary>
    Produce,

    /// <summary><c>consumer_byte_rate</c>, in bytes per second.</summary>
    Fetch,

    /// <summary><c>request_percentage</c>, as a percentage of one thread's time.</summary>
    RequestTime,

    /// <summary><c>controller_mutation_rate</c>, in partitions per second (KIP-599).</summary>
    Mutations,
}

/// <summary>
/// The clients that share a quota: a user, a client ID, or a combination of both. Null matches any value.
/// </summary>
public readonly record struct QuotaSubject(string? User, string? ClientId);

/// <summary>The quota that applies to a client, and the clients that share it.</summary>
public readonly record struct QuotaLimit(QuotaSubject Subject, double PerSecond);

/// <summary>
/// Finds the quota that applies to a client. The first match of eight precedence levels wins, from user plus client ID
/// down to the default client ID (KIP-55).
/// </summary>
/// <remarks>Immutable and thread-safe. A new table is built when quotas change.</remarks>
public sealed class ClientQuotaTable
{
    /// <summary>
    /// Stands for the name of a default entity in the lookup keys. A client that uses this as its actual name gains
    /// nothing: it gets the default quota.
    /// </summary>
    private const string DefaultEntity = "\0";

    /// <summary>The config names, indexed by <see cref="QuotaKind"/>.</summary>
    private static readonly string[] _configNames =
    [
        "producer_byte_rate",
        "consumer_byte_rate",
        "request_percentage",
        "controller_mutation_rate",
    ];

    /// <summary>The limits of each <see cref="QuotaKind"/>; null for a kind that has none.</summary>
    private readonly Dictionary<QuotaSubject, double>?[] _limitsByKind;
    private readonly Dictionary<string, double> _connectionRates;

    private ClientQuotaTable(
        Dictionary<QuotaSubject, double>?[] limitsByKind,
        Dictionary<string, double> connectionRates
    ) => (_limitsByKind, _connectionRates) = (limitsByKind, connectionRates);

    /// <summary>A table without quotas.</summary>
    public static ClientQuotaTable Empty { get; } = new(new Dictionary<QuotaSubject, double>?[_configNames.Length], []);

    public static ClientQuotaTable Of(ClientQuotasImage image)
    {
        var limitsByKind = new Dictionary<QuotaSubject, double>?[_configNames.Length];
        var connectionRates = new Dictionary<string, double>(StringComparer.Ordinal);
        foreach (var (entity, values) in image.ByEntity)
        {
            var user = NameIn(entity, "user");
            var client = NameIn(entity, "client-id");
            var ip = NameIn(entity, "ip");
            if (ip is not null)
            {
                if (values.TryGetValue("connection_creation_rate", out var rate))
                    connectionRates[ip] = rate;
                continue;
            }

            for (var kind = 0; kind < _configNames.Length; kind++)
            {
                if (!values.TryGetValue(_configNames[kind], out var limit))
                    continue;

                var limits = limitsByKind[kind] ??= [];
                limits[new QuotaSubject(user, client)] = limit;
            }
        }

        return new(limitsByKind, connectionRates);
    }

    /// <summary>
    /// Returns the entity's name of this type, which may be <see cref="DefaultEntity"/>, or null if the entity has no
    /// part of this type.
    /// </summary>
    private static string? NameIn(QuotaEntity entity, string entityType)
    {
        string? found = null;
        foreach (var (type, name) in entity.Parts)
        {
            if (type == entityType)
                found = name ?? DefaultEntity;
        }

        return found;
    }

    /// <summary>Whether any quota of this kind is set.</summary>
    public bool Has(QuotaKind kind) => _limitsByKind[(int)kind] is not null;

    /// <summary>Returns the client's quota, or null if it has none.</summary>
    public QuotaLimit? Find(QuotaKind kind, string user, string clientId)
    {
        if (_limitsByKind[(int)kind] is not { } limits)
            return null;

        // A default quota applies to each user or client separately, so the result always has the actual names.
        var userAndClient = new QuotaSubject(user, clientId);
        var userOnly = new QuotaSubject(user, ClientId: null);
        var clientOnly = new QuotaSubject(User: null, clientId);

        // In order of precedence: this user, the default user, then no user. Within each: this client ID, the default
        // client ID, then no client ID.
        return Lookup(user, clientId, sharedBy: userAndClient)
            ?? Lookup(user, DefaultEntity, sharedBy: userAndClient)
            ?? Lookup(user, configuredClientId: null, sharedBy: userOnly)
            ?? Lookup(DefaultEntity, clientId, sharedBy: userAndClient)
            ?? Lookup(DefaultEntity, DefaultEntity, sharedBy: userAndClient)
            ?? Lookup(DefaultEntity, configuredClientId: null, sharedBy: userOnly)
            ?? Lookup(configuredUser: null, clientId, sharedBy: clientOnly)
            ?? Lookup(configuredUser: null, DefaultEntity, sharedBy: clientOnly);

        QuotaLimit? Lookup(string? configuredUser, string? configuredClientId, QuotaSubject sharedBy) =>
            limits.TryGetValue(new QuotaSubject(configuredUser, configuredClientId), out var perSecond)
                ? new QuotaLimit(sharedBy, perSecond)
                : null;
    }

    /// <summary>
    /// Returns the allowed new connections per second from an address (KIP-612), or null if there is no limit.
    /// </summary>
    public double? ConnectionRate(string address)
    {
        if (_connectionRates.Count == 0)
            return null;
        if (_connectionRates.TryGetValue(address, out var rate))
            return rate;

        return _connectionRates.TryGetValue(DefaultEntity, out rate) ? rate : null;
    }
}
