namespace Ottla.Broker.Configs;

/// <summary>
/// Maps Apache Kafka's logger names to Ottla's, so that scripts that set the level of `kafka.server.KafkaApis` and the
/// like still work.
/// </summary>
/// <remarks>
/// The names come from Kafka 4.x, its log4j2.yaml, and older releases with other package names. Ottla has fewer
/// loggers, so several names map to one. Loggers of unsupported features are omitted and rejected, as Kafka rejects an
/// unknown name.
/// </remarks>
internal static class KafkaLoggers
{
    /// <summary>
    /// Ottla's log categories, each with the Kafka logger names that map to it, separated by whitespace.
    /// </summary>
    private static readonly (string Category, string KafkaNames)[] Table =
    [
        (BrokerLoggers.Root, "kafka org.apache.kafka"),
        ("Authentication", "org.apache.kafka.common.network.Selector org.apache.kafka.common.security"),
        ("Authorizer", "kafka.authorizer.logger"),
        ("BrokerMembership", "org.apache.kafka.server.BrokerLifecycleManager kafka.server.BrokerLifecycleManager"),
        (
            "BrokerServer",
            "kafka.server.BrokerServer kafka.server.ControllerServer kafka.server.KafkaRaftServer kafka.server.SharedServer"
        ),
        (
            "ControllerChannel",
            """
            org.apache.kafka.server.NodeToControllerChannelManagerImpl org.apache.kafka.server.NodeToControllerRequestThread
            org.apache.kafka.server.ForwardingManagerImpl
            """
        ),
        (
            "ControllerEnrolment",
            "org.apache.kafka.server.controller.ControllerRegistrationManager kafka.server.ControllerRegistrationManager"
        ),
        (
            "GroupCoordinator",
            """
            kafka.coordinator.group kafka.coordinator.group.GroupCoordinator org.apache.kafka.coordinator.group
            org.apache.kafka.coordinator.group.GroupCoordinatorService org.apache.kafka.coordinator.group.GroupMetadataManager
            org.apache.kafka.coordinator.common.runtime.CoordinatorRuntime
            """
        ),
        (
            "IsrChecks",
            "org.apache.kafka.server.partition.DefaultAlterPartitionManager kafka.server.DefaultAlterPartitionManager"
        ),
        (
            "Listener",
            """
            kafka.network kafka.network.ConnectionQuotas kafka.network.DataPlaneAcceptor kafka.network.Processor kafka.network.RequestChannel$
            kafka.network.SocketServer kafka.request.logger kafka.server.ControllerApis kafka.server.KafkaApis kafka.server.KafkaRequestHandler
            """
        ),
        (
            "Log",
            """
            kafka.controller org.apache.kafka.controller org.apache.kafka.controller.QuorumController org.apache.kafka.image.loader.MetadataLoader
            org.apache.kafka.raft org.apache.kafka.raft.KafkaRaftClient org.apache.kafka.raft.QuorumState
            kafka.log kafka.log.LogCleaner kafka.log.LogManager kafka.log.UnifiedLog
            org.apache.kafka.storage.internals.log.Cleaner org.apache.kafka.storage.internals.log.LogCleaner
            org.apache.kafka.storage.internals.log.LogCleaner$CleanerThread org.apache.kafka.storage.internals.log.LogLoader
            org.apache.kafka.storage.internals.log.LogManager org.apache.kafka.storage.internals.log.UnifiedLog
            """
        ),
        ("Partitions", "kafka.cluster.Partition kafka.server.ReplicaManager state.change.logger"),
        ("ReplicaFetchers", "kafka.server.ReplicaFetcherManager kafka.server.ReplicaFetcherThread"),
        (
            "TopicCreation",
            "org.apache.kafka.server.DefaultAutoTopicCreationManager kafka.server.DefaultAutoTopicCreationManager"
        ),
        (
            "TransactionCoordinator",
            """
            kafka.coordinator.transaction kafka.coordinator.transaction.TransactionCoordinator kafka.coordinator.transaction.TransactionMarkerChannelManager
            kafka.coordinator.transaction.TransactionStateManager
            """
        ),
    ];

    private static readonly Dictionary<string, string> CategoryByKafkaName = Table
        .SelectMany(
            static row => row.KafkaNames.Split([' ', '\n', '\r'], StringSplitOptions.RemoveEmptyEntries),
            static (row, kafkaName) => (kafkaName, row.Category)
        )
        .ToDictionary(StringComparer.Ordinal);

    /// <summary>All Kafka logger names that have an equivalent in Ottla.</summary>
    public static IReadOnlyCollection<string> Names => CategoryByKafkaName.Keys;

    /// <summary>Returns Ottla's category for a Kafka logger name. Any other name is returned unchanged.</summary>
    public static string ToCategory(string name) => CategoryByKafkaName.GetValueOrDefault(name, name);
}
