using Microsoft.Extensions.Logging;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Clusters;
using Ottla.Client.Consuming;
using Ottla.Client.Producing;
using Ottla.Console.Http;
using Ottla.Console.Subjects;
using Ottla.Diagnosis;
using Ottla.Diagnosis.Findings;
using Ottla.Diagnosis.Gathering;
using Ottla.Diagnosis.Snapshots;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using Ottla.RecordSets.Reading;
using Ottla.Runtime;
using Ottla.Runtime.Platform;

namespace Ottla.Console.Clusters;

/// <summary>
/// The web console's Kafka clients and cached metadata for one identity, which is either a user who logged in as a
/// Kafka principal, or the console's own credentials.
/// </summary>
/// <remarks>It is thread-safe. All HTTP requests share one admin client, which is created on first use.</remarks>
internal sealed partial class ConsoleCluster(ConsoleOptions options, ILogger log)
{
    /// <summary>Longer than a healthy cluster needs, and short enough for a user who waits for a page.</summary>
    private const int ApiTimeoutMs = 8_000;

    /// <summary>
    /// The maximum fetch response size of a search. Many searches may run, and each buffers two responses per leader.
    /// </summary>
    public static readonly int SearchFetchMaxBytes = Math.Min(
        8 << 20,
        new MemoryBudget(ProcessMemory.HeapBytesMax).ReceivedFetchBytes
    );

    private static readonly TimeSpan _optionalDataTimeout = TimeSpan.FromSeconds(1);

    private AdminClient? _admin;
    private readonly CachedRequest<ClusterMetadata> _metadata = new(options.Platform.Time);

    // Large metadata responses leave much garbage. Once responses with 10,000 partitions in total have been read, this
    // triggers a garbage collection after 20 seconds without another response. An open page polls more often than that,
    // so the collection does not pause the process while the page is being viewed.
    private readonly LoadingGarbage _garbageCollectionTrigger = new(
        options.Platform.Time,
        ProcessMemory.GiveBackIfOwnProcess,
        most: 10_000,
        TimeSpan.FromSeconds(20)
    );

    public bool IsReadOnly => options.IsReadOnly;

    public ConsoleRegistry? Registry => options.Registry;

    public TimeProvider Time => options.Platform.Time;

    /// <summary>The results of the `ottla doctor` checks, which several pages show.</summary>
    public DiagnosisCache Diagnosis =>
        LazyInitializer.EnsureInitialized(ref field, () => new DiagnosisCache(CreateDiagnosis, Time, ReportFault));

    /// <summary>Raised for each new metadata response, in their order.</summary>
    public event Action<ClusterMetadata>? MetadataFetched;

    /// <summary>
    /// The shared admin client. If creating it fails, as it does while a starting node has no address yet, the next use
    /// retries.
    /// </summary>
    public AdminClient Admin => LazyInitializer.EnsureInitialized(ref _admin, CreateAdmin);

    /// <summary>
    /// The groups that the user was not allowed to describe. Lists show them without details. Opening a group's page
    /// retries.
    /// </summary>
    public RecentDenials DeniedGroups { get; } = new(options.Platform.Time);

    /// <summary>The user's authorized operations, or null if the console connects without credentials.</summary>
    public UserRightsLookup? Rights =>
        options.Connection?.Security is null
            ? null
            : LazyInitializer.EnsureInitialized(ref field, () => new UserRightsLookup(() => Admin, Time));

    /// <summary>False only if the user is known to lack this right on the cluster.</summary>
    public async Task<bool> IsAllowedOnCluster(AclOperation operation)
    {
        try
        {
            if (Rights is null)
                return true;
            var granted = await Rights.GetClusterRights().ConfigureAwait(false);
            return granted.Allows(operation);
        }
        catch (BrokerException)
        {
            return true;
        }
    }

