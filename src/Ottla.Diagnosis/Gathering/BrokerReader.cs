using System.Text.RegularExpressions;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Configuration.Settings;
using Ottla.Diagnosis.NodePages;
using Ottla.Diagnosis.Snapshots;
using Ottla.Protocol.Primitives;

namespace Ottla.Diagnosis.Gathering;

/// <summary>
/// Reads what only one broker can report for a diagnosis (`ottla doctor`): its configs, status and disks. The results
/// are stored in the broker's snapshot.
/// </summary>
/// <remarks>
/// A failed read does not throw. The scope records it as a skipped check, using the description and the ACL that the
/// call names. The failure of a required read fails the diagnosis, and that of an optional read is only a warning.
/// </remarks>
internal sealed class BrokerReader(ReadScope scope, BrokerSnapshot broker)
{
    private const string SlowSamplePrefix = "ottla_log_directory_slow{logDirectory=\"";

    /// <summary>Every Ottla broker reports this config, so its absence identifies Apache Kafka.</summary>
    public const string OttlaOnlyConfigName = Configuration.Effective.InternalTopicTarget.ConfigName;

    private static readonly TimeSpan _metricsTimeout = TimeSpan.FromSeconds(3);

    /// <summary>The configs that the diagnosis uses.</summary>
    private static readonly string[] _configNames =
    [
        OwnConfig.HttpListenerName,
        OttlaOnlyConfigName,
        DoctorSettings.SilenceName,
        .. TopicRules.Names,
        "auto.create.topics.enable",
        "auto.leader.rebalance.enable",
        "follower.replication.throttled.rate",
        "group.max.session.timeout.ms",
        "group.max.size",
        "group.min.session.timeout.ms",
        "leader.replication.throttled.rate",
        "log.cleaner.enable",
        "log.cleaner.threads",
        "log.retention.check.interval.ms",
        "min.insync.replicas",
        "offset.metadata.max.bytes",
        "offsets.retention.minutes",
        "offsets.topic.replication.factor",
        "transaction.max.timeout.ms",
        "transaction.state.log.replication.factor",
    ];

    /// <summary>
    /// Checks that the advertised address is reachable, and that this broker of this cluster responds there.
    /// </summary>
    public Task Probe() => scope.RunRequiredRead($"broker {broker.Id}", RequiredPermission.DescribeCluster, async () =>
        {
            (string ClusterId, int BrokerId)? expectedIdentity = scope.Cluster.Metadata.ClusterId is { } clusterId
                ? (clusterId, broker.Id)
                : null;
            broker.Probe = await AddressProber.Probe(
                broker.Node.Address,
                expectedIdentity,
                scope.Platform,
                scope.Cluster.Options.ProbeTimeoutMs,
                scope.Deadline
            );
            if (!broker.IsReachable)
                scope.SkipCheck(
                    $"the disks, clients and groups of broker {broker.Id}",
                    $"broker {broker.Id} is unreachable"
                );
        });

    public Task ReadConfigs() =>
        scope.RunRequiredRead(
            "damaged logs, demotions, the brokers' limits and the topic policy",
            RequiredPermission.DescribeClusterConfigs,
            async () =>
            {
                var resource = new ConfigResource(ConfigResourceType.Broker, $"{broker.Id}");
                var described = (await scope.Admin.DescribeConfigs([resource], _configNames, scope.Deadline))[0];
                BrokerException.ThrowIf(described.Error, described.Message);
                broker.Configs = new ConfigValues(described.Entries);
                if (broker.Configs.Entry(OttlaOnlyConfigName) is not null)
                    await ReadStatus();
            }
        );

    public Task ReadDirectories() =>
        scope.RunRequiredRead("log directories", RequiredPermission.DescribeCluster, async () =>
        {
            var directoriesByBroker = await scope.Admin.Replicas.DescribeLogDirs([broker.Id], of: null, scope.Deadline);
            var directories = directoriesByBroker[broker.Id];
            broker.ReplicaBytes = SizesOf(directories);
            broker.Directories = directories;
        });

    /// <summary>Leaves out the copies that moves between log directories are building.</summary>
    public static Dictionary<TopicPartition, long> SizesOf(IEnumerable<LogDirDescription> directories) =>
        directories
            .SelectMany(directory => directory.Replicas)
            .Where(replica => !replica.IsFuture)
            .DistinctBy(replica => replica.Partition)
            .ToDictionary(replica => replica.Partition, replica => replica.Bytes);

    /// <summary>
    /// Kafka's protocol does not report slow disks, so this reads the broker's metrics. It is normal that they are
    /// unreachable from a client's machine.
    /// </summary>
    public async Task ReadSlowDirectories()
    {
        if (NodeSite.Of(broker.Configs.Text(OwnConfig.HttpListenerName), broker.Node.Host) is not { } httpListener)
            return;
        var tls = httpListener.IsHttps ? scope.Platform.Security?.Tls?.Invoke() : null;
        // An HTTPS listener cannot be read without TLS settings: the access token would be sent unencrypted.
        if (httpListener.IsHttps && tls is null)
            return;

        using var timeout = new CancellationTokenSource(_metricsTimeout, scope.Platform.Time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, scope.Deadline);
        try
        {
            var page = await NodePage.Get(
                scope.Platform.Transport,
                httpListener.Address,
                "/metrics?" + NodePage.DefaultMetricNames,
                MetricSamples.PageBytesMax,
                tls,
                scope.Cluster.Options.MetricsToken,
                linked.Token
            );
            // The header shows that the page comes from this broker, and not from another process at that address.
            var expectedIdentity = $"{scope.Cluster.Metadata.ClusterId}/{broker.Id}";
            if (!page.IsOk || !page.HasHeader(NodePage.IdentityHeader, expectedIdentity))
                return;

            if (scope.Cluster.Options.KeepsMetrics)
                broker.MetricsPage = page.Body;
            var slow = MetricSamples
                .Of(page)
                .Where(sample =>
                    sample.Value == "1" && sample.Name.StartsWith(SlowSamplePrefix, StringComparison.Ordinal)
                );
            broker.SlowDirectories = [.. slow.Select(sample => DirectoryLabelOf(sample.Name))];
        }
        catch (Exception failed) when (failed is IOException or OperationCanceledException)
        {
            // The metrics are optional. If a disk stays slow, the controller moves leadership away from the broker, and
            // that is reported as an alert.
        }
    }

    private async Task ReadStatus()
    {
        var result = await scope.Admin.DescribeStatus(broker.Id, isHealthOnly: false, scope.Deadline);
        BrokerException.ThrowIf(result.Error, result.Message);
        broker.Status = result.Status;
        if (!result.IsComplete)
            scope.SkipCheck(
                "the brokers' limits, coordinators and past damage",
                "a broker runs an older release than this tool"
            );
    }

    /// <summary>Extracts `/data` from `ottla_log_directory_slow{logDirectory="/data"}`.</summary>
    private static string DirectoryLabelOf(string sampleName)
    {
        const string suffix = "\"}";
        return Regex.Unescape(sampleName[SlowSamplePrefix.Length..^suffix.Length]);
    }
}
