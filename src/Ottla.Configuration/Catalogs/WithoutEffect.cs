namespace Ottla.Configuration.Catalogs;

/// <summary>Why a config that Apache Kafka knows does nothing here: for the log of a node that is given it, and for the
/// reference.</summary>
/// <remarks>Read when there is something to say. A line has names, or their beginnings, parted by commas, and the reason: a clause without
/// a full stop. The longest beginning counts.</remarks>
public static class WithoutEffect
{
    private const string Reasons = """
        authorizer.,super.users,allow.everyone. there are no ACLs yet, so whoever reaches the node may do everything
        ssl.,sasl.,security.providers,principal.builder.,connections.max.reauth.,connection.failed. there is no authentication yet: connections are plain
        delegation.token. there are no delegation tokens yet, as there is no authentication
        remote.,log.remote.,rsm.config.,rlmm.config.,log.local.,local.,follower.fetch.last.tiered. there is no tiered storage yet: records stay in log.dirs
        group.share.,share.,errors.deadletterqueue. there are no share groups yet
        group.streams.,streams. there are no streams groups yet
        num.network.threads,num.io.threads,background.threads,group.coordinator.threads,group.coordinator.background. as many threads as there are processors share all work
        num.replica.alter.log.dirs.threads moves between directories run beside all other work, as fast as replica.alter.log.dirs.io.max.bytes.per.second lets them
        fetch.purgatory.,producer.purgatory.,delete.records.purgatory. a request that waits leaves nothing behind that has to be purged
        queued.max.requests each connection has one request at work, and queued.max.request.bytes bounds what they hold together
        socket.connection.setup. an attempt to reach another node ends after ten seconds
        request.timeout.ms,controller.socket.timeout.ms what nodes ask one another has time-outs of its own, of half a minute at most
        controller.quorum.append.linger.ms the controller writes at once, and together what was decided while its disk was at work
        controller.performance. how long the controller's work takes is among the metrics
        early.start.listeners controllers serve as soon as they can, and clients are served when the broker is ready
        server.max.startup.time.ms a node that waits for others says so and goes on trying
        internal.metadata.max. it is for Kafka's own tests
        log.preallocate,preallocate a segment's file grows with its records
        offsets.topic.compression.codec committed offsets are stored as they are, and compacted
        group.coordinator.cached.buffer.max.bytes coordinators share their buffers with everybody
        group.consumer.assignor.offload.,consumer.assignor.offload. the loop that owns a group works its assignment out
        unstable. only what is stable is served
        kafka.metrics.,metric.,metrics. metrics are read at ottla.http.listener, or pushed by OpenTelemetry
        create.topic.policy.,alter.config.policy.,client.quota.callback. it names a class of Java; a node that is given one does not start
        zookeeper. Ottla keeps its metadata in a KRaft quorum and does not use ZooKeeper
        transaction.two.phase.commit.enable a stock Apache Kafka offers no two-phase commit either
        """;

    /// <summary>For a config that is applied to the whole broker but was given with a `listener.name.` prefix.</summary>
    internal const string NotPerListener = "it cannot be set per listener";

    private static Dictionary<string, string>? _reasons;

    /// <summary>Null of a name that is none of Kafka's, or has an effect.</summary>
    public static string? Reason(string name) => (_reasons ??= Read())
        .Where(reason => name.StartsWith(reason.Key, StringComparison.Ordinal)).OrderBy(static reason => reason.Key.Length).LastOrDefault().Value;

    private static Dictionary<string, string> Read()
    {
        var reasons = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var line in Reasons.Split('\n'))
        {
            var end = line.IndexOf(' ');
            foreach (var beginning in line[..end].Split(',')) reasons.Add(beginning, line[(end + 1)..]);
        }

        return reasons;
    }
}