    /// <summary>Creates a consumer without a group, which neither commits offsets nor creates topics.</summary>
    /// <param name="admitsResponse">
    /// Receives the size of a response, and returns whether there is memory to buffer it.
    /// </param>
    public Consumer CreateConsumer(
        IsolationLevel isolation,
        bool showsAborted,
        Func<int, bool>? admitsResponse = null,
        Action<UnreadableBatch>? onUnreadableBatch = null
    ) =>
        new(
            BuildClientOptions(options) with
            {
                AdmitsAnswer = admitsResponse,
            },
            new ConsumerOptions
            {
                AutoCommit = false,
                AllowAutoCreateTopics = false,
                IsolationLevel = isolation,
                AutoOffsetReset = AutoOffsetReset.Earliest,
                ShowsAborted = showsAborted,
                OnUnreadableBatch = onUnreadableBatch,
                FetchMaxBytes = SearchFetchMaxBytes,
            },
            options.Platform
        );

    /// <summary>Creates a consumer for a <see cref="RecordScan"/>, which fails instead of skipping records.</summary>
    public Consumer CreateScanConsumer(IsolationLevel isolation, bool showsAborted, Func<int, bool> admitsResponse) =>
        new(
            BuildClientOptions(options) with
            {
                AdmitsAnswer = admitsResponse,
            },
            RecordScan.OptionsFor(isolation, showsAborted) with
            {
                FetchMaxBytes = SearchFetchMaxBytes,
            },
            options.Platform
        );

    public Producer CreateProducer(int requestBytesMax = 1 << 20, CompressionType compression = CompressionType.None) =>
        new(
            BuildClientOptions(options),
            new ProducerOptions
            {
                LingerMs = 0,
                MaxBlockMs = ApiTimeoutMs,
                DeliveryTimeoutMs = 2 * ApiTimeoutMs,
                MaxRequestSizeBytes = requestBytesMax,
                Compression = compression,
            },
            options.Platform
        );

    /// <summary>
    /// Returns the brokers and all topics. It is cached for a second, because 10,000 topics take about 4 MB.
    /// </summary>
    public Task<ClusterMetadata> GetMetadata(CancellationToken cancellation) =>
        _metadata.Get(FetchMetadata, cancellation);

    public void Close()
    {
        _admin?.Dispose();
        Diagnosis.Dispose();
    }

    /// <summary>Clears the cached metadata, so that the next page shows a change made through the console.</summary>
    public void InvalidateMetadata() => _metadata.Invalidate();

    /// <summary>Looks up the partitions' offsets for a timestamp. Partitions without a leader are omitted.</summary>
    public async Task<IReadOnlyDictionary<TopicPartition, Offset>> ListOffsets(
        IEnumerable<TopicPartition> partitions,
        long timestamp,
        CancellationToken cancellation,
        IsolationLevel isolation = IsolationLevel.ReadUncommitted
    )
    {
        var timestamps = partitions.ToDictionary(partition => partition, _ => timestamp);
        if (timestamps.Count == 0)
            return new Dictionary<TopicPartition, Offset>();
        var found = await Admin.ListAvailableOffsets(timestamps, isolation, cancellation).ConfigureAwait(false);
        return found
            .Where(pair => pair.Value.Error == ErrorCode.None)
            .ToDictionary(pair => pair.Key, pair => pair.Value.Offset);
    }

    /// <summary>
    /// Queries each leader separately, so that an unresponsive broker leaves out only its own partitions.
    /// </summary>
    public async Task<Dictionary<TopicPartition, Offset>> ListOffsetsByLeader(
        IEnumerable<IGrouping<int, TopicPartition>> partitionsByLeader,
        long timestamp,
        CancellationToken cancellation
    )
    {
        var requests = partitionsByLeader.Select(leader =>
            AwaitOptionalData(ListOffsets(leader, timestamp, cancellation))
        );
        var responses = await Task.WhenAll(requests).ConfigureAwait(false);
        // OfType skips the null results of the leaders that did not respond.
        return responses
            .OfType<IReadOnlyDictionary<TopicPartition, Offset>>()
            .SelectMany(response => response)
            .ToDictionary();
    }

