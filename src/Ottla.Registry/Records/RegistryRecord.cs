using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Ottla.Schemas;
using Ottla.Schemas.Text;

namespace Ottla.Registry.Records;

/// <summary>
/// The key of a record in `_schemas`. Compaction compares bytes, so they must be exactly those that Confluent's
/// registry writes.
/// </summary>
internal readonly record struct RecordKey(string Type, string? Subject = null, int? Version = null)
{
    public const string Schema = "SCHEMA";
    public const string Config = "CONFIG";
    public const string Mode = "MODE";
    public const string DeleteSubject = "DELETE_SUBJECT";
    public const string ClearSubject = "CLEAR_SUBJECT";
    public const string Noop = "NOOP";

    /// <summary>
    /// The record that declares a context, which is a namespace of subjects with its own schema IDs. For this key type,
    /// `Subject` holds the context's prefix, such as `:.dev:`.
    /// </summary>
    public const string Context = "CONTEXT";

    /// <exception cref="JsonException">The key is invalid; also other exceptions of the JSON reader.</exception>
    public static RecordKey Read(ReadOnlySpan<byte> json)
    {
        var key = new RecordKey("");
        var reader = new Utf8JsonReader(json);
        reader.Read();
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var name = reader.ValueSpan;
            reader.Read();
            // Comparing with the constant first avoids allocating a string for the most common type.
            if (name.SequenceEqual("keytype"u8))
                key = key with { Type = reader.ValueTextEquals(Schema) ? Schema : reader.GetString() ?? "" };
            else if (name.SequenceEqual("subject"u8))
                key = key with { Subject = reader.GetString() };
            else if (name.SequenceEqual("version"u8) && reader.TokenType == JsonTokenType.Number)
                key = key with { Version = reader.GetInt32() };
            else if (name.SequenceEqual("context"u8) && key.Type == Context)
                key = key with { Subject = $":{reader.GetString()}:" };
            else
                reader.Skip();
        }

        return key;
    }

    public byte[] ToBytes()
    {
        var json = new StringBuilder("{\"keytype\":").AppendQuoted(Type);
        if (Type == Context)
            json.Append(",\"tenant\":\"default\",\"context\":").AppendQuoted(SubjectNames.NameOfContext(Subject!));
        else if (Subject is not null)
            json.Append(",\"subject\":").AppendQuoted(Subject);
        if (Version is not null)
            json.Append(",\"version\":").Append(Version);
        // "magic" is the version of the key's format.
        json.Append(Type == Schema ? ",\"magic\":1}" : ",\"magic\":0}");
        return Encoding.UTF8.GetBytes(json.ToString());
    }
}

/// <summary>A record to append to `_schemas`. A null value is a tombstone.</summary>
internal sealed record RegistryRecord(byte[] Key, byte[]? Value)
{
    public const string MaxIdName = "maxId";

    public static RegistryRecord Registration(string subject, int version, int id, SchemaContent content) =>
        new(
            new RecordKey(RecordKey.Schema, subject, version).ToBytes(),
            RegistryJson.Of(writer =>
            {
                writer.WriteStartObject();
                writer.WriteString("subject", subject);
                writer.WriteNumber("version", version);
                writer.WriteNumber("id", id);
                if (content.Format != Schema.AvroFormat)
                    writer.WriteString("schemaType", content.Format);
                content.WriteTo(writer);
                writer.WriteBoolean("deleted", false);
                writer.WriteEndObject();
            })
        );

    public static RegistryRecord SoftDeleteVersion(SchemaVersion version)
    {
        var value = JsonNode.Parse(version.RecordValue.Span)!;
        value["deleted"] = true;
        var key = new RecordKey(RecordKey.Schema, version.Subject, version.Version);
        return new RegistryRecord(key.ToBytes(), RegistryJson.Of(value));
    }

    /// <summary>A tombstone for the version.</summary>
    public static RegistryRecord HardDelete(SchemaVersion version) =>
        new(new RecordKey(RecordKey.Schema, version.Subject, version.Version).ToBytes(), Value: null);

    /// <summary>Soft-deletes the versions up to the given one.</summary>
    public static RegistryRecord SoftDeleteSubject(string subject, int version) =>
        Of(RecordKey.DeleteSubject, subject, new JsonObject { ["version"] = version });

    /// <summary>
    /// A NOOP record that stores the highest schema ID of a context, so that the ID is not reused after compaction has
    /// removed its schema. Other registries ignore the value of a NOOP record.
    /// </summary>
    public static RegistryRecord HighestIdMarker(string context, int id) =>
        Of(
            RecordKey.Noop,
            context.Length == 0 ? SubjectNames.DefaultPrefix : context,
            new JsonObject { [MaxIdName] = id }
        );

    /// <summary>
    /// Builds the record that declares a context. Confluent's registry searches only the contexts that have this
    /// record.
    /// </summary>
    public static RegistryRecord NewContext(string context) =>
        new(
            new RecordKey(RecordKey.Context, context).ToBytes(),
            RegistryJson.Of(
                new JsonObject { ["tenant"] = "default", ["context"] = SubjectNames.NameOfContext(context) }
            )
        );

    /// <summary>
    /// Builds a record whose key has no version. It inserts the subject into <paramref name="value"/>.
    /// </summary>
    /// <param name="type">The key type.</param>
    /// <param name="subject">Null for the global config or mode.</param>
    /// <param name="value">Without the subject; null for a tombstone.</param>
    public static RegistryRecord Of(string type, string? subject, JsonObject? value)
    {
        if (subject is not null)
            value?.Insert(0, "subject", subject);
        return new(new RecordKey(type, subject).ToBytes(), value is null ? null : RegistryJson.Of(value));
    }
}
