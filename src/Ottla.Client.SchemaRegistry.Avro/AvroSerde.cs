using System.Buffers;
using System.Runtime.CompilerServices;
using Avro;
using Avro.Generic;
using Avro.Specific;

namespace Ottla.Client.SchemaRegistry;

/// <summary>
/// Writes and reads Avro with Apache.Avro. A record of another schema version is resolved to the generated class.
/// </summary>
/// <remarks>
/// A generated class reads only the records that have its name, one of its aliases, or one of the
/// <see cref="SchemaSerdeOptions.AcceptedTypeNames"/>.
/// </remarks>
/// <typeparam name="T">
/// A class from avrogen, <see cref="ISpecificRecord"/> for several such classes, <see cref="GenericRecord"/>, or a
/// primitive type.
/// </typeparam>
public sealed class AvroSerde<T> : SchemaRegistrySerde<T>
{
    private static readonly bool IsSpecificRecord = typeof(T).IsAssignableTo(typeof(ISpecificRecord));

    private readonly ConditionalWeakTable<Schema, LocalSchema> _localSchemas = [];

    /// <summary>Null if each value has its own schema.</summary>
    private readonly Schema? _typeSchema = SchemaOfType();

    /// <summary>Creates a serializer and deserializer.</summary>
    /// <exception cref="NotSupportedException"><typeparamref name="T"/> is not an Avro type.</exception>
    public AvroSerde(SchemaRegistryClient registry, SchemaSerdeOptions? options = null)
        : base(registry, SchemaFormat.Avro, options) { }

    private protected override IEnumerable<string> OwnTypeNames =>
        _typeSchema is NamedSchema named ? AvroNames.WithAliases(named) : [];

    private protected override LocalSchema SchemaOf(T value) =>
        _localSchemas.GetValue(AvroSchemaOf(value), ToLocalSchema);

    /// <summary>
    /// A primitive schema has no record name, and its text is the quoted type name, such as <c>"int"</c>.
    /// </summary>
    private static LocalSchema ToLocalSchema(Schema schema) =>
        schema is NamedSchema
            ? new LocalSchema(schema.Fullname, schema.ToString())
            : new LocalSchema(null, $"\"{schema.Name}\"");

    private protected override Task<RegistrySchema> BuildRegistrySchema(LocalSchema local) =>
        AvroReferences.ToRegistrySchema(local.Text, Options.References, Registry);

    private protected override async Task<Action<T, IBufferWriter<byte>>> CreateWriter(
        LocalSchema local,
        SubjectVersion? latest
    )
    {
        var registered = latest?.Schema ?? await BuildRegistrySchema(local).ConfigureAwait(false);
        var registeredSchema = await AvroReferences.Parse(registered, Registry).ConfigureAwait(false);
        var localSchema = Schema.Parse(local.Text);
        if (registeredSchema.ToString() == localSchema.ToString())
            return (value, destination) => destination.Write(Encode(value));
        if (!registeredSchema.CanRead(localSchema))
            throw new FormatException(
                $"{localSchema.Fullname} cannot be converted to the registered schema. Update it, or register its schema."
            );

        // The bytes must follow the schema whose ID they carry, which may have other fields or another order.
        return (value, destination) =>
        {
            var converted = AvroEncoding.Read(Encode(value), localSchema, registeredSchema, isSpecific: false);
            destination.Write(AvroEncoding.Write(converted, registeredSchema));
        };
    }

    private protected override async Task<SchemaReader<T>> CreateReader(SchemaKey key, RegistrySchema writerSchema)
    {
        var schema = await AvroReferences.Parse(writerSchema, Registry).ConfigureAwait(false);
        var resolvable = _typeSchema is RecordSchema own
            ? AvroNames.Rename(schema, Options.AcceptedTypeNames, own)
            : schema;
        return new(payload => AvroNames.OfRecord(payload, schema), Read);

        T Read(ReadOnlyMemory<byte> payload)
        {
            var name = AvroNames.OfRecord(payload, schema);
            var isOtherType = _typeSchema is NamedSchema && (name is null || !TypeNames.Contains(name));
            if (isOtherType)
                throw OtherTypeError(name);
            return (T)AvroEncoding.Read(payload.ToArray(), resolvable, _typeSchema, IsSpecificRecord);
        }
    }

    private static Schema? SchemaOfType()
    {
        if (typeof(T) == typeof(GenericRecord) || (IsSpecificRecord && typeof(T).IsAbstract))
            return null;
        if (IsSpecificRecord)
            return ((ISpecificRecord)Activator.CreateInstance<T>()!).Schema;
        var primitives = new Dictionary<Type, string>
        {
            [typeof(string)] = "string",
            [typeof(byte[])] = "bytes",
            [typeof(bool)] = "boolean",
            [typeof(int)] = "int",
            [typeof(long)] = "long",
            [typeof(float)] = "float",
            [typeof(double)] = "double",
        };
        var type = Nullable.GetUnderlyingType(typeof(T)) ?? typeof(T);
        if (!primitives.TryGetValue(type, out var primitiveName))
            throw new NotSupportedException(
                $"{typeof(T).Name} is not an Avro type. Generate it with avrogen, or use GenericRecord."
            );
        return Schema.Parse(primitiveName);
    }

    private Schema AvroSchemaOf(T value) =>
        value switch
        {
            ISpecificRecord specific => specific.Schema,
            GenericRecord generic => generic.Schema,
            _ => _typeSchema ?? throw new ArgumentNullException(nameof(value)),
        };

    private byte[] Encode(T value) => AvroEncoding.Write(value!, AvroSchemaOf(value));
}
