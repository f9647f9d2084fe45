namespace Ottla.Client;

/// <summary>A deserializer whose records name their type in a schema. Thread-safe.</summary>
internal interface ISchemaDeserializer
{
    /// <summary>The name of the deserializer's own type, if it has one, and the other names that it accepts.</summary>
    IReadOnlySet<string> TypeNames { get; }

    bool HasSchemaId(ReadOnlyMemory<byte> data, KafkaSerializationContext context);

    /// <summary>
    /// Returns the name of the type with which the bytes were written. Call it after <c>PrepareAsync</c>.
    /// </summary>
    /// <returns>Null if the schema has no name, or has another format than this deserializer.</returns>
    /// <exception cref="FormatException">
    /// The bytes have no schema ID, or their schema is unknown or invalid.
    /// </exception>
    string? ReadTypeName(ReadOnlyMemory<byte> data, KafkaSerializationContext context);
}
