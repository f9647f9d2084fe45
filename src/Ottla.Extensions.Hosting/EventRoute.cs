using Ottla.Client;

namespace Ottla.Extensions.Hosting;

/// <summary>The deserializer and the handler of one event type, without that type in their signatures.</summary>
internal sealed record EventRoute<TKey>(
    Func<ReadOnlyMemory<byte>, KafkaSerializationContext, CancellationToken, ValueTask> Prepare,
    Func<ReadOnlyMemory<byte>, KafkaSerializationContext, object?> Deserialize,
    Func<KafkaRecord<TKey, object?>, IServiceProvider, CancellationToken, Task> Handle
)
{
    public static EventRoute<TKey> Create<TEvent>(
        IKafkaDeserializer<TEvent> deserializer,
        Func<KafkaRecord<TKey, TEvent>, IServiceProvider, CancellationToken, Task> handler
    )
    {
        ArgumentNullException.ThrowIfNull(deserializer);
        ArgumentNullException.ThrowIfNull(handler);
        return new(
            deserializer.PrepareAsync,
            (data, context) => deserializer.Deserialize(data, context),
            (record, scope, cancellationToken) => handler(Typed(record), scope, cancellationToken)
        );

        static KafkaRecord<TKey, TEvent> Typed(KafkaRecord<TKey, object?> record) =>
            new(record.Source, record.Key, record.Value is TEvent value ? value : default!)
            {
                Headers = record.Headers,
            };
    }
}
