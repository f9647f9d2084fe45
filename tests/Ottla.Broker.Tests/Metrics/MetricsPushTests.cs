using System.Net;
using System.Net.Sockets;
using Ottla.Broker.Telemetry;
using Ottla.Broker.Tests.Nodes;

namespace Ottla.Broker.Tests.Metrics;

public sealed class MetricsPushTests
{
    [Fact]
    public async Task The_program_pushes_its_figures_where_the_variables_of_OpenTelemetry_say()
    {
        using var collector = new TcpListener(IPAddress.Loopback, 0);
        collector.Start();
        using var node = new NodeProcess
        {
            Variables =
            {
                ["OTEL_EXPORTER_OTLP_ENDPOINT"] = $"http://{collector.LocalEndpoint}", ["OTEL_EXPORTER_OTLP_PROTOCOL"] = "http/protobuf",
                ["OTEL_METRIC_EXPORT_INTERVAL"] = "500", ["no_proxy"] = "127.0.0.1",
            },
        };
        await node.Format();
        await node.Start();
        using var client = await node.Connect();
        await client.Produce(await client.CreateTopic("events"), Batch.Of("a", "b", "c"));

        await Patience.Until(() => NextPush(collector), samples => samples.Exists(sample =>
            sample is { Metric: "kafka_server_brokertopicmetrics_messagesin_total", Value: 3 } && sample.Labels.Contains(("topic", "events"))));
    }

    private static async Task<List<ClientSample>> NextPush(TcpListener collector)
    {
        using var pusher = await collector.AcceptTcpClientAsync().WaitAsync(Patience.Long);
        using var text = new StreamReader(pusher.GetStream(), System.Text.Encoding.Latin1);
        Assert.Equal("POST /v1/metrics HTTP/1.1", await text.ReadLineAsync());
        var length = 0;
        while (await text.ReadLineAsync() is { Length: > 0 } header)
        {
            if (header.Split(": ") is ["Content-Length", var bytes]) length = int.Parse(bytes);
        }

        var body = new char[length];
        await text.ReadBlockAsync(body);
        await pusher.GetStream().WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"u8.ToArray());
        return OtlpMetrics.Read(System.Text.Encoding.Latin1.GetBytes(body));
    }
}
