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
/// are checked only when some values of the type fit the schema and others do not. A record of another type is an
/// error: with a subject per record type, its schema must have the same title, and otherwise it must have all
/// properties that the type's own schema requires. <see cref="SchemaSerdeOptions.AcceptedTypeNames"/> lists the
/// exceptions.
/// </remarks>
public sealed class JsonSchemaSerde<T> : SchemaRegistrySerde<T>
{
    private readonly JsonTypeInfo<T> _typeInfo;
    private readonly IKafkaSerde<T> _json;
    private readonly Lazy<LocalSchema> _schema;
    private readonly bool _isSchemaDerived;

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
        _isSchemaDerived = schema is null;
        if (schema is null && Options.References.Count > 0)
            throw new ArgumentException(
                "References have no effect on a derived schema. Pass the schema that uses them.",
                nameof(schema)
            );
        // A derived schema is computed on first use. A given one is parsed now, so that invalid JSON fails here.
        _schema = schema is null ? new(() => ToLocalSchema(DeriveSchema(typeInfo))) : new(ToLocalSchema(schema));
    }

    private protected override IEnumerable<string> OwnTypeNames => OwnTitle is { } title ? [title] : [];

    /// <summary>Null for a type such as <see cref="JsonElement"/> or a dictionary, which can hold any record.</summary>
    private string? OwnTitle
    {
        get
        {
            if (!_isSchemaDerived)
                return _schema.Value.RecordName;
            return _typeInfo.Kind == JsonTypeInfoKind.Object ? typeof(T).Name : null;
        }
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

    private protected override Task<SchemaReader<T>> CreateReader(SchemaKey key, RegistrySchema writerSchema)
    {
        var written = JsonRoot.Parse(writerSchema.Text);
        Func<ReadOnlyMemory<byte>, T> read;
        try
        {
            var required = CheckTypeName(written);
            JsonTypeCheck.EnsureCompatible(_typeInfo, writerSchema.Text, isWriting: false);
            read = payload => Read(payload, required);
        }
        catch (FormatException mismatch)
        {
            read = _ => throw new FormatException(mismatch.Message, mismatch);
        }

        return Task.FromResult(new SchemaReader<T>(_ => written.Title, read));
    }

    private static LocalSchema ToLocalSchema(string schema) =>
        new((JsonNode.Parse(schema) as JsonObject)?["title"]?.ToString(), schema);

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

    /// <summary>Throws if the titles show that the schema is of another type.</summary>
    /// <returns>The check that each record needs because the titles do not decide, or null.</returns>
    private JsonRequiredProperties? CheckTypeName(JsonRoot written)
    {
        if (written.Title is { } title)
        {
            if (Options.AcceptedTypeNames.Contains(title))
                return null;
            var comparesTitles = Options.SubjectNameStrategy != SubjectNameStrategy.Topic && OwnTitle is not null;
            if (comparesTitles)
                return title == OwnTitle ? null : throw OtherTypeError(title);
        }

        return JsonRequiredProperties.NotDefinedBy(written, OwnRequiredProperties(), _typeInfo);
    }

    private IEnumerable<string> OwnRequiredProperties()
    {
        if (!_isSchemaDerived)
            return JsonRoot.Parse(_schema.Value.Text).Required;

        // These are what a derived schema requires. That schema is not used, because some options prevent deriving it.
        return _typeInfo
            .Properties.Where(property =>
                property.IsRequired
                || property.AssociatedParameter is { HasDefaultValue: false, IsMemberInitializer: false }
            )
            .Where(property => property.Get is not null && !property.IsExtensionData)
            .Select(property => property.Name);
    }

    private T Read(ReadOnlyMemory<byte> payload, JsonRequiredProperties? required)
    {
        var byteOrderMark = Encoding.UTF8.Preamble;
        var json = payload.Span.StartsWith(byteOrderMark) ? payload[byteOrderMark.Length..] : payload;
        required?.ThrowIfMissing(json);
        return _json.Deserialize(json, default);
    }
}
