namespace Ottla.MetricRules;

/// <summary>Kafka's spelling of the MBeans that have a `name` property, and for which a node has a metric.</summary>
internal static class NamedMBeans
{
    /// <summary>Each line has a domain, a type, and names of that type.</summary>
    private const string Table = """
        kafka.cluster Partition AtMinIsr InSyncReplicasCount LastStableOffsetLag ReplicasCount UnderMinIsr
        kafka.cluster Partition UnderReplicated
        kafka.controller ControllerEventManager EventQueueProcessingTimeMs EventQueueTimeMs
        kafka.controller ControllerStats ElectionFromEligibleLeaderReplicasPerSec UncleanLeaderElectionsPerSec
        kafka.controller KafkaController ActiveBrokerCount ActiveControllerCount BrokerRegistrationState
        kafka.controller KafkaController ControlledShutdownBrokerCount FencedBrokerCount GlobalPartitionCount
        kafka.controller KafkaController GlobalTopicCount IgnoredStaticVoters LastAppliedRecordLagMs
        kafka.controller KafkaController LastAppliedRecordOffset LastAppliedRecordTimestamp LastCommittedRecordOffset
        kafka.controller KafkaController MetadataErrorCount NewActiveControllersCount OfflinePartitionsCount
        kafka.controller KafkaController PreferredReplicaImbalanceCount TimeSinceLastHeartbeatReceivedMs
        kafka.controller KafkaController TimedOutBrokerHeartbeatCount
        kafka.coordinator.group GroupMetadataManager NumGroups NumGroupsCompletingRebalance NumGroupsDead NumGroupsEmpty
        kafka.coordinator.group GroupMetadataManager NumGroupsPreparingRebalance NumGroupsStable NumOffsets
        kafka.coordinator.transaction TransactionMarkerChannelManager LogAppendRetryQueueSize
        kafka.coordinator.transaction TransactionMarkerChannelManager UnknownDestinationQueueSize
        kafka.log Log LogEndOffset LogStartOffset NumLogSegments RetentionSizeInPercent Size
        kafka.log LogCleaner cleaner-recopy-percent max-buffer-utilization-percent max-clean-time-secs
        kafka.log LogCleaner max-compaction-delay-secs
        kafka.log LogCleanerManager max-dirty-percent time-since-last-run-ms uncleanable-bytes
        kafka.log LogCleanerManager uncleanable-partitions-count
        kafka.log LogFlushStats LogFlushRateAndTimeMs
        kafka.log LogManager CordonedLogDirectoryCount LogDirectoryCordoned LogDirectoryOffline OfflineLogDirectoryCount
        kafka.network Acceptor AcceptorBlockedPercent
        kafka.network RequestChannel RequestQueueSize ResponseQueueSize
        kafka.network RequestMetrics ErrorsPerSec LocalTimeMs RemoteTimeMs RequestBytes RequestQueueTimeMs
        kafka.network RequestMetrics RequestsPerSec ResponseQueueTimeMs ResponseSendTimeMs ThrottleTimeMs TotalTimeMs
        kafka.network SocketServer ExpiredConnectionsKilledCount MemoryPoolAvailable MemoryPoolUsed
        kafka.network SocketServer NetworkProcessorAvgIdlePercent
        kafka.server AddPartitionsToTxnManager VerificationFailureRate VerificationTimeMs
        kafka.server AssignmentsManager QueuedReplicaToDirAssignments
        kafka.server BrokerTopicMetrics BuildRemoteLogAuxStateErrorsPerSec BuildRemoteLogAuxStateRequestsPerSec
        kafka.server BrokerTopicMetrics BytesInPerSec BytesOutPerSec BytesRejectedPerSec FailedFetchRequestsPerSec
        kafka.server BrokerTopicMetrics FailedProduceRequestsPerSec FailedShareAcknowledgementRequestsPerSec
        kafka.server BrokerTopicMetrics FailedShareFetchRequestsPerSec FetchMessageConversionsPerSec
        kafka.server BrokerTopicMetrics InvalidMessageCrcRecordsPerSec InvalidOffsetOrSequenceRecordsPerSec
        kafka.server BrokerTopicMetrics MessagesInPerSec NoKeyCompactedTopicRecordsPerSec
        kafka.server BrokerTopicMetrics ProduceMessageConversionsPerSec ReassignmentBytesInPerSec
        kafka.server BrokerTopicMetrics ReassignmentBytesOutPerSec RemoteCopyBytesPerSec RemoteCopyErrorsPerSec
        kafka.server BrokerTopicMetrics RemoteCopyRequestsPerSec RemoteDeleteErrorsPerSec RemoteDeleteRequestsPerSec
        kafka.server BrokerTopicMetrics RemoteFetchBytesPerSec RemoteFetchErrorsPerSec RemoteFetchRequestsPerSec
        kafka.server BrokerTopicMetrics ReplicationBytesInPerSec ReplicationBytesOutPerSec TotalFetchRequestsPerSec
        kafka.server BrokerTopicMetrics TotalProduceRequestsPerSec TotalShareAcknowledgementRequestsPerSec
        kafka.server BrokerTopicMetrics TotalShareFetchRequestsPerSec RemoteCopyLagBytes RemoteCopyLagSegments
        kafka.server BrokerTopicMetrics RemoteDeleteLagBytes RemoteDeleteLagSegments RemoteLogMetadataCount
        kafka.server BrokerTopicMetrics RemoteLogSizeBytes
        kafka.server DelayedFetchMetrics ExpiresPerSec
        kafka.server DelayedOperationPurgatory NumDelayedOperations PurgatorySize
        kafka.server DelayedProduceMetrics ExpiresPerSec
        kafka.server FetchSessionCache IncrementalFetchSessionEvictionsPerSec NumIncrementalFetchPartitionsCached
        kafka.server FetchSessionCache NumIncrementalFetchSessions
        kafka.server FetcherLagMetrics ConsumerLag
        kafka.server FetcherStats BytesPerSec RequestsPerSec
        kafka.server KafkaRequestHandlerPool RequestHandlerAvgIdlePercent
        kafka.server KafkaServer BrokerState ClusterId linux-disk-cancelled-write-bytes linux-disk-rchar
        kafka.server KafkaServer linux-disk-read-bytes linux-disk-syscr linux-disk-syscw linux-disk-wchar
        kafka.server KafkaServer linux-disk-write-bytes
        kafka.server MetadataLoader CurrentControllerId CurrentMetadataVersion FinalizedLevel HandleLoadSnapshotCount
        kafka.server ReplicaFetcherManager FailedPartitionsCount MaxLag MinFetchRate
        kafka.server ReplicaManager AtMinIsrPartitionCount FailedIsrUpdatesPerSec IsrExpandsPerSec IsrShrinksPerSec
        kafka.server ReplicaManager LeaderCount OfflineReplicaCount PartitionCount PartitionsWithLateTransactionsCount
        kafka.server ReplicaManager ProducerIdCount ReassigningPartitions UnderMinIsrPartitionCount
        kafka.server ReplicaManager UnderReplicatedPartitions
        kafka.server ShareGroupMetrics PartitionLoadTimeMs RecordAcknowledgementsPerSec
        kafka.server ShareSessionCache SharePartitionsCount ShareSessionEvictionsPerSec ShareSessionsCount
        kafka.server SnapshotEmitter LatestSnapshotGeneratedAgeMs LatestSnapshotGeneratedBytes
        kafka.utils Throttler cleaner-io
        """;

    public static IEnumerable<NamedMBean> All =>
        from line in Table.Split('\n', StringSplitOptions.TrimEntries)
        let words = line.Split(' ')
        from name in words.Skip(2)
        select new NamedMBean(words[0], words[1], name);
}

internal sealed record NamedMBean(string Domain, string Type, string Name);
