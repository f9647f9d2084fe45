namespace Ottla.Configuration.Catalogs;

internal static partial class Documentation
{
    /// <summary>Each entry has comma-separated config names, a space, and their description.</summary>
    private const string GroupsTable = """
        group.initial.rebalance.delay.ms How long the first rebalance of a new group waits for more members.
        group.min.session.timeout.ms Minimum session timeout that a member may request.
        group.max.session.timeout.ms Maximum session timeout that a member may request.
        group.max.size Maximum number of members in a group.
        group.coordinator.append.linger.ms How long the group coordinator batches records before it writes them; -1 writes as soon as it is idle.
        group.coordinator.background.threads Number of threads that compute assignments in Apache Kafka's group coordinator.
        group.coordinator.cached.buffer.max.bytes Maximum size of a buffer that the group coordinator keeps for reuse.
        group.coordinator.rebalance.protocols Group protocols that are enabled on the broker.
        group.coordinator.threads Number of group coordinator threads in Apache Kafka.
        offset.metadata.max.bytes Maximum size of the metadata in an offset commit.
        offsets.commit.timeout.ms How long an offset commit waits for replication before it times out.
        offsets.load.buffer.size Bytes read at a time when a coordinator loads a partition of __consumer_offsets.
        offsets.retention.check.interval.ms How often the coordinator checks for expired committed offsets.
        offsets.retention.minutes How long committed offsets are retained after a group becomes empty.
        offsets.topic.compression.codec Compression codec of __consumer_offsets: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd.
        offsets.topic.num.partitions Number of partitions of __consumer_offsets. Does not change once the topic exists.
        offsets.topic.replication.factor Replication factor of __consumer_offsets. Groups are unavailable until this many brokers are running.
        offsets.topic.segment.bytes Segment size of __consumer_offsets. Smaller segments are compacted and loaded faster.
        group.consumer.assignment.interval.ms,consumer.assignment.interval.ms Minimum interval between assignment computations for a consumer group.
        group.consumer.assignor.offload.enable,consumer.assignor.offload.enable Whether assignments of a consumer group are computed on a background thread.
        group.consumer.assignors Server-side assignors for consumer groups. The first is the default for members that specify none.
        group.consumer.heartbeat.interval.ms,consumer.heartbeat.interval.ms How often members of a consumer group send a heartbeat.
        group.consumer.max.assignment.interval.ms Maximum value that a group may set for consumer.assignment.interval.ms.
        group.consumer.max.heartbeat.interval.ms Maximum value that a group may set for consumer.heartbeat.interval.ms.
        group.consumer.max.session.timeout.ms Maximum value that a group may set for consumer.session.timeout.ms.
        group.consumer.max.size Maximum number of members in a consumer group.
        group.consumer.migration.policy Whether groups may migrate between the classic and consumer protocols, and in which direction.
        group.consumer.min.assignment.interval.ms Minimum value that a group may set for consumer.assignment.interval.ms.
        group.consumer.min.heartbeat.interval.ms Minimum value that a group may set for consumer.heartbeat.interval.ms.
        group.consumer.min.session.timeout.ms Minimum value that a group may set for consumer.session.timeout.ms.
        group.consumer.regex.refresh.interval.ms How often regular expression subscriptions are matched against the topics again.
        group.consumer.session.timeout.ms,consumer.session.timeout.ms Time without a heartbeat after which a member is removed from a consumer group.
        group.share.assignment.interval.ms,share.assignment.interval.ms Minimum interval between assignment computations for a share group.
        group.share.assignor.offload.enable,share.assignor.offload.enable Whether assignments of a share group are computed on a background thread.
        group.share.assignors Server-side assignors for share groups.
        group.share.delivery.count.limit,share.delivery.count.limit Maximum number of delivery attempts for a record.
        group.share.dlq.manager.class.name Java class that writes undeliverable records to dead letter queues.
        group.share.heartbeat.interval.ms,share.heartbeat.interval.ms How often members of a share group send a heartbeat.
        group.share.initialize.retry.interval.ms Backoff before a share group retries initializing its partitions.
        group.share.max.assignment.interval.ms Maximum value that a group may set for share.assignment.interval.ms.
        group.share.max.delivery.count.limit Maximum value that a group may set for share.delivery.count.limit.
        group.share.max.heartbeat.interval.ms Maximum value that a group may set for share.heartbeat.interval.ms.
        group.share.max.partition.max.record.locks Maximum value that a group may set for share.partition.max.record.locks.
        group.share.max.record.lock.duration.ms Maximum value that a group may set for share.record.lock.duration.ms.
        group.share.max.session.timeout.ms Maximum value that a group may set for share.session.timeout.ms.
        group.share.max.share.sessions Maximum number of share sessions on the broker.
        group.share.max.size Maximum number of members in a share group.
        group.share.min.assignment.interval.ms Minimum value that a group may set for share.assignment.interval.ms.
        group.share.min.delivery.count.limit Minimum value that a group may set for share.delivery.count.limit.
        group.share.min.heartbeat.interval.ms Minimum value that a group may set for share.heartbeat.interval.ms.
        group.share.min.partition.max.record.locks Minimum value that a group may set for share.partition.max.record.locks.
        group.share.min.record.lock.duration.ms Minimum value that a group may set for share.record.lock.duration.ms.
        group.share.min.session.timeout.ms Minimum value that a group may set for share.session.timeout.ms.
        group.share.partition.max.record.locks,share.partition.max.record.locks Maximum number of in-flight records per partition for a share group.
        group.share.persister.class.name Java class that persists share group state.
        group.share.record.lock.duration.ms,share.record.lock.duration.ms How long a member holds the lock on an acquired record before it can be
            delivered to another member.
        group.share.session.timeout.ms,share.session.timeout.ms Time without a heartbeat after which a member is removed from a share group.
        share.auto.offset.reset Where a share group starts reading: earliest, latest, or a duration before now.
        share.isolation.level Whether a share group reads records of uncommitted transactions.
        share.renew.acknowledge.enable Whether a member may renew the lock on a record that it has acquired.
        share.coordinator.append.linger.ms How long the share coordinator batches records before it writes them; -1 writes as soon as it is idle.
        share.coordinator.cached.buffer.max.bytes Maximum size of a buffer that the share coordinator keeps for reuse.
        share.coordinator.cold.partition.snapshot.interval.ms How often the state of an idle share partition is snapshotted, so that old records can
            be deleted.
        share.coordinator.load.buffer.size Bytes read at a time when a coordinator loads a partition of the share state topic.
        share.coordinator.snapshot.update.records.per.snapshot Number of updates to a share partition's state between two snapshots.
        share.coordinator.state.topic.compression.codec Compression codec of the share state topic: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd.
        share.coordinator.state.topic.min.isr Minimum ISR size for writes to the share state topic.
        share.coordinator.state.topic.num.partitions Number of partitions of the share state topic. Does not change once the topic exists.
        share.coordinator.state.topic.prune.interval.ms How often obsolete share state is deleted.
        share.coordinator.state.topic.replication.factor Replication factor of the share state topic.
        share.coordinator.state.topic.segment.bytes Segment size of the share state topic. Smaller segments are compacted and loaded faster.
        share.coordinator.threads Number of share coordinator threads in Apache Kafka.
        share.coordinator.write.timeout.ms How long a write of share state waits for replication before it times out.
        group.streams.acceptable.recovery.lag,streams.acceptable.recovery.lag Maximum lag, in records, at which a member's copy of a task's state is
            recent enough to take over the task.
        group.streams.assignment.interval.ms,streams.assignment.interval.ms Minimum interval between assignment computations for a streams group.
        group.streams.assignor.offload.enable,streams.assignor.offload.enable Whether assignments of a streams group are computed on a background thread.
        group.streams.assignors Server-side assignors for streams groups. The first is the default for groups that specify none.
        streams.assignor.name The assignor of this streams group.
        group.streams.heartbeat.interval.ms,streams.heartbeat.interval.ms How often members of a streams group send a heartbeat.
        group.streams.initial.rebalance.delay.ms,streams.initial.rebalance.delay.ms How long the first rebalance of a new streams group
          waits for more members.
        group.streams.max.assignment.interval.ms Maximum value that a group may set for streams.assignment.interval.ms.
        group.streams.max.heartbeat.interval.ms Maximum value that a group may set for streams.heartbeat.interval.ms.
        group.streams.max.session.timeout.ms Maximum value that a group may set for streams.session.timeout.ms.
        group.streams.max.size Maximum number of members in a streams group.
        group.streams.max.standby.replicas Maximum value that a group may set for streams.num.standby.replicas.
        group.streams.max.warmup.replicas Maximum value that a group may set for streams.num.warmup.replicas.
        group.streams.min.assignment.interval.ms Minimum value that a group may set for streams.assignment.interval.ms.
        group.streams.min.heartbeat.interval.ms Minimum value that a group may set for streams.heartbeat.interval.ms.
        group.streams.min.session.timeout.ms Minimum value that a group may set for streams.session.timeout.ms.
        group.streams.min.task.offset.interval.ms Minimum value that a group may set for streams.task.offset.interval.ms.
        group.streams.num.standby.replicas,streams.num.standby.replicas Number of standby replicas of each task's state on other members.
        group.streams.num.warmup.replicas,streams.num.warmup.replicas Maximum number of warm-up replicas that are built at a time to move tasks to
            other members.
        group.streams.rack.aware.assignment.tags,streams.rack.aware.assignment.tags Member tags used to spread standby replicas for rack awareness.
        group.streams.session.timeout.ms,streams.session.timeout.ms Time without a heartbeat after which a member is removed from a streams group.
        group.streams.task.offset.interval.ms,streams.task.offset.interval.ms How often members report the offsets of their tasks' state.
        group.streams.topology.description.plugin.class Java class that describes the topologies of streams groups.
        """;
}
