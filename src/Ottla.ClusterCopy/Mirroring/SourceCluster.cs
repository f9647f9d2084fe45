using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Clusters;
using Ottla.Client.Consuming;
using Ottla.Client.Settings;
using Ottla.ClusterCopy.Mirroring.Model;
using Ottla.ClusterCopy.Ordering;
using Ottla.ClusterCopy.State;
using Ottla.Configuration.Effective;
using Ottla.Protocol.Primitives;
using Ottla.Schemas.Remote;
using Ottla.Security.Settings;

namespace Ottla.ClusterCopy.Mirroring;

/// <summary>
/// One broker's connections to a mirror's source. Thread-safe. Failures are <see cref="BrokerException"/>s.
/// </summary>
/// <remarks>
/// The source is the cluster that the mirror copies from. The client is created on first use, so a missing key store or
/// secret is retried like an unreachable source.
/// </remarks>
public sealed class SourceCluster(MirrorDefinition definition, MirrorHost host) : IDisposable
{
    private const string RegistryUrlName = "schema.registry.url";

    /// <summary>
    /// The timeout is short because an operator's command must wait for a running periodic sync. A call that times out
    /// is repeated by the next sync.
    /// </summary>
    private const int ApiTimeoutMsMax = 10_000;

    /// <summary>
    /// The name suffixes of the properties that may refer to a config provider. Other properties may not, because error
    /// messages quote their values, and would thus reveal what the provider returns.
    /// </summary>
    private static readonly string[] _secretSuffixes =
    [
        "password",
        "secret",
        ".jaas.config",
        ".key",
        ".token",
        ".user.info",
        ".certificates",
        ".certificate.chain",
    ];

    private readonly Lock _gate = new();
    private AdminClient? _admin;

    public AdminClient Admin
    {
        get
        {
            lock (_gate)
                return _admin ??= CreateFromProperties(CreateAdminClient);
        }
    }

    internal Cluster Cluster => Admin.Calls.Cluster;

    private string? RegistryUrl => definition.Source.GetValueOrDefault(RegistryUrlName)?.Trim();

    public RegistryClient CreateRegistryClient() =>
        OpenRegistry(RegistryUrl ?? throw Invalid($"Copying schemas needs {RegistryUrlName}."));

    /// <summary>
    /// Returns the registry that the properties name, or else the source's built-in one if it has been used.
    /// </summary>
    /// <exception cref="RegistryException">There may be a registry, but the mirror can use none.</exception>
    public async Task<RegistryClient?> FindRegistry(CancellationToken cancellation)
    {
        if (RegistryUrl is null && Cluster.Metadata.Topic(RegistryLocator.Topic) is null)
            return null;
        return await new RegistryLocator(RegistryUrl, OpenRegistry)
            .FindIfAny(Admin, cancellation)
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Reads the metadata of the topics (null for all), and checks that it comes from the same cluster as before.
    /// </summary>
    public async Task<ClusterMetadata> FetchMetadata(
        IReadOnlyCollection<string>? topics,
        CancellationToken cancellation
    )
    {
        var metadata = await Cluster
            .Retry(
                "metadata",
                Cluster.Options.ApiTimeoutMs,
                token => Cluster.Refresh(topics, autoCreate: false, token),
                cancellation
            )
            .ConfigureAwait(false);
        // The stored cluster ID is empty while the mirror is being created, so there is nothing to compare yet.
        if (definition.SourceClusterId == "" || definition.SourceClusterId == metadata.ClusterId)
            return metadata;
        throw new BrokerException(
            ErrorCode.InconsistentClusterId,
            $"The source's address belongs to cluster {metadata.ClusterId}, but the mirror was created for {definition.SourceClusterId}."
        );
    }

    /// <summary>
    /// Reads the high watermarks, or the last stable offsets for read_committed. Throws if any partition fails.
    /// </summary>
    public async Task<Dictionary<TopicPartition, long>> ReadEndOffsets(
        IEnumerable<TopicPartition> partitions,
        IsolationLevel isolation,
        CancellationToken cancellation
    )
    {
        var offsets = new PartitionOffsets(Admin, waitsForLeaders: true, cancellation);
        var reading =
            isolation == IsolationLevel.ReadCommitted
                ? offsets.ReadLastStableOffsets(partitions)
                : offsets.ReadHighWatermarks(partitions);
        var ends = await reading.ConfigureAwait(false);
        foreach (var (partition, error) in offsets.Failures)
            BrokerException.ThrowIf(
                error,
                $"The source does not return the offsets of {partition}: {error.ProtocolName()}."
            );
        return ends;
    }

    /// <summary>Lists offsets without waiting for partitions that have no leader.</summary>
    public PartitionOffsets CreateFailFastOffsetReader(CancellationToken cancellation) =>
        new(Admin, waitsForLeaders: false, cancellation);

    public void Dispose()
    {
        lock (_gate)
            _admin?.Dispose();
    }

    private static BrokerException Invalid(string why) =>
        new(ErrorCode.InvalidConfig, $"The source's properties cannot be used. {why}");

    private RegistryClient OpenRegistry(string url) =>
        CreateFromProperties(properties => new RegistryClient(
            RegistryEndpoint.From(url, properties.GetValueOrDefault, host.Security),
            host.Platform
        ));

    private AdminClient CreateAdminClient(Dictionary<string, string> properties)
    {
        properties.TryAdd("client.id", $"{MirrorHost.ClientId}-{host.BrokerId}");
        var options = ClientOptions.From(new ClientSettings(properties) { SecurityEnvironment = host.Security });
        return new AdminClient(
            options with
            {
                ApiTimeoutMs = Math.Min(options.ApiTimeoutMs, ApiTimeoutMsMax),
                RecordMemory = host.FetcherMemory,
            },
            host.Platform
        );
    }

    /// <summary>
    /// Resolves the config provider references in the source's properties, and builds a client from the result. Invalid
    /// properties cause an INVALID_CONFIG error.
    /// </summary>
    private T CreateFromProperties<T>(Func<Dictionary<string, string>, T> build)
    {
        try
        {
            return build(
                definition.Source.ToDictionary(
                    property => property.Key,
                    property => ResolveReference(property.Key, property.Value).Trim()
                )
            );
        }
        catch (Exception invalid) when (invalid is SettingException or SecurityConfigException)
        {
            // A message that names a property from a config provider may quote the secret, so it is replaced.
            var referencingNames = definition
                .Source.Where(property => ConfigProviderReferences.IsReference(property.Value))
                .Select(property => property.Key);
            var secretName = referencingNames.FirstOrDefault(name =>
                invalid.Message.Contains(name, StringComparison.Ordinal)
            );
            var reason = secretName is null
                ? invalid.Message
                : $"{secretName} is invalid with the value from its config provider.";
            throw Invalid($"On broker {host.BrokerId}: {reason}");
        }
    }

    private string ResolveReference(string name, string value)
    {
        if (!ConfigProviderReferences.IsReference(value))
            return value;
        if (!Array.Exists(_secretSuffixes, suffix => name.EndsWith(suffix, StringComparison.Ordinal)))
            throw Invalid(
                $"{name} cannot refer to a config provider. Only passwords, keys, certificates and tokens can."
            );
        // A value that comes back unchanged has not been resolved.
        if (host.ResolveConfigReferences(value) is { } resolved && resolved != value)
            return resolved;
        throw Invalid(
            $"{name} has a reference that the config.providers in the properties file of broker {host.BrokerId} do not resolve."
        );
    }
}
