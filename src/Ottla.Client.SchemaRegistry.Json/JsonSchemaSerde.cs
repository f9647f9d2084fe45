using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Schema;
using System.Text.Json.Serialization.Metadata;

namespace Ottla.Client.SchemaRegistry;

/// <summary>Writes and reads JSON with System.Text.Json, and registers its JSON schema.</summary>
/// <remarks>
/// The type is compared with each schema once, and a mismatch throws a <see cref="FormatException"/>. Individual values
/// are checked only when some values of the type fit the schema and others do not.
/// </remarks>
public sealed class JsonSchemaSerde<T> : SchemaRegistrySerde<T>
{
    private readonly JsonTypeInfo<T> _typeInfo;
    private readonly IKafkaSerde<T> _json;
    private readonly Lazy<LocalSchema> _schema;

    /// <summary>Creates a serializer and deserializer.</summary>
    /// <param name="typeInfo">The type's entry in a <c>JsonSerializerContext</c>.</param>
    /// <param name="schema">
    /// The JSON schema to register. Null derives it from the type, with the type's name as its title.
    /// </param>
    public JsonSchemaSerde(
        SchemaRegistryClient registry,
        JsonTypeInfo<T> typeInfo,
        SchemaSerdeOptions? options = null,
        string? schema = null
    )
        : base(registry, SchemaFormat.Json, options)
    {
        _json = KafkaSerializers.Json(typeInfo);
        _typeInfo = typeInfo;
        if (schema is null && Options.References.Count > 0)
            throw new ArgumentException(
                "References have no effect on a derived schema. Pass the schema that uses them.",
                nameof(schema)
            );
        // A derived schema is computed on first use. A given one is parsed now, so that invalid JSON fails here.
        _schema = schema is null ? new(() => ToLocalSchema(DeriveSchema(typeInfo))) : new(ToLocalSchema(schema));
    }

    private protected override LocalSchema SchemaOf(T value) => _schema.Value;

    private protected override Task<RegistrySchema> BuildRegistrySchema(LocalSchema local) =>
        Task.FromResult(new RegistrySchema(SchemaFormat.Json, local.Text) { References = Options.References });

    private protected override Task<Action<T, IBufferWriter<byte>>> CreateWriter(
        LocalSchema local,
        SubjectVersion? latest
    )
    {
        var schema = latest?.Schema.Text ?? local.Text;
        var needsValueCheck = JsonTypeCheck.EnsureCompatible(_typeInfo, schema, isWriting: true);
        var check = needsValueCheck ? new JsonValueCheck(typeof(T).Name, schema) : null;
        return Task.FromResult<Action<T, IBufferWriter<byte>>>(
            (value, destination) => Write(value, destination, check)
        );
    }

    private protected override Task<Func<ReadOnlyMemory<byte>, T>> CreateReader(RegistrySchema writerSchema)
    {
        JsonTypeCheck.EnsureCompatible(_typeInfo, writerSchema.Text, isWriting: false);
        return Task.FromResult(Read);
    }

    private static LocalSchema ToLocalSchema(string schema)
    {
        var root = JsonNode.Parse(schema) as JsonObject;
        var title = root?["title"]?.ToString();
        return new(title, schema);
    }

    private static string DeriveSchema(JsonTypeInfo<T> typeInfo)
    {
        var schema = typeInfo.GetJsonSchemaAsNode(
            new() { TreatNullObliviousAsNonNullable = true, TransformSchemaNode = ForbidAdditionalProperties }
        );
        if (schema is JsonObject root)
            root.Insert(0, "title", typeof(T).Name);
        return schema.ToJsonString();
    }

    /// <summary>
    /// Forbids additional properties. A registry accepts a new optional property as backward compatible only if the old
    /// schema allowed no others.
    /// </summary>
    private static JsonNode ForbidAdditionalProperties(JsonSchemaExporterContext context, JsonNode node)
    {
        if (node is not JsonObject schema || !schema.ContainsKey("properties"))
            return node;

        var acceptsAnyProperty = context.TypeInfo.Properties.Any(property => property.IsExtensionData);
        if (!acceptsAnyProperty)
            schema["additionalProperties"] = false;
        return node;
    }

    private void Write(T value, IBufferWriter<byte> destination, JsonValueCheck? check)
    {
        if (check is null)
        {
            _json.Serialize(value, destination, default);
            return;
        }

        var json = new ArrayBufferWriter<byte>();
        _json.Serialize(value, json, default);
        using var document = JsonDocument.Parse(json.WrittenMemory, new() { MaxDepth = _typeInfo.Options.MaxDepth });
        check.ThrowIfInvalid(document.RootElement);
        destination.Write(json.WrittenSpan);
    }

    private T Read(ReadOnlyMemory<byte> payload)
    {
        var byteOrderMark = Encoding.UTF8.Preamble;
        return _json.Deserialize(
            payload.Span.StartsWith(byteOrderMark) ? payload[byteOrderMark.Length..] : payload,
            default
        );
    }
}
