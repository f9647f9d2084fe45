using System.Diagnostics;

namespace Ottla.Client;

/// <summary>The span and the metrics of one record, from the call that sends it to its acknowledgement.</summary>
internal sealed class SendTelemetry
{
    private readonly long _started = TimeProvider.System.GetTimestamp();
    private TagList _tags;

    /// <summary>Starts the record's span, but leaves the caller's <see cref="Activity.Current"/> unchanged.</summary>
    /// <param name="ownTrace">
    /// The context in the message's own headers, or default. The span continues that trace, and links to the current
    /// one.
    /// </param>
    public SendTelemetry(string topic, string clientId, bool isTombstone, ActivityContext ownTrace)
    {
        var ambient = Activity.Current;
        _tags = KafkaTelemetry.Tags("send", topic);
        Span = KafkaTelemetry.StartSpan($"send {topic}", ActivityKind.Producer, _tags, clientId, isTombstone, ownTrace);
        if (ownTrace != default && ambient is not null)
            Span?.AddLink(new ActivityLink(ambient.Context));
        Activity.Current = ambient;
    }

    public Activity? Span { get; }

    public void Succeeded(int partition, long offset)
    {
        var id = KafkaTelemetry.PartitionId(partition);
        _tags.Add(KafkaTelemetry.PartitionTag, id);
        Span?.SetTag(KafkaTelemetry.PartitionTag, id).SetTag(KafkaTelemetry.OffsetTag, offset);
        End();
    }

    public void Failed(Exception error)
    {
        var type = error is BrokerException broker ? broker.ErrorName : error.GetType().FullName;
        _tags.Add(KafkaTelemetry.ErrorTag, type);
        Span?.SetTag(KafkaTelemetry.ErrorTag, type).SetStatus(ActivityStatusCode.Error, error.Message);
        End();
    }

    private void End()
    {
        KafkaTelemetry.SentCounter.Add(1, _tags);
        KafkaTelemetry.SendDuration.Record(TimeProvider.System.GetElapsedTime(_started).TotalSeconds, _tags);
        // Stopping a span changes Activity.Current, so it is restored afterwards.
        var ambient = Activity.Current;
        Span?.Stop();
        Activity.Current = ambient;
    }
}
