using System.Buffers;

namespace Ottla.Client.SchemaRegistry;

/// <summary>The base of the Avro, JSON Schema and Protobuf serializers, which use Confluent's wire format.</summary>
/// <remarks>
/// An instance is thread-safe and caches its schemas, so share it. Producers and consumers look schemas up without
/// blocking a thread. A record with an unknown or unsuitable schema gets an <c>Error</c>. An unavailable registry
/// instead ends the consume loop before the record, except that a share consumer waits for it.
/// </remarks>
public abstract class SchemaRegistrySerde<T> : IKafkaSerde<T>, ISchemaDeserializer
{
    private const int SubjectNotFound = 40401;
    private const int VersionNotFound = 40402;
    private const int SchemaNotFound = 40403;

    private static readonly TimeSpan LatestVersionCacheTime = TimeSpan.FromMinutes(5);

    /// <summary>
    /// How long an unknown or unusable schema is cached as such. Consecutive records with that ID then need few
    /// requests, and a schema that is imported later is still found.
    /// </summary>
    private static readonly TimeSpan UnusableSchemaCacheTime = TimeSpan.FromSeconds(1);

    private readonly SchemaFormat _format;
    private readonly LookupCache<WriterKey, Writer> _writers;
    private readonly LookupCache<SchemaKey, CachedReader> _readers;

    private protected SchemaRegistrySerde(
        SchemaRegistryClient registry,
        SchemaFormat format,
        SchemaSerdeOptions? options
    )
    {
        ArgumentNullException.ThrowIfNull(registry);
        Registry = registry;
        _format = format;
        Options = options ?? new SchemaSerdeOptions();
        if (!Enum.IsDefined(Options.SubjectNameStrategy))
            throw new ArgumentException("SubjectNameStrategy is invalid.", nameof(options));
        if (Options.UseLatestVersion && (Options.References.Count > 0 || Options.NormalizeSchemas))
            throw new ArgumentException(
                "References and NormalizeSchemas have no effect with UseLatestVersion.",
                nameof(options)
            );
        if (Options.AcceptedTypeNames?.Any(string.IsNullOrEmpty) != false)
            throw new ArgumentException("AcceptedTypeNames must not be null or have an empty name.", nameof(options));
        _writers = new(
            LoadWriter,
            _ => Options.UseLatestVersion ? LatestVersionCacheTime : TimeSpan.MaxValue,
            TimeProvider.System
        )
        {
            // If a refresh fails, the cached version stays in use, unless the registry reports that it no longer
            // exists.
            KeepsExpiredValueAfter = failure =>
                failure is SchemaRegistryException { ErrorCode: not (SubjectNotFound or VersionNotFound) },
        };
        _readers = new(LoadReader, reader => reader.Lifetime, TimeProvider.System);
    }

    IReadOnlySet<string> ISchemaDeserializer.TypeNames => TypeNames;

    private protected SchemaRegistryClient Registry { get; }

    /// <inheritdoc cref="ISchemaDeserializer.TypeNames"/>
    private protected IReadOnlySet<string> TypeNames =>
        field ??= OwnTypeNames.Concat(Options.AcceptedTypeNames).ToHashSet();

    /// <summary>
    /// The name and the aliases of <typeparamref name="T"/>. Empty if it can hold records of any type.
    /// </summary>
    private protected abstract IEnumerable<string> OwnTypeNames { get; }

    private protected SchemaSerdeOptions Options { get; }

    /// <summary>Registers or looks up the value's schema, unless it is cached.</summary>
    /// <exception cref="SchemaRegistryException">
    /// The schema is incompatible or missing, or the registry is unavailable.
    /// </exception>
    public ValueTask PrepareAsync(T value, KafkaSerializationContext context, CancellationToken cancellationToken) =>
        new(_writers.Get(WriterKeyOf(value, context)).WaitAsync(cancellationToken));

    /// <summary>Writes the schema ID and the value.</summary>
    public void Serialize(T value, IBufferWriter<byte> destination, KafkaSerializationContext context)
    {
        // After PrepareAsync the writer is cached. Without that call, the first lookup blocks.
        var writer = _writers.GetLastOrBlock(WriterKeyOf(value, context));
        SchemaFrame.WritePrefix(writer.Id, destination, context);
        writer.Write(value, destination);
    }

    /// <summary>Fetches the schema with which the bytes were written, unless it is cached.</summary>
    /// <exception cref="SchemaRegistryException">The registry is unavailable or denies access.</exception>
    public ValueTask PrepareAsync(
        ReadOnlyMemory<byte> data,
        KafkaSerializationContext context,
        CancellationToken cancellationToken
    ) =>
        SchemaFrame.Read(data, context) is { } frame
            ? new(_readers.Get(frame.Schema).WaitAsync(cancellationToken))
            : default;

