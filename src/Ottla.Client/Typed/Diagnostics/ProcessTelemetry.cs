using System.Diagnostics;

namespace Ottla.Client;

/// <summary>The span and the metrics of one record while the application processes it.</summary>
internal sealed class ProcessTelemetry(TagList tags, Activity? span)
{
    private readonly long _started = TimeProvider.System.GetTimestamp();

    /// <summary>Counts the record, and makes its span the caller's current one.</summary>
    public static ProcessTelemetry Begin<TKey, TValue>(
        KafkaRecord<TKey, TValue> record,
        string clientId,
        string? groupId
    )
    {
        var tags = Count(record, groupId);
        var producer = record.Source.Headers.Length == 0 ? default : KafkaTelemetry.ExtractTraceContext(record.Headers);
        var span = KafkaTelemetry.StartSpan(
            $"process {record.Topic}",
            ActivityKind.Consumer,
            tags,
            clientId,
            record.IsTombstone,
            producer
        );
        span?.SetTag(KafkaTelemetry.OffsetTag, record.Offset);
        return new ProcessTelemetry(tags, span);
    }

    /// <summary>Counts the record as consumed, and returns its attributes.</summary>
    public static TagList Count<TKey, TValue>(KafkaRecord<TKey, TValue> record, string? groupId)
    {
        var tags = KafkaTelemetry.Tags("process", record.Topic);
        tags.Add(KafkaTelemetry.PartitionTag, KafkaTelemetry.PartitionId(record.Partition));
        if (groupId is not null)
            tags.Add("messaging.consumer.group.name", groupId);
        if (record.Error is not null)
            tags.Add(KafkaTelemetry.ErrorTag, typeof(KafkaDeserializationException).FullName);
        KafkaTelemetry.ConsumedCounter.Add(1, tags);
        return tags;
    }

    public void End()
    {
        KafkaTelemetry.ProcessDuration.Record(TimeProvider.System.GetElapsedTime(_started).TotalSeconds, tags);
        span?.Stop();
    }
}
