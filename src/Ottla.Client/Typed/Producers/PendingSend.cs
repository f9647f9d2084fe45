using Ottla.Client.Producing;

namespace Ottla.Client;

/// <summary>
/// Reports the outcome of one queued record to the caller of <c>SendAsync</c> and to the telemetry, and releases the
/// buffer chunk that holds the record's serialized bytes.
/// </summary>
internal sealed class PendingSend(
    SendBuffer.Chunk chunk,
    TaskCompletionSource<KafkaDelivery>? result,
    SendTelemetry? observation
) : IDeliveryObserver
{
    public void Delivered(ProducerRecord record, in Delivery delivery)
    {
        chunk.Release();
        observation?.Succeeded(delivery.Partition, delivery.Offset.Value);
        result?.SetResult(
            new KafkaDelivery(
                delivery.Topic,
                delivery.Partition,
                delivery.Offset.Value,
                RecordTime.From(delivery.TimestampMs)
            )
        );
    }

    public void Failed(ProducerRecord record, BrokerException why)
    {
        observation?.Failed(why);
        // No caller waits for this record, so the chunk stores the failure for the next flush. That also releases the
        // chunk.
        if (result is null)
        {
            chunk.Failed(record, why);
            return;
        }

        chunk.Release();
        result.SetException(why);
    }
}
