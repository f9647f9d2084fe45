namespace Ottla.Configuration.Catalogs;

public static partial class BrokerConfigs
{
    /// <remarks>
    /// The columns are the name, type, default, valid values and importance, as in Kafka's documentation. Optional
    /// flags follow: the dynamic update mode (`per-broker` or `cluster-wide`), and `internal` for a config that is
    /// described only if it is set. <see cref="Definitions.CatalogTable"/> has the notation for valid values, such as
    /// `1..` for a minimum and `{a|b}` for a choice.
    /// </remarks>
    private const string ReplicasTable = """
        # topics
        auto.create.topics.enable                        bool   true  any high
        create.topic.policy.class.name                   class  null  any low
        default.replication.factor                       int    1     any medium
        delete.topic.enable                              bool   true  any high
        errors.deadletterqueue.auto.create.topics.enable bool   false any medium cluster-wide
        errors.deadletterqueue.topic.name.prefix         string dlq.  any medium cluster-wide
        num.partitions                                   int    1     1.. medium

        # leaders
        auto.leader.rebalance.enable            bool true   any high
        leader.imbalance.check.interval.seconds long 300    1.. high
        unclean.leader.election.enable          bool false  any high   cluster-wide
        unclean.leader.election.interval.ms     long 300000 1.. medium internal

        # fetchers
        num.replica.alter.log.dirs.threads            int    null     any high
        num.replica.fetchers                          int    1        1.. high   cluster-wide
        replica.fetch.backoff.ms                      int    1000     0.. medium
        replica.fetch.max.bytes                       int    1048576  0.. medium
        replica.fetch.min.bytes                       int    1        any high
        replica.fetch.response.max.bytes              int    10485760 0.. medium
        replica.fetch.wait.max.ms                     int    500      any high
        replica.high.watermark.checkpoint.interval.ms long   5000     any high
        replica.lag.time.max.ms                       long   30000    any high
        replica.selector.class                        string null     any medium
        replica.socket.receive.buffer.bytes           int    65536    any high
        replica.socket.timeout.ms                     int    30000    any high

        # fetch requests
        delete.records.purgatory.purge.interval.requests int 1        any    medium
        fetch.max.bytes                                  int 57671680 1024.. medium
        fetch.purgatory.purge.interval.requests          int 1000     any    medium
        max.incremental.fetch.session.cache.slots        int 1000     0..    medium
        producer.purgatory.purge.interval.requests       int 1000     any    medium
        share.fetch.purgatory.purge.interval.requests    int 1000     any    medium

        # quotas
        alter.log.dirs.replication.quota.window.num          int   11   1.. low
        alter.log.dirs.replication.quota.window.size.seconds int   1    1.. low
        client.quota.callback.class                          class null any low
        controller.quota.window.num                          int   11   1.. low
        controller.quota.window.size.seconds                 int   1    1.. low
        quota.window.num                                     int   11   1.. low
        quota.window.size.seconds                            int   1    1.. low
        replication.quota.window.num                         int   11   1.. low
        replication.quota.window.size.seconds                int   1    1.. low

        # producers and transactions
        add.partitions.to.txn.retry.backoff.max.ms                  int   100       0.. high
        add.partitions.to.txn.retry.backoff.ms                      int   20        1.. high
        producer.id.expiration.check.interval.ms                    int   600000    1.. low  internal
        producer.id.expiration.ms                                   int   86400000  1.. low  cluster-wide
        transaction.abort.timed.out.transaction.cleanup.interval.ms int   10000     1.. low
        transaction.max.timeout.ms                                  int   900000    1.. high
        transaction.partition.verification.enable                   bool  true      any low  cluster-wide
        transaction.remove.expired.transaction.cleanup.interval.ms  int   3600000   1.. low
        transaction.state.log.load.buffer.size                      int   5242880   1.. high
        transaction.state.log.min.isr                               int   2         1.. high
        transaction.state.log.num.partitions                        int   50        1.. high
        transaction.state.log.replication.factor                    short 3         1.. high
        transaction.state.log.segment.bytes                         int   104857600 1.. high
        transaction.two.phase.commit.enable                         bool  false     any low
        transactional.id.expiration.ms                              int   604800000 1.. high

        # metrics
        kafka.metrics.polling.interval.secs int    10      1.. low
        kafka.metrics.reporters             list   ""      any low
        metric.reporters                    list   org.apache.kafka.common.metrics.JmxReporter any low cluster-wide
        metrics.num.samples                 int    2       1.. low
        metrics.recording.level             string INFO    any low
        metrics.sample.window.ms            long   30000   1.. low
        telemetry.max.bytes                 int    1048576 1.. low

        # plug-ins
        alter.config.policy.class.name class null any low
        config.providers               list  ""   any low cluster-wide
        """;
}
