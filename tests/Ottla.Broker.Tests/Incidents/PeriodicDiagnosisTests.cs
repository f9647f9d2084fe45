using Ottla.Broker.Tests.Nodes;

namespace Ottla.Broker.Tests.Incidents;

public sealed class PeriodicDiagnosisTests
{
    [Fact, Long]
    public async Task A_node_exports_a_scraper_on_its_Kafka_port_as_a_finding()
    {
        var address = $"127.0.0.1:{ReservedPort.Next()}";
        using var node = new NodeProcess(("ottla.http.listener", address), ("ottla.doctor.interval.ms", "1000"));
        await node.Format();
        await node.Start();
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        await TestWait.Until(() => http.GetAsync($"http://{address}/health/ready"), ready => ready.IsSuccessStatusCode);

        const string series = """ottla_doctor_finding{rule="client-invalid-request",harm="risk",kind="listener",""";
        await TestWait.Until(ScrapeBothPorts, page => page.Contains(series));
        Assert.Contains("an HTTP request", node.Output);
        await TestWait.Until(() => node.Output.Contains("Finding client-invalid-request (risk) has begun: listener"));
        await TestWait.Until(() => node.Output.Contains("Finding client-invalid-request has ended"));

        async Task<string> ScrapeBothPorts()
        {
            await Assert.ThrowsAsync<HttpRequestException>(() =>
                http.GetAsync($"http://127.0.0.1:{node.Port}/metrics")
            );
            return await http.GetStringAsync($"http://{address}/metrics?name[]=ottla_doctor_finding");
        }
    }

    [Fact]
    public async Task The_interval_has_no_effect_without_the_console_and_the_log_says_so()
    {
        using var node = new NodeProcess(("ottla.doctor.interval.ms", "1000"));
        await node.Format();
        await node.Start();
        await TestWait.Until(() => node.Output.Contains("ottla.doctor.interval.ms has no effect"));
    }
}
