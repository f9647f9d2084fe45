using System.Globalization;
using Ottla.Client;

namespace Ottla.Extensions.Hosting;

/// <summary>Copies failed records to a dead-letter topic, and waits for all in-sync replicas whatever the client's defaults are.</summary>
internal sealed class DeadLetterWriter(IKafkaClient client, string topic, string groupId) : IAsyncDisposable
{
    private const int MessageCharsMax = 1_000;

    private readonly IKafkaProducer<ReadOnlyMemory<byte>?, ReadOnlyMemory<byte>?> _producer =
        client.CreateProducer<ReadOnlyMemory<byte>?, ReadOnlyMemory<byte>?>(options =>
        {
            options.Acks = KafkaAcks.All;
            options.TransactionalId = null;
            // whatever could be consumed must fit; the topic's own limit still applies
            options.MaxRequestSize = int.MaxValue;
        });

    public string Topic => topic;

    /// <exception cref="BrokerException">The record was not written.</exception>
    public Task Write<TKey, TValue>(KafkaRecord<TKey, TValue> record, Exception error, CancellationToken cancellationToken)
    {
        var headers = new KafkaHeaders(record.Headers)
        {
            [DeadLetterHeaders.Topic] = record.Topic,
            [DeadLetterHeaders.Partition] = record.Partition.ToString(CultureInfo.InvariantCulture),
            [DeadLetterHeaders.Offset] = record.Offset.ToString(CultureInfo.InvariantCulture),
            [DeadLetterHeaders.Timestamp] = record.Timestamp.ToUnixTimeMilliseconds().ToString(CultureInfo.InvariantCulture),
            [DeadLetterHeaders.Group] = groupId,
            [DeadLetterHeaders.ExceptionType] = error.GetType().FullName,
            [DeadLetterHeaders.ExceptionMessage] = error.Message[..Math.Min(error.Message.Length, MessageCharsMax)],
        };
        return _producer.SendAsync(new(topic, record.RawKey, record.RawValue) { Headers = headers }, cancellationToken);
    }

    public ValueTask DisposeAsync() => _producer.DisposeAsync();
}
