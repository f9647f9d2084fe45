using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Ottla.Docs.Reference;

/// <summary>Generates `docs/reference/metrics.md` from a node's `/metrics`.</summary>
internal static class MetricsPage
{
    public static async Task<string> Write(Reader reader)
    {
        using var connection = await StartBusyNode(reader);
        var page = new StringBuilder(
            """
            # Metrics reference

            Set `ottla.http.listener=ADDRESS` in the node's properties to serve metrics at `http://ADDRESS/metrics`.
            The names match those that the Prometheus JMX exporter's example configuration produces from Kafka's MBeans.
            For other names, [give the node your rules file](../monitoring.md#keep-your-dashboards-and-alerts).
            Metrics that currently have no series are omitted. This list comes from a single node with tiered storage. In a cluster, a broker also reports follower metrics
            (`kafka_server_fetcher*`), and `ottla_consumergroup_end_offsets_age_seconds` for the lag of partitions on other brokers.
            A transaction coordinator adds its load times (`kafka_server_transaction_coordinator_metrics_*`).
            Security adds `ottla_tls_certificate_expiry_timestamp_seconds` for a listener's stores, `ottla_authorizer_denied_total`, `ottla_authorizer_acl_count` and `kafka_server_socket_server_metrics_failed_authentication_total`.
            A node with `ottla.doctor.interval.ms` adds [the findings of `doctor`](findings.md#metrics).
            A controller that has competed in an election adds `kafka_server_raft_metrics_election_latency_*`.

            | Metric | Type | Description |
            |---|---|---|

            """
        );
        var help = new Dictionary<string, string>();
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        var metrics = new Uri(reader.Real("http://127.0.0.1:8080/metrics"));
        // The heap's sizes are unknown before the first garbage collection, and a scrape ends with one.
        await http.GetStringAsync(metrics);
        foreach (var line in (await http.GetStringAsync(metrics)).Split('\n'))
        {
            var words = line.Split(' ', 4);
            if (words is ["#", "HELP", var reported, var text])
                help[reported] = text;
            else if (words is ["#", "TYPE", var name, var kind])
                page.Append($"| `{name}` | {kind} | {help.GetValueOrDefault(name)} |\n");
        }

        return page.ToString();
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
}
