namespace Ottla.Tidy;

/// <summary>Inside a project, dependencies between layers go one way.</summary>
/// <remarks>A file that is listed apart from its folder is part of a cycle, which <see cref="FolderCycleTests"/> counts.</remarks>
public sealed class FolderOrderTests
{
    /// <summary>
    /// From the bottom up: a file may use types of its own layer and of those before it. A file belongs to the entry that is the longest prefix
    /// of its path, and entries that share a string form one layer. Every new project needs an order here.
    /// </summary>
    private static readonly Dictionary<string, string[]> Orders = new()
    {
        ["Ottla.Security"] =
        [
            "Principal.cs AuditEvent.cs SequentialStream.cs", "Settings/", "Authorization/", "Principals/", "KeyStores/", "Tls/", "Http/",
            "Jaas/", "OAuth/", "Sasl/", "ClientSecurity.cs",
        ],
        ["Ottla.Backup"] =
        [
            "BackupException.cs RegistryLocator.cs TopicPattern.cs TransferObserver.cs UnfinishedRestores.cs", "Format/", "Storage/",
            "Saving/", "Restoring/",
        ],
        ["Ottla.Balancing"] = ["Model/", "Planning/", "Execution/"],
        ["Ottla.Balancing.Admin"] =
        [
            "ActiveMove.cs BalancerStatus.cs HiddenTopics.cs", "ReplicaCopies.cs InternalTopics.cs",
            "ClusterSnapshot.cs ClusterThrottles.cs MoveBatch.cs", "PlanExecutor.cs",
        ],
        ["Ottla.ClusterCopy"] = ["Importing/", "State/", "Ordering/"],
        ["Ottla.Mirroring"] =
        [
            "Model/", "MirrorClient.cs MirrorHost.cs MirrorLog.cs", "SourceCluster.cs", "Copying/", "Syncing/", "Commands/",
            "MirrorManager.cs",
        ],
        ["Ottla.Coordination"] =
        [
            "Consumer/MigrationPolicy.cs", "Caller.cs CommittedOffset.cs GroupSettings.cs ICoordinatorLog.cs ITopicCatalog.cs Limits.cs",
            "Shards/", "Groups/", "Classic/", "Consumer/", "ShareState/", "Share/", "Streams/", "Offsets/",
            "Administration.cs GroupMeter.cs GroupRecordCodec.cs",
            "GroupShard.cs", "GroupCoordinator. ShareOffsets.cs", "Transactions/",
        ],
        ["Ottla.Schemas"] = ["Text/", "Values/", "Schema.cs", "Avro/", "Protobuf/", "Json/", "SchemaLoader.cs", "Remote/"],
        ["Ottla.Registry"] = ["Records/", "State/", "Rest/", "Store/", "RegistryService.cs", "Serving/"],
        ["Ottla.Tiering"] =
        [
            "TypeForwards.cs TopicSlots.cs TieringHost.cs IReplica.cs TieringMessages.cs", "RemoteActivity.cs",
            "Segments/", "Metadata/", "Objects/", "Reading/",
            "Following/", "Leading/", "Recovery/", "TieredPartition.cs", "RemoteLogManager.cs",
        ],
        ["Ottla.Tiering.S3"] = ["ContentStream.cs", "S3Store.cs"],
        ["Ottla.Testing"] =
        [
            "EmbeddedKafkaException.cs", "Time/", "Nodes/", "Requests/", "Setup/", "Operations/", "EmbeddedBroker.cs EmbeddedFaults.cs", "EmbeddedKafka.cs",
        ],
        ["Ottla.ObjectStores"] =
            ["BlockingWork.cs RemoteStorageException.cs", "ObjectContent.cs", "IObjectStore.cs", "DirectoryStore.cs TimedStore.cs"],
        ["Ottla.Testing.WebConsole"] = ["EmbeddedKafkaConsoleExtensions.cs"],
        ["Ottla.Extensions.Hosting"] =
        [
            "ConfluentSecurityKeys.cs RetryWaits.cs",
            "ClientServices.cs ConfigurationKeys.cs ConsumerFailures.cs DeadLetterHeaders.cs HostingLog.cs KafkaRetryTopic.cs",
            "KafkaHandler", "IKafka", "HostedHandler.cs HandlerTopics.cs FailedRecordWriter.cs", "RecordProcessor.cs",
            "RetryTopicReader.cs",
            "QueueStartup.cs",
            "ConsumerService.cs KafkaHealthCheck.cs", "KafkaBuilder.cs", "ClientRegistration.cs", "KafkaServiceCollectionExtensions.cs",
        ],
        ["Ottla.Client.Analyzers"] = ["BufferingAnalyzer.cs"],
        ["Ottla.Client.SchemaRegistry"] =
        [
            "RegistrySchema.cs SchemaRegistryException.cs SchemaRegistryOptions.cs LookupCache.cs LocalSchema.cs SchemaFrame.cs",
            "RegistryConnection.cs SchemaSerdeOptions.cs", "SchemaRegistryClient.cs", "SchemaRegistrySerde.cs",
        ],
        ["Ottla.Client.SchemaRegistry.Avro"] =
            ["AvroDecimals.cs", "AvroReaders.cs AvroWriters.cs", "AvroReferences.cs AvroEncoding.cs", "AvroSerde.cs"],
        ["Ottla.Client.SchemaRegistry.Json"] = ["JsonShape.cs JsonMembers.cs", "JsonValueCheck.cs JsonTypeCheck.cs", "JsonSchemaSerde.cs"],
        ["Ottla.Client.SchemaRegistry.Protobuf"] = ["MessageIndexes.cs", "ProtobufSerde.cs"],
        ["Ottla.Aspire.Hosting"] = ["OttlaResource.cs", "OttlaResourceBuilderExtensions.cs"],
        ["Ottla.Console"] =
        [
            "Http/", "Subjects/", "Live/LabControls.cs", "ConsoleOptions.cs OidcLogin.cs", "Clusters/", "Access/", "Groups/", "Topics/",
            "Transactions/", "Mirrors/", "Logins/", "Records/", "Live/", "AnswerJson.cs", "ConsoleApi.cs", "ConsoleRoutes.cs",
        ],
        ["Ottla.Client"] =
        [
            "Producing/Transactions/TransactionFault.cs", "BrokerException.cs", "Metrics/", "Settings/", "ClientOptions.cs", "Connections/",
            "Clusters/", "Admin/Groups.cs", "Telemetry/", "Consuming/", "Producing/", "Admin/", "Typed/",
        ],
        ["Ottla.Metadata"] =
        [
            "Control/ControlLimits.cs Control/TopicName.cs Control/Verdict.cs", "Features/", "Image/", "Quotas/", "Records/", "Control/",
            "Snapshots/", "Log/", "Formatting/", "Quorum/", "Service/", "Quorum/QuorumDriver.cs", "Service/ControllerService.cs",
            "Quorum/QuorumRequests.cs",
        ],
        ["Ottla.Log"] =
        [
            "ActiveProducer.cs BatchListing.cs CorruptBatchException.cs DiskReserve.cs LogMessages.cs LogRecovery.cs LogSettings.cs",
            "QuotaWindow.cs ByteBudget.cs SegmentFacts.cs TimestampedOffset.cs TransactionVerification.cs PendingBatch.cs",
            "DamageMonitor.cs Segments/SegmentFiles.cs Segments/SegmentParts.cs Tiering/IRemoteCopies.cs",
            "Checkpoints/", "Handles/", "LogSlice.cs HighWatermark.cs", "Retention/FileDeletions.cs", "LogContext.cs", "Importing/",
            "Segments/", "Epochs/", "Producers/",
            "LogState.cs Durability/ Integrity/ Removals/ Reading/ReadHints.cs "
                + "Producers/ProducerExpiry.cs Producers/ProducerFence.cs Producers/ProducerHistory.cs Producers/ProducerShedding.cs",
            "Epochs/EpochRepair.cs",
            "Reading/", "Tiering/", "Truncation/", "Appending/", "Recovery/", "Retention/", "PartitionLog.cs", "Compaction/",
            "Directories/", "Compaction/LogClean Durability/LogFlushes.cs", "Directories/LogDirectories.cs", "Scrubbing/",
        ],
        ["Ottla.Broker"] =
        [
            "TypeForwards.cs", "Metrics/Exposition/", "Metrics/Node", "NodeStatus.cs", "BrokerHost.cs", "Metrics/Recording/",
            "Audit/", "Security/", "Quotas/", "Net/",
            "Telemetry/", "Cluster/", "Configs/", "Storage/", "Replication/", "Producing/", "Fetching/", "Repairing/", "Transactions/",
            "Shares/InFlight/", "Shares/", "Shares/State/", "Shares/DeadLettering/", "Shares/Leading/", "Shares/Sessions/",
            "Importing/", "SchemaRegistry/", "Handlers/", "Access/", "Metrics/Sources/", "Wiring/", "BrokerServer.",
        ],
    };

