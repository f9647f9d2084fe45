using System.Diagnostics.Metrics;
using Ottla.Broker.Metrics;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Metrics;

public sealed class NodeMeterTests
{
    [Fact]
    public async Task A_MeterListener_reads_the_same_metrics_as_Prometheus()
    {
        await using var node = await TestNode.Start();
        using var openConnection = await node.Connect();
        await BusyNode.Serve(node);
        var expected = await node.Metrics();
        using var meter = new NodeMeter(node.MetricSource);
        var seen = new Dictionary<string, double>();
        using var listener = new MeterListener
        {
            InstrumentPublished = (instrument, self) =>
            {
                if (instrument.Meter.Name == NodeMeter.Name)
                    self.EnableMeasurementEvents(instrument);
            },
        };
        listener.SetMeasurementEventCallback<double>(
            (instrument, value, tags, _) =>
            {
                var labels = string.Join(',', tags.ToArray().Select(tag => $"{tag.Key}=\"{tag.Value}\""));
                seen[labels.Length == 0 ? instrument.Name : $"{instrument.Name}{{{labels}}}"] = value;
            }
        );
        listener.Start();
        listener.RecordObservableInstruments();
        // An immediate second collection must be complete too.
        seen.Clear();
        listener.RecordObservableInstruments();
        var withSameName = expected.Keys.Where(series => !series.StartsWith("dotnet_", StringComparison.Ordinal));
        Assert.Empty(withSameName.Except(seen.Keys));
        const string records = "kafka_server_brokertopicmetrics_messagesin_total{topic=\"events\"}";
        Assert.Equal(expected[records], seen[records]);
        Assert.Contains("dotnet.gc.collections{gc.heap.generation=\"gen2\"}", seen.Keys);
        Assert.Contains("dotnet.process.memory.working_set", seen.Keys);
    }
}
