using Avro;
using Avro.IO;
using Avro.Specific;

namespace Ottla.Client.SchemaRegistry;

/// <summary>
/// Avro's binary encoding as Confluent's serializers use it, in which a value of type bytes has no length prefix.
/// </summary>
internal static class AvroEncoding
{
    public static byte[] Write(object value, Schema schema)
    {
        if (schema.Tag == Schema.Type.Bytes)
            return (byte[])value;
        using var bytes = new MemoryStream();
        try
        {
            AvroWriters.Create(schema, value is ISpecificRecord).Write(schema, value, new BinaryEncoder(bytes));
            return bytes.ToArray();
        }
        catch (AvroException wrapped) when (wrapped.GetBaseException() is FormatException)
        {
            throw new FormatException(wrapped.Message, wrapped);
        }
    }

    /// <summary>Decodes a value, and converts it by Avro's schema resolution.</summary>
    /// <param name="written">The writer's schema.</param>
    /// <param name="expected">
    /// The reader's schema. If null, a specific record uses the schema of its generated class, and a generic record
    /// uses the writer's schema.
    /// </param>
    /// <param name="isSpecific">Creates generated classes instead of generic records.</param>
    public static object Read(byte[] payload, Schema written, Schema? expected, bool isSpecific)
    {
        if (written.Tag == Schema.Type.Bytes)
            return payload;
        using var bytes = new MemoryStream(payload);
        var decoder = new BinaryDecoder(bytes);
        // A topic with several record types has a union as its schema.
        if (written is UnionSchema union)
            written = union[decoder.ReadUnionIndex()];
        expected ??= isSpecific ? SchemaOfClass(written) : written;
        var reader = AvroReaders.Create(written, expected, isSpecific);
        try
        {
            return reader.Read<object>(null!, decoder);
        }
        catch (AvroException wrapped) when (wrapped.GetBaseException() is FormatException)
        {
            throw new FormatException(wrapped.Message, wrapped);
        }
        catch (OutOfMemoryException tooLong)
        {
            throw new FormatException("The record states a length that does not fit into memory.", tooLong);
        }
    }

    /// <summary>
    /// Finds the generated class by the name of the writer's schema, and returns the class's own schema. The writer's
    /// schema cannot fill that class, because its fields may be in other positions.
    /// </summary>
    private static Schema SchemaOfClass(Schema written) =>
        ((ISpecificRecord)ObjectCreator.Instance.New(written.Fullname, Schema.Type.Record)).Schema;
}
