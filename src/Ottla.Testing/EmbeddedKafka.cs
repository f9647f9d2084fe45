using Ottla.Client;
using Ottla.Client.Admin;

namespace Ottla.Testing;

/// <summary>
/// A real Kafka-compatible cluster inside the test's process, on free loopback ports. Any Kafka client can connect to
/// it.
/// </summary>
/// <remarks>
/// Clusters are independent of each other, so tests can run in parallel. All members are thread-safe.
/// A helper that does not succeed within <see cref="EmbeddedKafkaOptions.Timeout"/> throws a
/// <see cref="TimeoutException"/> that says what it saw. If a broker hits an internal error, all sockets close, and the
/// helpers and <see cref="DisposeAsync"/> throw it.
/// </remarks>
public sealed class EmbeddedKafka : IAsyncDisposable
{
    private readonly TopicOperations _topics;
    private readonly RecordOperations _records;
    private readonly GroupOperations _groups;
    private readonly AccessOperations _access;
    private readonly List<IAsyncDisposable> _attachments = [];
    private int _isDisposed;

    private EmbeddedKafka(EmbeddedCluster cluster)
    {
        Cluster = cluster;
        Clients = new HelperClients(cluster);
        _topics = new TopicOperations(cluster, Clients);
        _records = new RecordOperations(cluster, Clients, _topics);
        _groups = new GroupOperations(cluster, Clients, _topics, _records);
        _access = new AccessOperations(cluster, Clients);
        Faults = new EmbeddedFaults(cluster, Clients, _topics, _groups);
        Brokers = [.. cluster.Brokers.Select(broker => new EmbeddedBroker(cluster, Clients, broker))];
        BootstrapServers = string.Join(',', Brokers.Select(broker => broker.Address));
        SchemaRegistryUrl = string.Join(',', Brokers.Select(broker => broker.SchemaRegistryUrl));
    }

    /// <summary>The brokers' addresses, for a client's <c>bootstrap.servers</c>.</summary>
    public string BootstrapServers { get; }

    /// <summary>
    /// The schema registry, for a client's <c>schema.registry.url</c>. With several brokers, it is a comma-separated
    /// list.
    /// </summary>
    /// <remarks>It uses the TLS settings and the users of <see cref="EmbeddedKafkaOptions.Security"/>.</remarks>
    public string SchemaRegistryUrl { get; }

    /// <summary>The cluster's ID.</summary>
    public string ClusterId => Cluster.ClusterId;

    /// <summary>The folder with the nodes' data, or null if it is in memory.</summary>
    public string? DataDirectory => Cluster.DataDirectory;

    /// <summary>The certificate of the authority that a client must trust, as PEM. Null without TLS.</summary>
    public string? CaCertificatePem => Cluster.Security.AuthorityPem;

    /// <summary>The brokers in the order of their IDs, which start at 1.</summary>
    public IReadOnlyList<EmbeddedBroker> Brokers { get; }

    /// <summary>Fails, delays and drops requests, splits the network, moves leaders and forces rebalances.</summary>
    public EmbeddedFaults Faults { get; }

    /// <summary>The brokers' clock, which a test can advance.</summary>
    public EmbeddedClock Clock => Cluster.Clock;

    internal EmbeddedCluster Cluster { get; }

    internal HelperClients Clients { get; }

    /// <summary>
    /// Runs each helper method with the cluster's timeout, and fails it if a broker has failed. Each call passes a
    /// description of its goal, such as "create topic orders", for the error message.
    /// </summary>
    private ClusterHealth Health => Cluster.Health;

    /// <summary>Starts one broker that keeps its data in memory.</summary>
    public static Task<EmbeddedKafka> StartAsync(CancellationToken cancellationToken = default) =>
        StartAsync(new EmbeddedKafkaOptions(), cancellationToken);

    /// <inheritdoc cref="StartAsync(EmbeddedKafkaOptions, CancellationToken)"/>
    public static Task<EmbeddedKafka> StartAsync(
        Action<EmbeddedKafkaOptions> configure,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(configure);
        var options = new EmbeddedKafkaOptions();
        configure(options);
        return StartAsync(options, cancellationToken);
    }

