using Ottla.Client;

namespace Ottla.Extensions.Hosting;

/// <summary>Finds the event type of each record, and uses that type's deserializer and handler. Thread-safe.</summary>
/// <remarks>
/// A header that has a handler decides first, and then the schema. An unknown type fails as a deserialization error, so
/// that it is not retried.
/// </remarks>
internal sealed class EventRouter<TKey>(
    string typeHeader,
    Dictionary<string, EventRoute<TKey>> byHeader,
    (ISchemaDeserializer Schema, EventRoute<TKey> Route)[] bySchema,
    bool skipsUnknownTypes
) : IKafkaDeserializer<object?>
{
    private const string SkipAdvice = "Add a handler, or set SkipUnknownTypes.";

    public async ValueTask PrepareAsync(
        ReadOnlyMemory<byte> data,
        KafkaSerializationContext context,
        CancellationToken cancellationToken
    )
    {
        if (FindByHeader(context.Headers) is { } named)
        {
            await named.Prepare(data, context, cancellationToken).ConfigureAwait(false);
            return;
        }

        foreach (var (_, route) in bySchema)
            await route.Prepare(data, context, cancellationToken).ConfigureAwait(false);
    }

    public object? Deserialize(ReadOnlyMemory<byte> data, KafkaSerializationContext context) =>
        Find(data, context)?.Deserialize(data, context);

    public Task Handle(KafkaRecord<TKey, object?> record, IServiceProvider scope, CancellationToken cancellationToken)
    {
        // The handler of an earlier attempt may have changed the record's headers.
        var context = new KafkaSerializationContext(record.Topic, IsKey: false, new(record.Source.Headers));
        var route = record.RawValue is { } data ? Find(data, context) : FindForTombstone(context.Headers);
        return route?.Handle(record, scope, cancellationToken) ?? Task.CompletedTask;
    }

    private EventRoute<TKey>? FindByHeader(KafkaHeaders headers) =>
        headers[typeHeader] is { } name ? byHeader.GetValueOrDefault(name) : null;

    /// <summary>A tombstone has no schema, and is not passed to a deserializer.</summary>
    private EventRoute<TKey>? FindForTombstone(KafkaHeaders headers)
    {
        var route = FindByHeader(headers);
        if (route is null && !skipsUnknownTypes)
            throw new KafkaDeserializationException(
                $"The tombstone's header {typeHeader} names no type that has a handler. {SkipAdvice}"
            );
        return route;
    }

    /// <summary>Returns null for a record that is skipped.</summary>
    private EventRoute<TKey>? Find(ReadOnlyMemory<byte> data, KafkaSerializationContext context)
    {
        if (FindByHeader(context.Headers) is { } named)
            return named;

        var headerName = byHeader.Count > 0 ? context.Headers[typeHeader] : null;
        var (route, schemaName) = FindBySchema(data, context, mayLackSchema: headerName is not null);
        if (route is not null)
            return route;
        var name = schemaName ?? headerName ?? throw NoTypeError();
        return skipsUnknownTypes
            ? null
            : throw new FormatException($"The event type {name} has no handler. {SkipAdvice}");
    }

    private (EventRoute<TKey>? Route, string? TypeName) FindBySchema(
        ReadOnlyMemory<byte> data,
        KafkaSerializationContext context,
        bool mayLackSchema
    )
    {
        (EventRoute<TKey>? Route, string? TypeName) found = default;
        foreach (var (schema, route) in bySchema)
        {
            if (mayLackSchema && !schema.HasSchemaId(data, context))
                continue;
            if (schema.ReadTypeName(data, context) is not { } name)
                continue;
            if (!schema.TypeNames.Contains(name))
                found.TypeName ??= name;
            else if (found.Route is null)
                found = (route, name);
            else
                throw new FormatException(
                    $"The record's type can be {found.TypeName} or {name}. Name it in the header {typeHeader}."
                );
        }

        return found;
    }

    private FormatException NoTypeError() =>
        new(
            byHeader.Count > 0
                ? $"The record has no header {typeHeader} that names its event type."
                : "The record's schema has no name, or has another format than the handlers' deserializers."
        );
}