    /// <summary>
    /// Awaits optional data. Returns null after a broker error or a short timeout, so that one unresponsive broker does
    /// not delay a page.
    /// </summary>
    public async Task<T?> AwaitOptionalData<T>(Task<T> request)
        where T : class
    {
        try
        {
            return await request.WaitAsync(_optionalDataTimeout, Time).ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is TimeoutException or BrokerException)
        {
            return null;
        }
    }

    /// <summary>Returns the leader of the metadata quorum, or -1 if it is unknown.</summary>
    /// <remarks>
    /// The controller ID in Metadata is valid only without KRaft. With KRaft, Apache Kafka returns a random broker to
    /// spread the load.
    /// </remarks>
    public async Task<int> FindActiveController(ClusterMetadata metadata, CancellationToken cancellation)
    {
        try
        {
            return (await Admin.Quorum.Describe(cancellation).ConfigureAwait(false)).LeaderId;
        }
        catch (BrokerException refused)
        {
            return refused.Code == ErrorCode.UnsupportedVersion ? metadata.ControllerId : -1;
        }
    }

    private AdminClient CreateAdmin()
    {
        // The filter fails reads locally if the brokers would deny them.
        var clientOptions = BuildClientOptions(options) with
        {
            AdminFilter = Rights is null ? null : new DeniedReadFilter(Rights, GetMetadata, Time).Filter,
        };
        return new AdminClient(clientOptions, options.Platform);
    }

    private ClusterDiagnosis CreateDiagnosis()
    {
        // The Asking callback records the last Kafka request of the current HTTP request. The diagnosis runs in the
        // background and belongs to no HTTP request, so it gets no such callback.
        var connection = Admin.Calls.Options with { Asking = null };

        // Findings suggest command lines. On a secured cluster, these name a placeholder for the user's properties
        // file.
        var configFile = connection.Security is null ? null : "client.properties";
        var commands = new Commands(string.Join(',', connection.BootstrapServers), configFile);
        return new ClusterDiagnosis(
            connection,
            options.Platform,
            new DiagnosisOptions(commands)
            {
                IsRepeated = true,
                MetricsToken = options.MetricsToken,
                Connect = options.Connect,
            }
        );
    }

    private async Task<ClusterMetadata> FetchMetadata()
    {
        // Other callers may share this request, so the first caller's token must not cancel it.
        var metadata = await Admin.DescribeAll(CancellationToken.None).ConfigureAwait(false);
        MetadataFetched?.Invoke(metadata);
        _garbageCollectionTrigger.Add(metadata.Topics.Values.Sum(topic => topic.Partitions.Count));
        return metadata;
    }

    private static ClientOptions BuildClientOptions(ConsoleOptions options)
    {
        var servers = options.BootstrapServers();
        if (servers.Count == 0)
            throw new RefusedException("The node is still starting. Try again in a moment.");
        var baseOptions = options.Connection
            ?? new ClientOptions { BootstrapServers = servers, ClientId = "ottla-console" };
        return baseOptions with
        {
            BootstrapServers = servers,
            RequestTimeoutMs = ApiTimeoutMs / 2,
            ApiTimeoutMs = ApiTimeoutMs,
            ConnectTimeoutMs = ApiTimeoutMs / 4,
            // Called before each admin request, with its API and destination.
            Asking = LastKafkaRequest.Record,
        };
    }

    /// <summary>Logs the failure of work that no request awaits. The console must not end its node.</summary>
    public void ReportFault(Exception fault)
    {
        // The pages report an unreachable cluster and missing rights themselves.
        if (fault is not BrokerException)
            LogFault(log, fault);
    }

    [LoggerMessage(
        EventId = 1953,
        Level = LogLevel.Error,
        Message = "A background task of the console has failed. It starts again when a page needs it. Please report it"
    )]
    private static partial void LogFault(ILogger logger, Exception fault);
}

/// <summary>The special ListOffsets timestamps for the end and the start of a partition.</summary>
internal static class ListOffsetsTimestamp
{
    public const long Latest = -1,
        Earliest = -2;
}