    /// <summary>Starts a cluster and waits until all its brokers serve clients.</summary>
    /// <exception cref="ArgumentException">An option or a broker config is invalid.</exception>
    /// <exception cref="EmbeddedKafkaException">
    /// A broker cannot start, for example because another cluster uses its folder.
    /// </exception>
    public static async Task<EmbeddedKafka> StartAsync(
        EmbeddedKafkaOptions options,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        cancellationToken.ThrowIfCancellationRequested();
        var cluster = new EmbeddedCluster(options);
        EmbeddedKafka? kafka = null;
        try
        {
            await cluster.Start(options, cancellationToken).ConfigureAwait(false);
            kafka = new EmbeddedKafka(cluster);
            if (cluster.Security.UsesSasl)
                await cluster
                    .Health.RunWithTimeout("create the users", kafka._access.CreateUsers, cancellationToken)
                    .ConfigureAwait(false);
            if (options.BackupDirectory is not null)
                await new BackupOperations(cluster, kafka.Clients)
                    .Restore(options, cancellationToken)
                    .ConfigureAwait(false);
            return kafka;
        }
        catch
        {
            if (kafka is not null)
                await kafka.Clients.Close().ConfigureAwait(false);
            await cluster.Close().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>
    /// Returns the broker with an ID, to kill, stop, freeze or restart it, or to fill its disk. IDs start at 1.
    /// </summary>
    public EmbeddedBroker GetBroker(int brokerId) => Brokers[Cluster.Broker(brokerId).Id - 1];

    /// <summary>
    /// Returns the address and the security settings by librdkafka's names, as in <c>new
    /// ProducerConfig(kafka.GetClientConfig())</c>.
    /// </summary>
    /// <param name="user">One of <see cref="EmbeddedKafkaOptions.Users"/>.</param>
    public Dictionary<string, string> GetClientConfig(string user = ClusterSecurity.Admin) =>
        new(Cluster.Security.LibrdkafkaConfig(user)) { ["bootstrap.servers"] = BootstrapServers };

    /// <summary>
    /// Creates Ottla's own client for this cluster, as the user <c>admin</c> if there is authentication. The caller
    /// disposes it.
    /// </summary>
    public KafkaClient CreateClient(Action<KafkaClientOptions>? configure = null) =>
        CreateClient(ClusterSecurity.Admin, configure);

    /// <summary>
    /// Creates Ottla's own client for one of <see cref="EmbeddedKafkaOptions.Users"/>. The caller disposes it.
    /// </summary>
    public KafkaClient CreateClient(string user, Action<KafkaClientOptions>? configure = null)
    {
        var options = new KafkaClientOptions
        {
            BootstrapServers = BootstrapServers,
            Security = Cluster.Security.ClientOptions(user),
        };
        configure?.Invoke(options);
        return new KafkaClient(options);
    }

    /// <summary>
    /// Allows a user all operations on the named resources, with <see cref="EmbeddedKafkaOptions.EnforceAcls"/>.
    /// <c>*</c> names all.
    /// </summary>
    public Task AllowAsync(
        string user,
        string? topic = null,
        string? groupId = null,
        string? transactionalId = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(user);
        if (topic is null && groupId is null && transactionalId is null)
            throw new ArgumentException("Name a topic, a group or a transactional ID.");
        return Health.RunWithTimeout(
            $"create ACLs for user {user}",
            call =>
                _access.Allow(
                    call,
                    user,
                    (AclResourceType.Topic, topic),
                    (AclResourceType.Group, groupId),
                    (AclResourceType.TransactionalId, transactionalId)
                ),
            cancellationToken
        );
    }

    /// <summary>Creates a topic and waits until the brokers serve it.</summary>
    /// <param name="partitions">Null uses <c>num.partitions</c>, whose default is 1.</param>
    /// <param name="replicationFactor">Null uses the number of brokers, up to 3.</param>
    /// <param name="config">Topic configs, such as <c>cleanup.policy</c>.</param>
    /// <exception cref="EmbeddedKafkaException">The topic exists, or a value is invalid.</exception>
    public Task CreateTopicAsync(
        string topic,
        int? partitions = null,
        int? replicationFactor = null,
        IReadOnlyDictionary<string, string>? config = null,
        CancellationToken cancellationToken = default
    )
    {
        var newTopic = KafkaAdmin.BuildNewTopic(topic, partitions, replicationFactor, config);
        return Health.RunWithTimeout(
            $"create topic {topic}",
            call => _topics.Create(call, newTopic, mayExist: false),
            cancellationToken
        );
    }

    /// <summary>Writes a record without a key. A missing topic is created.</summary>
    /// <returns>The record with its partition, offset and timestamp.</returns>
    public Task<EmbeddedRecord> ProduceAsync(
        string topic,
        string value,
        CancellationToken cancellationToken = default
    ) => ProduceAsync(topic, null, value, cancellationToken);

    /// <summary>Writes a record; a null value is a tombstone. A missing topic is created.</summary>
    /// <returns>The record with its partition, offset and timestamp.</returns>
    public Task<EmbeddedRecord> ProduceAsync(
        string topic,
        string? key,
        string? value,
        CancellationToken cancellationToken = default
    ) => ProduceAsync(new EmbeddedRecord(topic) { Key = key, Value = value }, cancellationToken);

    /// <summary>
    /// Writes a record that may have bytes, headers, a partition or a timestamp. A missing topic is created.
    /// </summary>
    /// <returns>The record with its partition, offset and timestamp.</returns>
    public async Task<EmbeddedRecord> ProduceAsync(
        EmbeddedRecord record,
        CancellationToken cancellationToken = default
    ) => (await ProduceAsync([record], cancellationToken).ConfigureAwait(false))[0];

    /// <summary>Writes records without keys, in their order. A missing topic is created.</summary>
    public Task<IReadOnlyList<EmbeddedRecord>> ProduceAsync(
        string topic,
        IEnumerable<string> values,
        CancellationToken cancellationToken = default
    ) => ProduceAsync(values.Select(value => new EmbeddedRecord(topic) { Value = value }), cancellationToken);

    /// <summary>Writes records in their order. Missing topics are created.</summary>
    public async Task<IReadOnlyList<EmbeddedRecord>> ProduceAsync(
        IEnumerable<EmbeddedRecord> records,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(records);
        var all = records.ToList();
        foreach (var record in all)
            ArgumentException.ThrowIfNullOrEmpty(record?.Topic, nameof(records));
        var goal = $"produce to {string.Join(", ", all.Select(record => record.Topic).Distinct())}";
        return await Health
            .GetWithTimeout(goal, call => _records.Produce(call, all), cancellationToken)
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Returns the records that a topic has now, by partition and offset. Open and aborted transactions are left out.
    /// </summary>
    /// <exception cref="EmbeddedKafkaException">The topic does not exist.</exception>
    public async Task<IReadOnlyList<EmbeddedRecord>> ReadAllAsync(
        string topic,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(topic);
        return await Health
            .GetWithTimeout($"read topic {topic}", call => _records.ReadAll(call, topic), cancellationToken)
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Waits until a topic exists and has at least <paramref name="count"/> records, and returns all of them.
    /// </summary>
    public async Task<IReadOnlyList<EmbeddedRecord>> WaitForRecordsAsync(
        string topic,
        int count,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(topic);
        ArgumentOutOfRangeException.ThrowIfNegative(count);
        var goal = $"read {count} record(s) from topic {topic}";
        return await Health
            .GetWithTimeout(goal, call => _records.WaitForRecords(call, topic, count), cancellationToken)
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Returns a group's lag: the end offsets minus its committed offsets, summed over the partitions.
    /// </summary>
    /// <param name="topic">Null means all topics that the group has committed or is assigned.</param>
    public Task<long> GetLagAsync(string groupId, string? topic = null, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(groupId);
        return Health.GetWithTimeout(
            $"get the lag of group {groupId}",
            call => _groups.Lag(call, groupId, topic),
            cancellationToken
        );
    }

    /// <summary>
    /// Waits until a consumer group has committed, or a share group has acknowledged, every record that it can read.
    /// </summary>
    /// <param name="topic">Null means all topics that the group has committed or is assigned, and at least one.</param>
    public Task WaitForGroupAsync(string groupId, string? topic = null, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(groupId);
        var goal = $"see group {groupId} catch up" + (topic is null ? "" : $" with topic {topic}");
        return Health.RunWithTimeout(goal, call => _groups.WaitUntilCaughtUp(call, groupId, topic), cancellationToken);
    }

    /// <summary>
    /// Returns the ID of a partition's leader. After a kill, freeze or split, it waits for the new leader.
    /// </summary>
    public Task<int> GetLeaderAsync(string topic, int partition = 0, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(topic);
        return Health.GetWithTimeout(
            $"find the leader of {topic}-{partition}",
            call => _topics.WaitForLeader(call, new(topic, partition)),
            cancellationToken
        );
    }

    /// <summary>
    /// Waits until every partition has a leader and all its replicas are in sync, for example after a restart.
    /// </summary>
    public Task WaitForReplicationAsync(CancellationToken cancellationToken = default) =>
        Health.RunWithTimeout("see all replicas in sync", _topics.WaitForReplication, cancellationToken);

    /// <summary>Ends the brokers and releases their sockets, timers and temporary files.</summary>
    /// <exception cref="EmbeddedKafkaException">
    /// A broker has failed during the test. Everything is released all the same.
    /// </exception>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) != 0)
            return;
        Health.CancelAllOperations();
        IAsyncDisposable[] attachments;
        lock (_attachments)
            attachments = [.. _attachments];
        try
        {
            foreach (var attachment in attachments)
                await attachment.DisposeAsync().ConfigureAwait(false);
            await Clients.Close().ConfigureAwait(false);
        }
        finally
        {
            await Cluster.Close().ConfigureAwait(false);
        }

        Health.ThrowIfFailed();
    }

    /// <summary>Creates something that is disposed with the cluster.</summary>
    internal T Attach<T>(Func<T> create)
        where T : IAsyncDisposable
    {
        lock (_attachments)
        {
            Health.ThrowIfFailedOrDisposed();
            var attachment = create();
            _attachments.Add(attachment);
            return attachment;
        }
    }
}
