using Ottla.Client.Consuming;

namespace Ottla.Client;

/// <summary>
/// Deserializes consumed records. A deserializer's exception is stored in the record instead of being thrown.
/// </summary>
internal sealed class RecordDecoder<TKey, TValue>
{
    private readonly IKafkaDeserializer<TKey> _keyDeserializer;
    private readonly IKafkaDeserializer<TValue> _valueDeserializer;

    public RecordDecoder(KafkaConsumerOptions<TKey, TValue> options)
    {
        _keyDeserializer = options.KeyDeserializer ?? KafkaSerializers.For<TKey>(nameof(options.KeyDeserializer));
        _valueDeserializer = options.ValueDeserializer
            ?? KafkaSerializers.For<TValue>(nameof(options.ValueDeserializer));
        HasCustomDeserializer =
            _keyDeserializer is not BuiltInSerde<TKey> || _valueDeserializer is not BuiltInSerde<TValue>;
    }

    /// <summary>
    /// A custom deserializer may have to prepare asynchronously, for example by fetching a schema. The caller must then
    /// use <see cref="DecodeAsync"/> instead of <see cref="Decode"/>.
    /// </summary>
    public bool HasCustomDeserializer { get; }

    public ValueTask<KafkaRecord<TKey, TValue>> DecodeAsync(
        ConsumedRecord record,
        CancellationToken cancellationToken
    ) => HasCustomDeserializer ? PrepareAndDecode(record, cancellationToken) : new(Decode(record));

    private async ValueTask<KafkaRecord<TKey, TValue>> PrepareAndDecode(
        ConsumedRecord record,
        CancellationToken cancellationToken
    )
    {
        var headers = new KafkaHeaders(record.Headers);
        if (record.Key is { } key)
            await _keyDeserializer
                .PrepareAsync(key, new(record.Topic, IsKey: true, headers), cancellationToken)
                .ConfigureAwait(false);
        if (record.Value is { } value)
            await _valueDeserializer
                .PrepareAsync(value, new(record.Topic, IsKey: false, headers), cancellationToken)
                .ConfigureAwait(false);
        return DecodeAndKeepErrors(record, headers);
    }

    /// <summary>Decodes with built-in deserializers, which use no context and have no side effects.</summary>
    public KafkaRecord<TKey, TValue> Decode(ConsumedRecord record)
    {
        try
        {
            var key = record.Key is { } keyBytes ? _keyDeserializer.Deserialize(keyBytes, default) : default;
            var value = record.Value is { } valueBytes ? _valueDeserializer.Deserialize(valueBytes, default) : default;
            return new KafkaRecord<TKey, TValue>(record, key!, value!);
        }
        catch (Exception invalid) when (invalid is not OutOfMemoryException)
        {
            // Only an invalid record pays for keeping the errors of its key and value apart.
            return DecodeAndKeepErrors(record, new KafkaHeaders(record.Headers));
        }
    }

    private KafkaRecord<TKey, TValue> DecodeAndKeepErrors(ConsumedRecord record, KafkaHeaders headers)
    {
        var key = Read(_keyDeserializer, record, record.Key, new(record.Topic, IsKey: true, headers), out var keyError);
        var value = Read(
            _valueDeserializer,
            record,
            record.Value,
            new(record.Topic, IsKey: false, headers),
            out var valueError
        );
        return new KafkaRecord<TKey, TValue>(record, key, value)
        {
            KeyError = keyError,
            ValueError = valueError,
            Headers = headers,
        };
    }

    private static T Read<T>(
        IKafkaDeserializer<T> deserializer,
        ConsumedRecord record,
        ReadOnlyMemory<byte>? data,
        KafkaSerializationContext context,
        out KafkaDeserializationException? error
    )
    {
        error = null;
        try
        {
            return data is { } bytes ? deserializer.Deserialize(bytes, context) : default!;
        }
        catch (Exception invalid) when (invalid is not OutOfMemoryException)
        {
            error = new KafkaDeserializationException(
                $"Cannot deserialize the {(context.IsKey ? "key" : "value")} at offset {record.Offset} of {record.Topic}-{record.Partition} as "
                    + $"{typeof(T).Name}: {invalid.Message} To skip such records, check record.Error before reading the key or value.",
                invalid
            );
            return default!;
        }
    }
}