    /// <summary>Reads a value whose schema is named by a prefix or by a header.</summary>
    public T Deserialize(ReadOnlyMemory<byte> data, KafkaSerializationContext context)
    {
        var frame = RequireFrame(data, context);
        return _readers.GetLastOrBlock(frame.Schema).Reader.Read(frame.Payload);
    }

    bool ISchemaDeserializer.HasSchemaId(ReadOnlyMemory<byte> data, KafkaSerializationContext context) =>
        SchemaFrame.Read(data, context) is not null;

    string? ISchemaDeserializer.ReadTypeName(ReadOnlyMemory<byte> data, KafkaSerializationContext context)
    {
        var frame = RequireFrame(data, context);
        return _readers.GetLastOrBlock(frame.Schema).Reader.TypeNameOf(frame.Payload);
    }

    /// <summary>The local schema, which is the one that the application's value or type has.</summary>
    private protected abstract LocalSchema SchemaOf(T value);

    /// <summary>The schema as it is registered or looked up.</summary>
    private protected abstract Task<RegistrySchema> BuildRegistrySchema(LocalSchema local);

    /// <param name="latest">The version to write with. Null writes with the local schema.</param>
    private protected abstract Task<Action<T, IBufferWriter<byte>>> CreateWriter(
        LocalSchema local,
        SubjectVersion? latest
    );

    /// <exception cref="FormatException">The schema is invalid.</exception>
    private protected abstract Task<SchemaReader<T>> CreateReader(SchemaKey key, RegistrySchema writerSchema);

    private protected FormatException OtherTypeError(string? writtenName) =>
        new(
            $"The record's type is {writtenName ?? "unnamed"}, but this deserializer reads {string.Join(" and ", TypeNames)}. "
                + "If the type was renamed, add the record's type to SchemaSerdeOptions.AcceptedTypeNames."
        );

    private static SchemaFrame RequireFrame(ReadOnlyMemory<byte> data, KafkaSerializationContext context) =>
        SchemaFrame.Read(data, context)
        ?? throw new FormatException(
            "The bytes have no schema ID, so they were not written by a schema registry serializer."
        );

    private WriterKey WriterKeyOf(T value, KafkaSerializationContext context) =>
        new(context.Topic, context.IsKey, SchemaOf(value));

    private async Task<Writer> LoadWriter(WriterKey writerKey)
    {
        var subject = writerKey.Subject(Options.SubjectNameStrategy);
        var local = writerKey.Schema;
        if (Options.UseLatestVersion)
        {
            var latest = await Registry.GetLatestVersionAsync(subject).ConfigureAwait(false);
            if (latest.Schema.Format != _format)
                throw OtherFormatError(latest.Schema, $"The latest schema of subject {subject}");
            return new Writer(latest.Id, await CreateWriter(local, latest).ConfigureAwait(false));
        }

        var schema = await BuildRegistrySchema(local).ConfigureAwait(false);
        var write = await CreateWriter(local, latest: null).ConfigureAwait(false);
        var id = Options.AutoRegisterSchemas
            ? await Registry.RegisterAsync(subject, schema, Options.NormalizeSchemas).ConfigureAwait(false)
            : (await Registry.LookupAsync(subject, schema, Options.NormalizeSchemas).ConfigureAwait(false)).Id;
        return new Writer(id, write);
    }

    private async Task<CachedReader> LoadReader(SchemaKey key)
    {
        try
        {
            var schema = await Registry.GetSchema(key, asDescriptor: false).ConfigureAwait(false);
            var reader =
                schema.Format == _format
                    ? await CreateReader(key, schema).ConfigureAwait(false)
                    : new(TypeNameOf: _ => null, Read: _ => throw OtherFormatError(schema, "The record's schema"));
            return new CachedReader(reader, TimeSpan.MaxValue);
        }
        catch (Exception problem)
            when (problem is FormatException or SchemaRegistryException { ErrorCode: SchemaNotFound })
        {
            // Cache a reader that throws, so that only the records with this schema fail.
            var reader = new SchemaReader<T>(_ => throw Unusable(), _ => throw Unusable());
            return new CachedReader(reader, UnusableSchemaCacheTime);

            FormatException Unusable() => new(problem.Message, problem);
        }
    }

    private FormatException OtherFormatError(RegistrySchema schema, string what) =>
        new($"{what} is {schema.Format}, but this serializer is for {_format}.");

    private sealed record Writer(int Id, Action<T, IBufferWriter<byte>> Write);

    private sealed record CachedReader(SchemaReader<T> Reader, TimeSpan Lifetime);

    private readonly record struct WriterKey(string Topic, bool IsKey, LocalSchema Schema)
    {
        public string Subject(SubjectNameStrategy strategy)
        {
            if (strategy == SubjectNameStrategy.Topic)
                return IsKey ? $"{Topic}-key" : $"{Topic}-value";
            var name = Schema.RecordName
                ?? throw new InvalidOperationException(
                    $"The subject name strategy {strategy} needs a schema with a name or a title."
                );
            return strategy == SubjectNameStrategy.Record ? name : $"{Topic}-{name}";
        }
    }
}
