using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Ottla.Testing;

namespace Ottla.Client.Tests.Typed;

/// <summary>Listeners see the whole process, so these tests run alone.</summary>
[Collection(nameof(TelemetryTests))]
[CollectionDefinition(nameof(TelemetryTests), DisableParallelization = true)]
public sealed class TelemetryTests
{
    [Fact]
    public async Task A_trace_continues_from_the_sender_into_the_body_of_the_consume_loop()
    {
        var spans = new ConcurrentQueue<Activity>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == KafkaTelemetry.ActivitySourceName,
            Sample = (ref _) => ActivitySamplingResult.AllDataAndRecorded,
            ActivityStopped = spans.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);
        await using var kafka = await EmbeddedKafka.StartAsync(options => options.Timeout = TestWait.Timeout);
        await using var client = kafka.CreateClient();
        var request = new Activity("request").Start();
        await client.CreateProducer<string, string>().SendAsync("orders", "tea");
        Assert.Same(request, Activity.Current);
        request.Stop();

        Activity? inLoop = null;
        await foreach (var record in client.CreateConsumer<string, string>("billing").ConsumeAsync("orders"))
        {
            await Task.Yield();
            inLoop = Activity.Current;
            Assert.Equal(spans.Single().Id, record.Headers["traceparent"]);
            break;
        }

        Assert.Null(Activity.Current);
        Assert.Equal(
            [("send orders", ActivityKind.Producer), ("process orders", ActivityKind.Consumer)],
            spans.Select(span => (span.DisplayName, span.Kind))
        );
        Assert.Same(spans.Last(), inLoop);
        Assert.Equal([request.SpanId, spans.First().SpanId], spans.Select(span => span.ParentSpanId));
        Assert.All(spans, span =>
            Assert.Equal(
                ("kafka", "0", 0L),
                (Tag(span, "system"), Tag(span, "destination.partition.id"), Tag(span, "kafka.offset"))
            )
        );
        Assert.Equal("billing", Tag(inLoop!, "consumer.group.name"));

        static object? Tag(Activity span, string name) => span.GetTagItem($"messaging.{name}");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_message_keeps_its_own_trace_unless_that_is_invalid(bool hasListener)
    {
        const string Trace = "4bf92f3577b34da6a3ce929d0e0e4711";
        const string Stored = $"00-{Trace}-00f067aa0ba902b7-01";
        var spans = new ConcurrentQueue<Activity>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => hasListener && source.Name == KafkaTelemetry.ActivitySourceName,
            Sample = (ref _) => ActivitySamplingResult.AllDataAndRecorded,
            ActivityStopped = spans.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);
        await using var kafka = await EmbeddedKafka.StartAsync(options => options.Timeout = TestWait.Timeout);
        await using var client = kafka.CreateClient();
        var producer = client.CreateProducer<string, string>();
        using var relay = new Activity("relay").Start();
        foreach (var header in (string[])[Stored, "invalid"])
        {
            var headers = new KafkaHeaders { ["traceparent"] = header, ["tracestate"] = "shop=1" };
            await producer.SendAsync(new KafkaMessage<string, string>("orders", "k", "v") { Headers = headers });
        }

        var written = await kafka.ReadAllAsync("orders");
        Assert.Equal((Stored, "shop=1"), (written[0].Headers["traceparent"], written[0].Headers["tracestate"]));
        Assert.Contains($"{relay.TraceId}", written[1].Headers["traceparent"]);
        if (!hasListener)
            return;
        Assert.Equal(Trace, $"{spans.First().TraceId}");
        Assert.Contains(spans.First().Links, link => link.Context == relay.Context);
    }

    [Fact]
    public async Task Metrics_count_sent_failed_and_consumed_records()
    {
        var measured = new ConcurrentQueue<string>();
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, self) =>
        {
            if (instrument.Meter.Name == KafkaTelemetry.MeterName)
                self.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((instrument, _, tags, _) => Add(instrument, tags));
        listener.SetMeasurementEventCallback<double>((instrument, _, tags, _) => Add(instrument, tags));
        listener.Start();
        await using var kafka = await EmbeddedKafka.StartAsync(options => options.Timeout = TestWait.Timeout);
        await using var client = kafka.CreateClient();
        var producer = client.CreateProducer<string, string>();
        kafka.Faults.FailNext("Produce", "INVALID_RECORD");
        await Assert.ThrowsAsync<BrokerException>(() => producer.SendAsync("orders", "rejected"));
        await producer.SendAsync("orders", "tea");
        await client.CreateConsumer<string, string>("billing").ConsumeAsync("orders").FirstAsync();

        Assert.Equal(
            [
                "messaging.client.sent.messages INVALID_RECORD",
                "messaging.client.operation.duration INVALID_RECORD",
                "messaging.client.sent.messages ",
                "messaging.client.operation.duration ",
                "messaging.client.consumed.messages ",
                "messaging.process.duration ",
            ],
            measured
        );

        void Add(Instrument instrument, ReadOnlySpan<KeyValuePair<string, object?>> tags) =>
            measured.Enqueue(
                $"{instrument.Name} {tags.ToArray().FirstOrDefault(tag => tag.Key == "error.type").Value}"
            );
    }
}