    /// <summary>Released callbacks take a PartitionLog. These files pass it on, and call nothing of it.</summary>
    private static readonly string[] PassOnPartitionLog = ["LogContext.cs", "LogState.cs", "Tiering/IRemoteCopies.cs"];

    /// <summary>Only <see cref="FolderCycleTests"/> checks these projects.</summary>
    private static readonly string[] Unordered =
    [
        "Ottla", "Ottla.Cli", "Ottla.Configuration", "Ottla.Lab", "Ottla.Network", "Ottla.Protocol", "Ottla.Protocol.Generator",
        "Ottla.Raft", "Ottla.Runtime", "Ottla.Web",
    ];

    public static TheoryData<string> Ordered => [.. Orders.Keys];

    [Fact]
    public void Every_new_project_has_an_order() => Assert.Equal(Repository.Projects, Orders.Keys.Concat(Unordered).Order());

    [Theory]
    [MemberData(nameof(Ordered))]
    public void A_file_uses_only_its_own_layer_and_those_below(string project)
    {
        var violations = Violations(Repository.SourcesOf(project), Orders[project]);
        violations.RemoveAll(violation => PassOnPartitionLog.Any(file => violation == $"{file} uses PartitionLog of PartitionLog.cs"));
        Assert.True(violations.Count == 0, string.Join('\n', violations));
    }

