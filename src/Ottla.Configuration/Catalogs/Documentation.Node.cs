namespace Ottla.Configuration.Catalogs;

internal static partial class Documentation
{
    /// <summary>Each entry has comma-separated config names, a space, and their description.</summary>
    private const string NodeTable = """
        node.id,broker.id ID of this node. Must be unique in the cluster.
        process.roles Roles of this node: broker, controller, or both.
        broker.rack Rack of this broker. Replicas of a partition are spread across racks.
        listeners Addresses on which the node accepts connections, as NAME://HOST:PORT. An empty host binds to all interfaces.
        advertised.listeners Addresses that the node advertises to clients. Defaults to listeners.
        early.start.listeners Listeners that accept requests before the broker is ready. Defaults to the controller listeners.
        listener.security.protocol.map Security protocol of each listener, as NAME:PROTOCOL.
        inter.broker.listener.name Listener used for traffic between brokers.
        security.inter.broker.protocol Security protocol between brokers, if inter.broker.listener.name is not set.
        controller.listener.names Listeners used to reach the controllers. This node connects through the first one.
        config.providers Config providers that resolve ${name:path:key} in other values from environment variables, files or directories.
        background.threads Number of threads for background tasks in Apache Kafka. Ottla uses a shared thread pool.
        num.io.threads,num.network.threads Number of threads for request handling in Apache Kafka.
        connection.failed.authentication.delay.ms Delay before the response to a failed authentication, to slow down password guessing.
        connections.max.idle.ms Idle time after which a connection is closed.
        connections.max.reauth.ms Time after which a client must re-authenticate its connection; 0 disables re-authentication.
        controller.socket.timeout.ms How long a broker waits for a controller response before it reconnects.
        max.connection.creation.rate Maximum new connections per second, for the whole broker or for one listener.
        max.connections Maximum number of connections to the broker.
        max.connections.per.ip Maximum number of connections from one IP address.
        max.connections.per.ip.overrides Connection limits for individual IP addresses or host names, as HOST:COUNT.
        max.request.partition.size.limit Maximum number of partitions in one DescribeTopicPartitions response. The client requests the rest page by
            page.
        queued.max.request.bytes Bytes of queued requests at which the broker stops reading new ones. It is at most an eighth of the heap, which also applies if the value is negative. Otherwise it must be at least socket.request.max.bytes.
        queued.max.requests Number of queued requests at which the broker stops reading new ones.
        request.timeout.ms Timeout for requests that this node sends to other nodes.
        socket.connection.setup.timeout.max.ms Maximum connection timeout. The timeout grows with each failed attempt, up to this value.
        socket.connection.setup.timeout.ms Timeout for the first attempt to connect to another node.
        socket.listen.backlog.size Maximum number of connections waiting to be accepted (the TCP listen backlog).
        socket.receive.buffer.bytes TCP receive buffer size of accepted connections. If -1 or not set, the kernel tunes it.
        socket.request.max.bytes Maximum size of a request, in bytes.
        socket.send.buffer.bytes TCP send buffer size of accepted connections. If -1 or not set, the kernel tunes it.
        controller.performance.always.log.threshold.ms Controller events that take longer than this are always logged.
        controller.performance.sample.period.ms How often the controller logs the duration of its events.
        controller.quorum.append.linger.ms How long the active controller batches records before it writes them to disk.
        controller.quorum.auto.join.enable Whether a controller that is not a voter joins the voter set automatically once it has caught up.
        controller.quorum.bootstrap.servers Controller addresses used to discover the quorum.
        controller.quorum.election.backoff.max.ms Maximum random backoff before a controller retries after losing an election.
        controller.quorum.election.timeout.ms How long a candidate waits for votes before it starts a new election.
        controller.quorum.fetch.max.bytes Maximum bytes that one fetch of the metadata log returns.
        controller.quorum.fetch.snapshot.max.bytes Maximum bytes that one fetch of a metadata snapshot returns.
        controller.quorum.fetch.timeout.ms A voter that has not heard from the leader for this long starts an election. A leader that has no fetches
            from a majority for this long resigns.
        controller.quorum.request.timeout.ms Timeout for requests between controllers, after which they are retried.
        controller.quorum.retry.backoff.ms Backoff before a controller retries a failed request.
        controller.quorum.voters Voters of a static controller quorum, as ID@HOST:PORT.
        broker.heartbeat.interval.ms Interval between a broker's heartbeats to the controller.
        broker.session.timeout.ms Time without a heartbeat after which the controller fences a broker.
        controlled.shutdown.enable Whether a broker transfers leadership of its partitions before it shuts down.
        initial.broker.registration.timeout.ms How long a starting broker tries to register with the controller before it logs the cause. It keeps
            retrying afterwards.
        server.max.startup.time.ms Maximum time for startup before the node gives up.
        internal.metadata.delete.delay.millis Delay before obsolete metadata log files are deleted from disk.
        internal.metadata.log.segment.bytes Segment size of the metadata log, without the usual minimum. For tests only.
        internal.metadata.max.batch.size.in.bytes Maximum size of a batch in the metadata log.
        metadata.log.dir Directory of the metadata log. Defaults to the first log directory.
        metadata.log.max.record.bytes.between.snapshots Bytes of new metadata records that trigger a snapshot.
        metadata.log.max.snapshot.interval.ms Time after which a snapshot is written if there are new records; 0 triggers snapshots by size only.
        metadata.log.segment.bytes Size at which the metadata log rolls to a new segment.
        metadata.log.segment.ms Age at which the metadata log rolls to a new segment, even if the current one is not full.
        metadata.max.idle.interval.ms How often an idle controller writes a no-op record, so that nodes can measure their lag; 0 disables it.
        metadata.max.retention.bytes Total size of the metadata log and snapshots above which the oldest are deleted.
        metadata.max.retention.ms Age at which a closed metadata segment or a snapshot is deleted, provided that a newer snapshot exists. It is checked once a minute.
        unstable.api.versions.enable Whether unstable API versions are enabled.
        unstable.feature.versions.enable Whether unstable feature levels are enabled.
        telemetry.max.bytes Maximum size of the metrics that a client may push in one request.
        kafka.metrics.polling.interval.secs Polling interval of Apache Kafka's metrics reporters, in seconds.
        kafka.metrics.reporters Java classes that report broker metrics in Apache Kafka.
        metric.reporters Java classes that are notified of every metric.
        metrics.num.samples Number of samples used to compute rate metrics.
        metrics.recording.level Level of detail of metrics: INFO, DEBUG or TRACE.
        metrics.sample.window.ms Length of one sample used to compute rate metrics.
        client.quota.callback.class Java class that replaces the built-in rules for client quotas.
        alter.config.policy.class.name Java class that validates config changes and may reject them.
        create.topic.policy.class.name Java class that validates new topics and may reject them.
        interval.ms How often clients of this subscription push their metrics.
        match Clients that the subscription applies to, as SELECTOR=PATTERN. Empty matches all clients.
        metrics Name prefixes of the metrics to push. A single empty name or * selects all metrics.
        producer_byte_rate Bytes per second that a producer may send before it is throttled.
        consumer_byte_rate Bytes per second that a consumer may fetch before it is throttled.
        request_percentage Request processing time that a client may use, in percent; 100 is one thread.
        controller_mutation_rate Partitions per second that a client may create or delete.
        connection_creation_rate Connections per second that an IP address may open.
        """;
}
