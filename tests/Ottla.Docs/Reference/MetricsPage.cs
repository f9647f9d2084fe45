using System.Net;
using System.Net.Sockets;

namespace Ottla.Docs.Reference;

/// <summary>
/// Generates `docs/reference/metrics.md` from a node's `/metrics`. It names every metric, and describes those that
/// Kafka lacks or measures differently.
/// </summary>
internal static class MetricsPage
{
    /// <summary>
    /// Parts of the names of Kafka's metrics whose meaning differs, because Ottla has no request queue.
    /// </summary>
    private static readonly string[] Differing =
    [
        "_memorypool",
        "avgidle",
        "_requestqueue",
        "_responsequeue",
        "_purgatorysize",
    ];

    public static async Task<string> Write(Reader reader)
    {
        using var connection = await StartBusyNode(reader);
        var metrics = await Scrape(reader);
        var own = metrics.Where(metric => metric.Name.StartsWith("ottla_", StringComparison.Ordinal)).ToList();
        var differing = metrics.Where(metric => Differing.Any(metric.Name.Contains)).ToList();
        var others = metrics.Except(own).Except(differing).Select(metric => metric.Name).Order(StringComparer.Ordinal);
        return $"""
            # Metrics reference

            A node serves its metrics at `/metrics` of `ottla.http.listener`, each with its type and a description. See [Monitoring](../monitoring.md).

            This page lists those of a single node with tiered storage. In a cluster, a broker also reports `kafka_server_fetcher*` and `ottla_consumergroup_end_offsets_age_seconds`,
            a transaction coordinator `kafka_server_transaction_coordinator_metrics_*`, and a controller `kafka_server_raft_metrics_election_latency_*`.
            Security adds `ottla_tls_certificate_expiry_timestamp_seconds`, `ottla_authorizer_denied_total`, `ottla_authorizer_acl_count` and `kafka_server_socket_server_metrics_failed_authentication_total`.
            `ottla.doctor.interval.ms` adds [the findings of `doctor`](../troubleshooting.md).

            ## Ottla's own metrics

            {Describe(own)}

            ## Kafka's metrics with another meaning

            Ottla's network threads also handle the requests, so it has no request queue.

            {Describe(differing)}

            ## Other metrics

            These have the names that Prometheus's JMX exporter makes of Kafka's MBeans, or those of kafka_exporter and of the .NET runtime:

            {Markdown.CodeList(others)}.
            """;
    }

    private static string Describe(IEnumerable<Metric> metrics) =>
        string.Join('\n', metrics.Select(metric => $"- `{metric.Name}`: {Markdown.Escape(metric.Help)}"));

    private static async Task<List<Metric>> Scrape(Reader reader)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        var address = new Uri(reader.Real("http://127.0.0.1:8080/metrics"));
        // The heap's sizes are unknown before the first garbage collection, and a scrape ends with one.
        await http.GetStringAsync(address);
        var help = new Dictionary<string, string>();
        List<Metric> metrics = [];
        foreach (var line in (await http.GetStringAsync(address)).Split('\n'))
        {
            var words = line.Split(' ', 4);
            if (words is ["#", "HELP", var reported, var text])
                help[reported] = text;
            else if (words is ["#", "TYPE", var name, _])
                metrics.Add(new(name, help.GetValueOrDefault(name, "")));
        }

        return metrics;
    }

    /// <summary>Starts a node that has all these metrics for as long as the returned connection is open.</summary>
    public static async Task<TcpClient> StartBusyNode(Reader reader)
    {
        // A quota's metrics disappear when its window is empty, which takes 11 s by default.
        await reader.Starts(
            "ottla start --override quota.window.num=600 --override remote.log.storage.system.enable=true --override rsm.config.storage.root=."
        );
        // An idle node has no metrics for connections, topics, groups and quotas.
        var connection = new TcpClient();
        await connection.ConnectAsync(IPEndPoint.Parse(reader.Real("127.0.0.1:9092")));
        await Work(reader);
        return connection;
    }

    private static async Task Work(Reader reader)
    {
        const string Server = "--bootstrap-server 127.0.0.1:9092";
        await reader.Does(
            $"ottla configs {Server} --alter --entity-type clients --entity-default --add-config producer_byte_rate=1000000,request_percentage=1000"
        );
        await reader.Does($"ottla topics {Server} --create --topic orders");
        await reader.Does($"printf 'one\\ntwo\\n' | ottla console-producer {Server} --topic orders");
        await reader.Does(
            $"ottla console-consumer {Server} --topic orders --group billing --from-beginning --max-messages 1"
        );
        await reader.Does("echo bootstrap.servers=127.0.0.1:9092 > source");
        await reader.Does(
            $"ottla mirror {Server} --create --name old --source source --topics none --sync-interval-ms 100"
        );
        Assert.Null(
            await reader.Type(new(0, $"ottla mirror {Server} --describe", ["…", "The copied group offsets are …"]))
        );
    }

    private sealed record Metric(string Name, string Help);
}
