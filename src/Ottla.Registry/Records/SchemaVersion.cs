using System.Text.Json;
using Ottla.Schemas;

namespace Ottla.Registry.Records;

/// <summary>One version of a subject: the value of a SCHEMA record.</summary>
/// <param name="Subject">The subject name, including its context prefix.</param>
/// <param name="Version">The version number, starting at 1.</param>
/// <param name="Id">The schema ID.</param>
/// <param name="Content">The schema.</param>
/// <param name="IsDeleted">It is soft-deleted: its ID still resolves.</param>
/// <param name="RecordValue">
/// The record's complete JSON value. A soft delete rewrites this value, which preserves members that this registry does
/// not know.
/// </param>
internal sealed record SchemaVersion(
    string Subject,
    int Version,
    int Id,
    SchemaContent Content,
    bool IsDeleted,
    ReadOnlyMemory<byte> RecordValue
)
{
    /// <summary>
    /// The cached GUID. It is boxed because a reference is written atomically, so any thread may set it.
    /// </summary>
    private object? _guid;

    /// <summary>
    /// The GUID of the content. It is computed on first use, because hashing every schema would take longer than the
    /// rest of loading.
    /// </summary>
    public Guid Guid => (Guid)(_guid ??= Content.ComputeGuid());

    /// <summary>The timestamp of its record; 0 if it is not stored yet.</summary>
    public long TimestampMs { get; init; }

    public string Context => SubjectNames.ContextOf(Subject);

    /// <summary>
    /// The schema's record names, from which serializers derive a subject under RecordNameStrategy. It is null until
    /// the schema is first parsed for that purpose.
    /// </summary>
    public IReadOnlyList<string>? RecordNames { get; set; }

    /// <summary>
    /// Hashes for finding an equal schema. They are null until first needed, and any thread may set them.
    /// </summary>
    public Fingerprints? Fingerprints { get; set; }

    /// <summary>
    /// Parses the value of a SCHEMA record in the `_schemas` topic, such as
    /// `{"id":7,"schema":"\"string\"","deleted":false}`. Unknown and null members are ignored. The result refers to the
    /// value's memory without copying it.
    /// </summary>
    /// <exception cref="JsonException">The value is invalid; also other exceptions of the JSON reader.</exception>
    public static SchemaVersion Read(string subject, int version, ReadOnlyMemory<byte> value, long timestampMs = 0)
    {
        int? id = null;
        Guid? guid = null;
        var isDeleted = false;
        var format = Schema.AvroFormat;
        ReadOnlyMemory<byte> schemaText = default,
            metadata = default,
            ruleSet = default;
        SchemaReference[] references = [];
        var reader = new Utf8JsonReader(value.Span);
        // The reader's positions are relative to this index in the value. It changes when ReadSchemaText replaces the
        // reader.
        var readerStart = 0;

        // Skip the opening brace.
        reader.Read();
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var name = reader.ValueSpan;
            if (name.SequenceEqual("schema"u8))
            {
                schemaText = ReadSchemaText(value, ref reader, ref readerStart);
                continue;
            }

            // This leaves the reader on the value's last token, so a scalar can still be read from the reader below.
            var json = ReadRawValue(value[readerStart..], ref reader);
            if (reader.TokenType == JsonTokenType.Null)
                continue;
            if (name.SequenceEqual("id"u8))
                id = reader.GetInt32();
            else if (name.SequenceEqual("deleted"u8))
                isDeleted = reader.GetBoolean();
            else if (name.SequenceEqual("schemaType"u8))
                format = reader.GetString()!;
            else if (name.SequenceEqual("references"u8))
                references = SchemaReference.ListOf(JsonElement.Parse(json.Span));
            else if (name.SequenceEqual("metadata"u8))
                metadata = json;
            else if (name.SequenceEqual("ruleSet"u8))
                ruleSet = json;
            else if (name.SequenceEqual("guid"u8) && reader.TryGetGuid(out var stored))
                guid = stored;
            else if (name.SequenceEqual("md5"u8) && GuidOfMd5(ref reader) is { } fromMd5)
                guid ??= fromMd5;
        }

        if (id is null || schemaText.IsEmpty)
            throw new JsonException("the value has no id or no schema");
        var content = new SchemaContent(format, schemaText, references, metadata, ruleSet);
        return new(subject, version, id.Value, content, isDeleted, value) { _guid = guid, TimestampMs = timestampMs };
    }

    /// <summary>
    /// Advances the reader from a member's name to the end of its value, and returns the value's JSON.
    /// </summary>
    private static ReadOnlyMemory<byte> ReadRawValue(ReadOnlyMemory<byte> readerInput, ref Utf8JsonReader reader)
    {
        reader.Read();
        var start = (int)reader.TokenStartIndex;
        reader.Skip();
        return readerInput[start..(int)reader.BytesConsumed];
    }

    /// <summary>
    /// Returns the value of the `schema` member, still quoted and escaped, and replaces the reader with one that
    /// continues after it. The reader is bypassed because it is slow for a string with many escapes.
    /// </summary>
    private static ReadOnlyMemory<byte> ReadSchemaText(
        ReadOnlyMemory<byte> value,
        ref Utf8JsonReader reader,
        ref int readerStart
    )
    {
        var afterColon = readerStart + (int)reader.BytesConsumed;
        var fromOpeningQuote = value.Span[afterColon..].TrimStart(" \t\r\n"u8);
        var textStart = value.Length - fromOpeningQuote.Length;
        var textEnd = textStart + JsonStringScanner.LengthOfString(fromOpeningQuote);

        // The reader's state still expects a value. Reading an empty string in place of the schema yields the state
        // that expects the next member.
        var placeholderReader = new Utf8JsonReader("\"\""u8, isFinalBlock: false, reader.CurrentState);
        placeholderReader.Read();

        reader = new Utf8JsonReader(value.Span[textEnd..], isFinalBlock: true, placeholderReader.CurrentState);
        readerStart = textEnd;
        return value[textStart..textEnd];
    }

    /// <summary>
    /// A schema's GUID is its MD5 hash, so a record's Base64 `md5` member can stand in for a missing `guid`. Returns
    /// null if the hash is invalid.
    /// </summary>
    private static Guid? GuidOfMd5(ref Utf8JsonReader reader)
    {
        const int md5Bytes = 16;
        if (!reader.TryGetBytesFromBase64(out var md5) || md5.Length != md5Bytes)
            return null;

        return new Guid(md5, bigEndian: true);
    }
}

/// <summary>
/// Hashes of a schema and its references, for finding an equal schema. They are computed from the parsed and reprinted
/// schema, because another registry may have stored the same schema with different formatting.
/// </summary>
/// <param name="Canonical">For an ordinary lookup.</param>
/// <param name="Normalized">For a lookup with `normalize=true`.</param>
/// <param name="Inlined">
/// The canonical hash that the schema would have if its referenced schemas were written out inside it.
/// </param>
internal sealed record Fingerprints(Guid Canonical, Guid Normalized, Guid Inlined)
{
    /// <summary>The fingerprints of a stored schema that cannot be parsed. They match no request.</summary>
    public static Fingerprints None { get; } = new(Guid.Empty, Guid.Empty, Guid.Empty);
}