    [Theory]
    [InlineData("using P.High;\nnamespace P.Low;\ninternal class A(B b);", "Low/A.cs uses B of High/B.cs")]
    [InlineData("namespace P.Low;\ninternal class A(High.B b);", "Low/A.cs uses B of High/B.cs")]
    [InlineData("namespace P.Low;\ninternal class A(Root r);", "Low/A.cs uses Root of Root.cs")]
    [InlineData("using P.High;\nnamespace P.Low;\n// B\ninternal class A { string s = \"B\" + other.B; }", null)]
    public void A_use_of_a_higher_layer_is_found(string source, string? violation)
    {
        var sources = new Dictionary<string, string>
        {
            ["Low/A.cs"] = source,
            ["High/B.cs"] = "using P.Low;\nnamespace P.High;\npublic sealed record B(A A);",
            ["Root.cs"] = "namespace P;\ninternal static class Root;",
        };
        Assert.Equal(violation, Violations(sources, ["Low/", "High/", "Root.cs"]).SingleOrDefault());
    }

    private static List<string> Violations(Dictionary<string, string> sources, string[] order)
    {
        var entries = order.Index().SelectMany(layer => layer.Item.Split(' '), (layer, prefix) => (layer.Index, Prefix: prefix))
            .OrderByDescending(entry => entry.Prefix.Length).ToList();
        var layers = sources.Keys.ToDictionary(
            path => path, path => entries.Where(entry => path.StartsWith(entry.Prefix, StringComparison.Ordinal)).Select(entry => (int?)entry.Index).FirstOrDefault());
        return
        [
            .. layers.Where(file => file.Value is null).Select(file => $"{file.Key} is in no layer"),
            .. TypeUses.In(sources).Where(use => layers[use.User] < layers[use.Declarer]).Select(use => $"{use.User} uses {use.Type} of {use.Declarer}"),
        ];
    }
}
