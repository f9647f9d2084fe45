using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using System.Text.Json;
using Ottla.Schemas;

namespace Ottla.Registry.Records;

/// <summary>The content that a schema ID identifies. Immutable.</summary>
/// <remarks>
/// The parts stay JSON in UTF-8, as slices of their record: they take half the memory of strings, and go into a
/// response as they are.
/// </remarks>
/// <param name="Format">The `schemaType`.</param>
/// <param name="TextJson">The schema as a JSON string, with its quotes.</param>
/// <param name="References">Its references.</param>
/// <param name="Metadata">The data contract's metadata; empty if there is none.</param>
/// <param name="RuleSet">
/// The data contract's rules; empty if there are none. Serializers run the rules; the registry only stores them.
/// </param>
internal sealed record SchemaContent(
    string Format,
    ReadOnlyMemory<byte> TextJson,
    SchemaReference[] References,
    ReadOnlyMemory<byte> Metadata,
    ReadOnlyMemory<byte> RuleSet
)
{
    public string Text => JsonElement.Parse(TextJson.Span).GetString()!;

    public SchemaContent WithText(string text) =>
        this with
        {
            TextJson = RegistryJson.Of(writer => WriteInSegments(writer, text)),
        };

    /// <summary>
    /// Converts the content for parsing, with the subjects of its references qualified by their context.
    /// </summary>
    public SchemaSource ToSource(string subject) =>
        new(
            Format,
            Text,
            Array.ConvertAll(References, reference =>
                reference with
                {
                    Subject = SubjectNames.Resolve(reference.Subject, subject),
                }
            )
        );

    public bool HasSameSchema(SchemaContent other) =>
        Format == other.Format
        && References.SequenceEqual(other.References)
        && (TextJson.Span.SequenceEqual(other.TextJson.Span) || Text == other.Text);

    /// <summary>
    /// A hash for an index in memory, many times cheaper than the GUID. It does not depend on how the text was escaped.
    /// </summary>
    public int HashOfText()
    {
        var json = TextJson.Span;
        var isPrintableAscii = !json.ContainsAnyExceptInRange((byte)' ', (byte)'~');
        var hasCanonicalEscapes = isPrintableAscii && json.IndexOf("\\u"u8) < 0 && json.IndexOf("\\/"u8) < 0;
        var hash = new HashCode();
        // Any other text is encoded again, so that equal texts have equal bytes.
        hash.AddBytes(hasCanonicalEscapes ? json : WithText(Text).TextJson.Span);
        return hash.ToHashCode();
    }

    /// <summary>
    /// Computes the schema's GUID. For a schema without metadata and rules, it equals the one from Confluent's
    /// registry.
    /// </summary>
    public Guid ComputeGuid()
    {
        var rented = ArrayPool<byte>.Shared.Rent(TextJson.Length);
        var reader = new Utf8JsonReader(TextJson.Span);
        reader.Read();
        var text = rented.AsSpan(0, reader.CopyString(rented));
        var hasOnlyText = References.Length + Metadata.Length + RuleSet.Length == 0;
        var guid = hasOnlyText
            ? Md5.Of(text)
            : Md5.Of([.. text, .. References.SelectMany(BytesOf), .. Metadata.Span, .. RuleSet.Span]);
        ArrayPool<byte>.Shared.Return(rented);
        return guid;
    }

    /// <summary>Writes the members that follow `schemaType`, in Confluent's order.</summary>
    public void WriteTo(Utf8JsonWriter writer)
    {
        if (References.Length > 0)
        {
            writer.WriteStartArray("references");
            foreach (var reference in References)
            {
                writer.WriteStartObject();
                writer.WriteString("name", reference.Name);
                writer.WriteString("subject", reference.Subject);
                writer.WriteNumber("version", reference.Version);
                writer.WriteEndObject();
            }

            writer.WriteEndArray();
        }

        writer.WriteRaw("metadata", Metadata);
        writer.WriteRaw("ruleSet", RuleSet);
        writer.WriteRaw("schema", TextJson);
    }

    /// <summary>
    /// The bytes that a reference adds to the GUID: its name, its subject, and its version as a big-endian integer.
    /// </summary>
    private static byte[] BytesOf(SchemaReference reference)
    {
        byte[] bytes = [.. Encoding.UTF8.GetBytes(reference.Name + reference.Subject), 0, 0, 0, 0];
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(^sizeof(int)), reference.Version);
        return bytes;
    }

    /// <summary>
    /// To escape a text, the writer rents twelve bytes for each character, and the pool keeps that for each thread.
    /// </summary>
    private static void WriteInSegments(Utf8JsonWriter writer, ReadOnlySpan<char> text)
    {
        const int SegmentChars = 4 << 10;
        for (; text.Length > SegmentChars; text = text[SegmentChars..])
            writer.WriteStringValueSegment(text[..SegmentChars], isFinalSegment: false);
        writer.WriteStringValueSegment(text, isFinalSegment: true);
    }
}
