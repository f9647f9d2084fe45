using System.Buffers;
using System.Buffers.Binary;

namespace Ottla.Client.SchemaRegistry;

/// <summary>Names a schema by its ID, or by its GUID if that is set.</summary>
internal readonly record struct SchemaKey(int Id, Guid? Guid = null)
{
    public string Path => Guid is { } guid ? $"schemas/guids/{guid}" : $"schemas/ids/{Id}";
}

/// <summary>
/// Confluent's wire format: a magic byte and the schema's ID or GUID, before the payload or in a header.
/// </summary>
internal readonly record struct SchemaFrame(SchemaKey Schema, ReadOnlyMemory<byte> Payload)
{
    private const byte IdMagic = 0;
    private const byte GuidMagic = 1;
    private const int IdPrefixBytes = 5;
    private const int GuidPrefixBytes = 17;

    /// <summary>
    /// Splits a record's bytes into schema key and payload. Returns null if neither the header nor the bytes have a
    /// schema ID.
    /// </summary>
    public static SchemaFrame? Read(ReadOnlyMemory<byte> data, KafkaSerializationContext context)
    {
        if (context.Headers?.GetBytes(HeaderOf(context)) is not { } header)
            return Split(data);
        if (Split(header) is not { } frame)
            return Split(data);

        // A header can hold Protobuf's message indexes after the ID. They belong in front of the payload.
        var payload = frame.Payload.IsEmpty ? data : (byte[])[.. frame.Payload.Span, .. data.Span];
        return new SchemaFrame(frame.Schema, payload);
    }

    public static void WritePrefix(int id, IBufferWriter<byte> destination, KafkaSerializationContext context)
    {
        // A header that was copied from a consumed record would take precedence over the prefix.
        context.Headers?.Remove(HeaderOf(context));
        var prefix = destination.GetSpan(IdPrefixBytes);
        prefix[0] = IdMagic;
        BinaryPrimitives.WriteInt32BigEndian(prefix[1..], id);
        destination.Advance(IdPrefixBytes);
    }

    private static string HeaderOf(KafkaSerializationContext context) =>
        context.IsKey ? "__key_schema_id" : "__value_schema_id";

    private static SchemaFrame? Split(ReadOnlyMemory<byte> data)
    {
        var bytes = data.Span;
        if (bytes.Length >= GuidPrefixBytes && bytes[0] == GuidMagic)
        {
            var guid = new Guid(bytes[1..GuidPrefixBytes], bigEndian: true);
            return new SchemaFrame(new SchemaKey(Id: 0, guid), data[GuidPrefixBytes..]);
        }
        if (bytes.Length < IdPrefixBytes || bytes[0] != IdMagic)
            return null;
        var id = BinaryPrimitives.ReadInt32BigEndian(bytes[1..]);
        return id < 0 ? null : new(new SchemaKey(id), data[IdPrefixBytes..]);
    }
}
