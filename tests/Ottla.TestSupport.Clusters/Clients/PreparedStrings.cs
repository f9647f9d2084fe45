using Ottla.Client;

namespace Ottla.TestSupport.Clients;

/// <summary>A deserializer that depends on another service, as those of a schema registry do.</summary>
internal sealed class PreparedStrings(Func<string, Task> prepare) : IKafkaDeserializer<string>
{
    public ValueTask PrepareAsync(
        ReadOnlyMemory<byte> data,
        KafkaSerializationContext context,
        CancellationToken cancellationToken
    ) => new(prepare(Deserialize(data, context)));

    public string Deserialize(ReadOnlyMemory<byte> data, KafkaSerializationContext context) =>
        KafkaSerializers.String.Deserialize(data, context);
}
