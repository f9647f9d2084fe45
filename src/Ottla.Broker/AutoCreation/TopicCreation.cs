using Microsoft.Extensions.Logging;
using Ottla.Broker.Access.Changes;
using Ottla.Broker.Audit;
using Ottla.Broker.Cluster;
using Ottla.Broker.Cluster.Forwarding;
using Ottla.Broker.Configs;
using Ottla.Broker.Handlers;
using Ottla.Broker.Importing;
using Ottla.Broker.Incidents;
using Ottla.Broker.Net;
using Ottla.Configuration.Effective;
using Ottla.Configuration.Limits;
using Ottla.Configuration.Settings;
using Ottla.Configuration.Sources;
using Ottla.Metadata.Control;
using Ottla.Metadata.Image;
using Ottla.Metadata.Service;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime;
using Ottla.Runtime.Logging;
using Ottla.Runtime.Loops;
using Ottla.Runtime.Text;
using Ottla.Security;

namespace Ottla.Broker.AutoCreation;

/// <summary>
/// Creates topics automatically: those that clients request metadata for (`auto.create.topics.enable`), and the
/// internal topics.
/// </summary>
/// <remarks>
/// Thread-safe. Each name has at most one creation in progress. Beyond <see cref="InProgressMax"/> creations, further
/// topics wait for the client's retry. If the controller rejects a creation, the config to change is logged, because
/// the client sees only that its topic does not appear.
/// </remarks>
internal sealed partial class TopicCreation(
    ControllerLink controller,
    DynamicSettings settings,
    PublishedMetadata cluster,
    Func<bool> isOnlyController,
    TimeProvider time,
    ILogger log,
    Action<Exception> fault
) : ITopicCreation
{
    /// <summary>
    /// More topics than one client requests at a time. It keeps a flood of names from building up a queue.
    /// </summary>
    private const int InProgressMax = 1_000;

    /// <summary>The partition count or replication factor with which CreateTopics requests the default.</summary>
    private const int ControllerDefault = -1;

    private const string PartitionsConfig = "num.partitions";
    private const string FactorConfig = DefaultReplicationFactor.ConfigName;
    private const string OffsetsFactorConfig = "offsets.topic.replication.factor";
    private const string TransactionsFactorConfig = "transaction.state.log.replication.factor";

    /// <summary>
    /// The delay before a topic that a client requested is created. It is shorter than clients' retry backoff (100 ms
    /// or more).
    /// </summary>
    /// <remarks>
    /// The delay works around a race in the group reader of segmentio/kafka-go, which requests metadata twice. First it
    /// finds no topic and is assigned nothing. Then it reads the partition count, to watch it for changes. If the topic
    /// appears between the two requests, it never sees a change and reads nothing. The delay makes that rare; creation
    /// takes about as long in Apache Kafka.
    /// </remarks>
    private static readonly TimeSpan CreationDelay = TimeSpan.FromMilliseconds(40);

    /// <summary>
    /// The running creations by topic name, in a thread-safe dictionary. One that is removed during its delay is not
    /// sent.
    /// </summary>
    private readonly SharedTable<string, Task> _inProgress = new(StringComparer.Ordinal);
    private readonly MirrorViewCache _mirrors = new(cluster);
    private readonly SparseLog _rejectionWarningLimiter = new(time, TimeSpan.FromSeconds(30));
    private volatile TopicRules? _cachedPolicyRules;

    public required ChangeLog Changes { get; init; }

    public TopicRecreations Recreations { get; } = new(time);

    /// <summary>
    /// Whether the topic is created on first use. False if a mirror is set up to copy a topic of this name from another
    /// cluster, because the mirror creates that topic itself.
    /// </summary>
    public bool MayAutoCreate(string topic) =>
        TopicNames.IsInternal(topic)
        || (settings.Current.Topics.AutoCreateTopicsEnable && !_mirrors.WouldMirror(topic));

    /// <summary>
    /// Whether the operator's topic policy and this broker's partition limit, if it has one, allow the topic. A policy
    /// violation is logged, and a refusal by the limit is recorded for the client.
    /// </summary>
    public bool IsWithinLimits(string topic, RequestContext context)
    {
        if (!FollowsPolicy(topic))
            return false;

        var limits = controller.Limits;
        return limits is null || limits.AdmitAutoCreatedTopic(DefaultTopicSpec(topic), context.Creator);
    }

    public void StartAutoCreation(string topic, RequestContext context)
    {
        if (TopicNames.IsInternal(topic))
            Unawaited.Watch(EnsureInternal(topic), fault);
        else if (MayAutoCreate(topic))
            Unawaited.Watch(EnsureCreationStarted(topic, DefaultTopicSpec(topic), context), fault);
    }

    public Task WhenAutoCreationEnds(string topic) => _inProgress.GetValueOrDefault(topic) ?? Task.CompletedTask;

    /// <summary>
    /// Cancels a creation that has not been sent to the controller yet, so that it cannot undo the topic's deletion.
    /// </summary>
    public void CancelAutoCreation(string topic) => _inProgress.TryRemove(topic, out _);

    public Task EnsureInternal(string topic) =>
        topic switch
        {
            TopicNames.ConsumerOffsets => EnsureCreationStarted(topic, OffsetsTopicSpec()),
            TopicNames.TransactionState => EnsureCreationStarted(topic, TransactionsTopicSpec()),
            TopicNames.ShareGroupState => EnsureCreationStarted(topic, ShareStateTopicSpec()),
            _ => Task.CompletedTask,
        };

    /// <summary>
    /// Warns at startup if the cluster has too few brokers for the replication factor of an internal topic.
    /// </summary>
    public void WarnIfTooFewBrokers()
    {
        var brokers = cluster.Image.Cluster.Brokers.Count;

        // The other voters of a combined node are usually brokers too, and may just not have registered yet.
        var node = settings.Current.Node;
        var voters = node.IsController ? Math.Max(node.Voters.Count, node.BootstrapServers.Count) : 0;
        var expectedBrokers = Math.Max(brokers, voters);
        Warn(
            TopicNames.ConsumerOffsets,
            OffsetsFactorConfig,
            settings.Current.Offsets.TopicReplicationFactor,
            "consumer group"
        );
        Warn(
            TopicNames.TransactionState,
            TransactionsFactorConfig,
            settings.Current.Transactions.StateLogReplicationFactor,
            "transactional producer"
        );

        void Warn(string topic, string property, short factor, string clientKind)
        {
            if (factor > expectedBrokers && cluster.Image.Topics.Find(topic) is null)
                LogTooFewBrokers(log, property, factor, brokers, topic, clientKind);
        }
    }

    /// <summary>Starts creating the topic, or returns the creation that is already in progress.</summary>
    /// <param name="topic">The topic's name.</param>
    /// <param name="spec">Its partition count, replication factor and configs.</param>
    /// <param name="client">The client that is charged for it; null for internal topics.</param>
    private Task EnsureCreationStarted(
        string topic,
        CreateTopicsRequest.CreatableTopic spec,
        RequestContext? client = null
    )
    {
        if (_inProgress.TryGetValue(topic, out var runningCreation))
            return runningCreation;
        if (client is not null && _inProgress.Count >= InProgressMax)
            return Task.CompletedTask;
        var completion = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var creating = _inProgress.GetOrAdd(topic, completion.Task);
        // Another thread has started the same creation meanwhile.
        if (creating != completion.Task)
            return creating;
        const string operationName = "automatic CreateTopics";
        if (client is null)
            return CreateAfterDelay(
                topic,
                spec,
                completion,
                ControllerRequestContext.Self(operationName),
                ForwardedClient.ThisNode,
                startDelay: Task.CompletedTask,
                auditSource: null
            );

        // The client's identity is copied now, because the connection reuses its context for the next request.
        var requester = new ControllerRequestContext(operationName, client.ClientId, client.ClientHost)
        {
            User = client.Principal.Name,
        };
        var forwardedClient = ForwardedClient.Of(client);
        var startDelay = DelayAndCatchUp(client.Stopping);
        return CreateAfterDelay(
            topic,
            spec,
            completion,
            requester,
            forwardedClient,
            startDelay,
            client.ToAuditSource()
        );
    }

    /// <summary>
    /// Waits for <see cref="CreationDelay"/>, and then until this broker has applied all that was committed meanwhile.
    /// A broker that lags would otherwise not know that the topic has been created and deleted elsewhere.
    /// </summary>
    private async Task DelayAndCatchUp(CancellationToken stopping)
    {
        await Task.Delay(CreationDelay, time, stopping).ConfigureAwait(false);

        // Any request to the controller has that effect. One without topics changes nothing, and uses no quota.
        await controller
            .Send<CreateTopicsRequest, CreateTopicsResponse, CreateTopics>(
                new CreateTopicsRequest { ValidateOnly = true },
                CreateTopics.Versions.Max,
                ControllerRequestContext.Self("the check before an automatic CreateTopics")
            )
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Sends the CreateTopics request after the delay, logs its result, and ends the creation in progress.
    /// </summary>
    /// <param name="topic">The topic's name.</param>
    /// <param name="spec">Its partition count, replication factor and configs.</param>
    /// <param name="done">Completed when the topic has been created or the creation has failed.</param>
    /// <param name="requester">Identifies the requester in messages.</param>
    /// <param name="client">The identity that is forwarded to a controller on another node.</param>
    /// <param name="startDelay">The creation waits for this task, which is canceled if the node stops first.</param>
    /// <param name="auditSource">For the audit log; null for internal topics.</param>
    private async Task CreateAfterDelay(
        string topic,
        CreateTopicsRequest.CreatableTopic spec,
        TaskCompletionSource done,
        ControllerRequestContext requester,
        ForwardedClient client,
        Task startDelay,
        AuditSource? auditSource
    )
    {
        try
        {
            await startDelay.ConfigureAwait(false);

            // A topic that exists by now could be deleted while the request is on its way.
            if (IsCanceled() || cluster.Image.Topics.Find(topic) is not null)
                return;

            var metadataEnd = Changes.MetadataEnd;
            var (response, _) = await controller
                .Send<CreateTopicsRequest, CreateTopicsResponse, CreateTopics>(
                    new CreateTopicsRequest { Topics = [spec] },
                    CreateTopics.Versions.Max,
                    requester,
                    client,
                    CancellationToken.None
                )
                .ConfigureAwait(false);
            AuditCreation(auditSource, spec, response.Topics[0].ErrorCode, metadataEnd);
            LogIfRejected(response.Topics[0], spec);
        }
        finally
        {
            // After a cancellation, the entry may be that of a newer creation.
            _inProgress.TryRemove(KeyValuePair.Create(topic, done.Task));
            done.SetResult();
        }

        bool IsCanceled() => !_inProgress.TryGetValue(topic, out var current) || current != done.Task;
    }

    /// <summary>
    /// Checks the topic policy: the operator's rules for the partition count, replication factor and configs of topics.
    /// The controller checks them too, but only after the client has got its Metadata response. A violation is logged,
    /// because that response has no error message.
    /// </summary>
    private bool FollowsPolicy(string topic)
    {
        var config = settings.Current.Config;
        if (TopicName.IsCreatedByBroker(topic))
            return true;

        // The cached rules are reused while the config is unchanged. Null means that no policy is configured.
        var rules = TopicRules.Of(config, _cachedPolicyRules);
        _cachedPolicyRules = rules;
        if (rules is null)
            return true;
        // An automatic topic has no configs of its own, so the policy is checked against the broker's defaults.
        var policyInput = TopicPolicyInput.OfConfigs(config, EffectiveConfig.None) with
        {
            ChecksName = true,
            Partitions = KnownDefault(PartitionsConfig),
            ReplicationFactor = KnownDefault(FactorConfig),
        };
        if (rules.ViolationMessage(topic, policyInput) is not { } violation)
            return true;
        LogIfRejected(
            new CreateTopicsResponse.CreatableTopicResult
            {
                ErrorCode = ErrorCode.PolicyViolation,
                ErrorMessage = violation,
            },
            DefaultTopicSpec(topic)
        );
        return false;
    }

    private void AuditCreation(
        AuditSource? auditSource,
        CreateTopicsRequest.CreatableTopic topic,
        ErrorCode error,
        Offset metadataEndBefore
    )
    {
        if (auditSource is null || error == ErrorCode.TopicAlreadyExists)
            return;
        if (error == ErrorCode.None)
        {
            var client = new IncidentSource(
                auditSource.Principal ?? "",
                auditSource.Address,
                auditSource.ClientId ?? ""
            );
            Recreations.RecordAutoCreation(topic.Name, client);
        }

        var (resource, detail, _) = TopicAudits.CreationChange(topic);
        Changes.Write(
            ApiKey.CreateTopics,
            [
                new(
                    AuditKind.Change,
                    auditSource,
                    nameof(CreateTopics),
                    resource,
                    AuditedEndpoint.OutcomeOf(error),
                    $"automatic {detail}"
                ),
            ],
            metadataEndBefore
        );
    }

    private void LogIfRejected(
        CreateTopicsResponse.CreatableTopicResult result,
        CreateTopicsRequest.CreatableTopic spec
    )
    {
        if (result.ErrorCode is ErrorCode.None or ErrorCode.TopicAlreadyExists)
            return;

        var isWithinLogRateLimit = _rejectionWarningLimiter.MaySay(out var suppressed);
        if (!isWithinLogRateLimit)
            return;
        // The partition limit and the topic policy both return POLICY_VIOLATION, so only the config name in the message
        // tells them apart. The partition limit logs its own warning, with the right advice.
        var exceedsPartitionLimit =
            result.ErrorMessage?.Contains(StateKind.Partitions.ConfigName, StringComparison.Ordinal) == true;
        if (exceedsPartitionLimit)
            return;
        var violatesTopicPolicy = result.ErrorMessage?.Contains(TopicRules.Prefix, StringComparison.Ordinal) == true;
        var property = violatesTopicPolicy ? null : FindConfigToChange(result.ErrorCode, spec.Name);
        var advice = property is null
            ? "Create it manually."
            : $"Change {DescribeConfig(property)}, or create it manually.";
        if (result.ErrorCode == ErrorCode.InvalidReplicationFactor && cluster.Image.Cluster.Brokers.Count == 1)
            advice += $" {LabHint.Text}";
        LogRefused(
            log,
            spec.Name,
            result.ErrorCode.ProtocolName(),
            result.ErrorMessage ?? result.ErrorCode.UsualMessage(),
            advice,
            suppressed
        );
    }

    private string DescribeConfig(string name) =>
        name is PartitionsConfig or FactorConfig && KnownDefault(name) is null
            ? $"{name} on the controllers"
            : $"{name} (now {settings.Current.Config.ValueOf(name).ToText()})";

    /// <summary>
    /// Returns the broker config that has caused the controller to reject a topic, or null if the error points to none.
    /// </summary>
    private static string? FindConfigToChange(ErrorCode error, string topic)
    {
        if (error == ErrorCode.InvalidReplicationFactor)
        {
            return topic switch
            {
                TopicNames.ConsumerOffsets => OffsetsFactorConfig,
                TopicNames.TransactionState => TransactionsFactorConfig,
                TopicNames.ShareGroupState => ShareStateFactorConfig,
                _ => FactorConfig,
            };
        }

        if (error is ErrorCode.InvalidPartitions or ErrorCode.PolicyViolation)
        {
            return topic switch
            {
                TopicNames.ConsumerOffsets => "offsets.topic.num.partitions",
                TopicNames.TransactionState => "transaction.state.log.num.partitions",
                TopicNames.ShareGroupState => "share.coordinator.state.topic.num.partitions",
                _ => PartitionsConfig,
            };
        }

        return null;
    }

    [LoggerMessage(
        EventId = 1251,
        Level = LogLevel.Warning,
        Message = "{Property}={Factor}, but the cluster has {Brokers} broker(s): {Topic} cannot be created, and no {User} will work. Set {Property}={Brokers}, or start more brokers; ottla lab 3 runs three on this machine"
    )]
    private static partial void LogTooFewBrokers(
        ILogger logger,
        string property,
        short factor,
        int brokers,
        string topic,
        string user
    );

    [LoggerMessage(
        EventId = 1252,
        Level = LogLevel.Warning,
        Message = "Topic {Topic} was not created automatically ({Error}): {Why} {Advice} ({Unsaid} similar messages suppressed)"
    )]
    private static partial void LogRefused(
        ILogger logger,
        string topic,
        string error,
        string? why,
        string advice,
        int unsaid
    );

    /// <summary>
    /// Describes an automatic topic. As in Apache Kafka, a default that this broker's config does not set is left to
    /// the controller.
    /// </summary>
    private CreateTopicsRequest.CreatableTopic DefaultTopicSpec(string topic) =>
        new()
        {
            Name = topic,
            NumPartitions = OwnDefault(PartitionsConfig) ?? ControllerDefault,
            ReplicationFactor = (short)(OwnDefault(FactorConfig) ?? ControllerDefault),
        };

    /// <summary>The value of a default for new topics, or null if this node's config does not set it.</summary>
    private int? OwnDefault(string name)
    {
        var config = settings.Current.Config;
        return config.Static[name] is null ? null : config.ValueOf(name).AsInt();
    }

    /// <summary>The value that an automatic topic gets, or null if that depends on another node's config.</summary>
    private int? KnownDefault(string name)
    {
        if (OwnDefault(name) is { } own)
            return own;
        if (!isOnlyController())
            return null;

        var config = settings.Current.Config;
        return name == FactorConfig
            ? DefaultReplicationFactor.Of(config, cluster.Image.Cluster)
            : config.ValueOf(name).AsInt();
    }

    /// <summary>
    /// Returns an internal topic's replication factor. An explicit setting is used as is. A node that is the only voter
    /// has a lower built-in default than Kafka, for a single-node cluster. That default is raised to the number of
    /// active brokers, up to Kafka's default of 3.
    /// </summary>
    private short InternalReplicationFactor(string configName, short configured)
    {
        const int kafkaDefault = 3;
        if (settings.Current.Config.Static.OriginOf(configName)?.Kind != OriginKind.BuiltIn)
            return configured;
        var activeBrokers = cluster.Image.Cluster.Brokers.Values.Count(broker => broker.IsActive);
        return (short)Math.Clamp(activeBrokers, configured, kafkaDefault);
    }

    private CreateTopicsRequest.CreatableTopic OffsetsTopicSpec()
    {
        var offsets = settings.Current.Offsets;
        return new()
        {
            Name = TopicNames.ConsumerOffsets,
            NumPartitions = offsets.TopicNumPartitions,
            ReplicationFactor = InternalReplicationFactor(OffsetsFactorConfig, offsets.TopicReplicationFactor),
            Configs =
            [
                new() { Name = "compression.type", Value = "producer" },
                new() { Name = "cleanup.policy", Value = "compact" },
                new() { Name = "segment.bytes", Value = offsets.TopicSegmentBytes.ToString() },
            ],
        };
    }

    private CreateTopicsRequest.CreatableTopic TransactionsTopicSpec()
    {
        var transactions = settings.Current.Transactions;
        return new()
        {
            Name = TopicNames.TransactionState,
            NumPartitions = transactions.StateLogNumPartitions,
            ReplicationFactor = InternalReplicationFactor(
                TransactionsFactorConfig,
                transactions.StateLogReplicationFactor
            ),
            Configs =
            [
                new() { Name = "compression.type", Value = "uncompressed" },
                new() { Name = "cleanup.policy", Value = "compact" },
                new() { Name = "unclean.leader.election.enable", Value = "false" },
                new() { Name = "segment.bytes", Value = transactions.StateLogSegmentBytes.ToString() },
                new() { Name = "min.insync.replicas", Value = transactions.StateLogMinIsr.ToString() },
            ],
        };
    }
}
