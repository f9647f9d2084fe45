namespace Ottla.Configuration.Catalogs;

public static partial class BrokerConfigs
{
    /// <remarks>
    /// The columns are the name, type, default, valid values and importance, as in Kafka's documentation. Optional
    /// flags follow: the dynamic update mode (`per-broker` or `cluster-wide`), and `internal` for a config that is
    /// described only if it is set. <see cref="Definitions.CatalogTable"/> has the notation for valid values, such as
    /// `1..` for a minimum and `{a|b}` for a choice.
    /// </remarks>
    private const string NodeTable = """
        # identity and roles
        node.id       int    required 0..                  high
        broker.id     int    -1       any                  high
        process.roles list   required {broker|controller}+ high
        broker.rack   string null     any                  medium

        # listeners
        advertised.listeners           list   null              nonempty high
        controller.listener.names      list   required          nonempty high
        early.start.listeners          list   null              any      high
        inter.broker.listener.name     string null              any      medium
        listener.security.protocol.map string SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT any low per-broker
        listeners                      list   PLAINTEXT://:9092 nonempty high   per-broker
        security.inter.broker.protocol string PLAINTEXT         {PLAINTEXT|SSL|SASL_PLAINTEXT|SASL_SSL} medium

        # sockets and connections
        background.threads                        int    10         1.. high   cluster-wide
        connection.failed.authentication.delay.ms int    100        0.. low
        connections.max.idle.ms                   long   600000     any medium
        connections.max.reauth.ms                 long   0          any medium
        controller.socket.timeout.ms              int    30000      any medium
        max.connection.creation.rate              int    2147483647 0.. medium cluster-wide
        max.connections                           int    2147483647 0.. medium cluster-wide
        max.connections.per.ip                    int    2147483647 0.. medium cluster-wide
        max.connections.per.ip.overrides          string ""         any medium cluster-wide
        max.request.partition.size.limit          int    2000       1.. medium
        num.io.threads                            int    8          1.. high   cluster-wide
        num.network.threads                       int    3          1.. high   cluster-wide
        queued.max.request.bytes                  long   -1         any medium
        queued.max.requests                       int    500        1.. high
        request.timeout.ms                        int    30000      any high
        socket.connection.setup.timeout.max.ms    long   30000      any medium
        socket.connection.setup.timeout.ms        long   10000      any medium
        socket.listen.backlog.size                int    50         1.. medium
        socket.receive.buffer.bytes               int    102400     any high
        socket.request.max.bytes                  int    104857600  1.. high
        socket.send.buffer.bytes                  int    102400     any high

        # the controller quorum
        controller.performance.always.log.threshold.ms long 2000    0..   medium internal
        controller.performance.sample.period.ms        long 60000   100.. medium internal
        controller.quorum.append.linger.ms             int  25      0..   medium
        controller.quorum.auto.join.enable             bool false   any   low
        controller.quorum.bootstrap.servers            list ""      any   high
        controller.quorum.election.backoff.max.ms      int  1000    0..   high
        controller.quorum.election.timeout.ms          int  1000    0..   high
        controller.quorum.fetch.max.bytes              int  1048576 1..   low
        controller.quorum.fetch.snapshot.max.bytes     int  1048576 1..   low
        controller.quorum.fetch.timeout.ms             int  2000    0..   high
        controller.quorum.request.timeout.ms           int  2000    0..   medium
        controller.quorum.retry.backoff.ms             int  20      0..   low
        controller.quorum.voters                       list ""      any   high

        # registration with the controllers
        broker.heartbeat.interval.ms           int  2000                any medium
        broker.session.timeout.ms              int  9000                any medium
        controlled.shutdown.enable             bool true                any medium
        initial.broker.registration.timeout.ms int  60000               any medium
        server.max.startup.time.ms             long 9223372036854775807 0.. medium internal

        # the metadata log
        internal.metadata.delete.delay.millis           long   60000      any       low  internal
        internal.metadata.log.segment.bytes             int    null       any       low  internal
        internal.metadata.max.batch.size.in.bytes       int    8388608    any       low  internal
        metadata.log.dir                                string null       any       high
        metadata.log.max.record.bytes.between.snapshots long   20971520   1..       high
        metadata.log.max.snapshot.interval.ms           long   3600000    0..       high
        metadata.log.segment.bytes                      int    1073741824 8388608.. high
        metadata.log.segment.ms                         long   604800000  any       high
        metadata.max.idle.interval.ms                   int    500        0..       low
        metadata.max.retention.bytes                    long   104857600  any       high
        metadata.max.retention.ms                       long   604800000  any       high

        # unstable features
        unstable.api.versions.enable     bool false any high internal
        unstable.feature.versions.enable bool false any high internal
        """;
}
