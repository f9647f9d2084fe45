using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.DependencyInjection;
using Ottla.Client;

namespace Ottla.Extensions.Hosting;

/// <summary>The handlers of a consumer that reads several event types, one for each type.</summary>
/// <remarks>
/// A handler that is added with a name gets the records whose <see cref="TypeHeader"/> has that name. One that is added
/// with only a schema registry deserializer gets the records whose schema names that deserializer's type.
/// </remarks>
public sealed class KafkaEventHandlers<TKey>
{
    private const DynamicallyAccessedMemberTypes Constructors = DynamicallyAccessedMemberTypes.PublicConstructors;

    private readonly IServiceCollection _services;
    private readonly Dictionary<string, EventRoute<TKey>> _byHeader = [];
    private readonly List<(ISchemaDeserializer Schema, EventRoute<TKey> Route)> _bySchema = [];

    internal KafkaEventHandlers(IServiceCollection services) => _services = services;

    /// <summary>The header that names a record's type. The default is <c>type</c>.</summary>
    public string TypeHeader { get; set; } = "type";

    /// <summary>
    /// Commits the records of a type that has no handler, instead of failing them. The default is false.
    /// </summary>
    /// <remarks>A record that names no type fails in any case, unless it is a tombstone.</remarks>
    public bool SkipUnknownTypes { get; set; }

    /// <summary>Adds the handler of the type that a schema registry deserializer reads.</summary>
    /// <exception cref="ArgumentException">The deserializer has no type name, or the type has a handler.</exception>
    public KafkaEventHandlers<TKey> On<TEvent, [DynamicallyAccessedMembers(Constructors)] THandler>(
        IKafkaDeserializer<TEvent> deserializer
    )
        where THandler : class, IKafkaHandler<TKey, TEvent> =>
        On(deserializer, ScopedHandlers.Register<TKey, TEvent, THandler>(_services));

    /// <inheritdoc cref="On{TEvent, THandler}(IKafkaDeserializer{TEvent})"/>
    public KafkaEventHandlers<TKey> On<TEvent>(
        IKafkaDeserializer<TEvent> deserializer,
        Func<KafkaRecord<TKey, TEvent>, IServiceProvider, CancellationToken, Task> handler
    )
    {
        var route = EventRoute<TKey>.Create(deserializer, handler);
        if (deserializer is not ISchemaDeserializer { TypeNames.Count: > 0 } schema)
        {
            throw new ArgumentException(
                $"The deserializer of {typeof(TEvent).Name} names no type in a schema. Pass the value of the type's header, "
                    + "or set AcceptedTypeNames in the options of a schema registry deserializer.",
                nameof(deserializer)
            );
        }

        var taken = _bySchema.SelectMany(other => other.Schema.TypeNames);
        if (taken.FirstOrDefault(schema.TypeNames.Contains) is { } name)
            throw new ArgumentException($"The type {name} already has a handler.", nameof(deserializer));
        _bySchema.Add((schema, route));
        return this;
    }

    /// <summary>Adds the handler of the records whose <see cref="TypeHeader"/> has this name.</summary>
    /// <exception cref="ArgumentException">The type already has a handler.</exception>
    public KafkaEventHandlers<TKey> On<TEvent, [DynamicallyAccessedMembers(Constructors)] THandler>(
        string typeName,
        IKafkaDeserializer<TEvent> deserializer
    )
        where THandler : class, IKafkaHandler<TKey, TEvent> =>
        On(typeName, deserializer, ScopedHandlers.Register<TKey, TEvent, THandler>(_services));

    /// <inheritdoc cref="On{TEvent, THandler}(string, IKafkaDeserializer{TEvent})"/>
    public KafkaEventHandlers<TKey> On<TEvent>(
        string typeName,
        IKafkaDeserializer<TEvent> deserializer,
        Func<KafkaRecord<TKey, TEvent>, IServiceProvider, CancellationToken, Task> handler
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(typeName);
        if (!_byHeader.TryAdd(typeName, EventRoute<TKey>.Create(deserializer, handler)))
            throw new ArgumentException($"The type {typeName} already has a handler.", nameof(typeName));
        return this;
    }

    /// <summary>Adds the handler of the JSON records whose <see cref="TypeHeader"/> has this name.</summary>
    /// <exception cref="ArgumentException">The type already has a handler.</exception>
    public KafkaEventHandlers<TKey> On<TEvent, [DynamicallyAccessedMembers(Constructors)] THandler>(
        string typeName,
        JsonTypeInfo<TEvent> valueType
    )
        where THandler : class, IKafkaHandler<TKey, TEvent> =>
        On<TEvent, THandler>(typeName, KafkaSerializers.Json(valueType));

    /// <inheritdoc cref="On{TEvent, THandler}(string, JsonTypeInfo{TEvent})"/>
    public KafkaEventHandlers<TKey> On<TEvent>(
        string typeName,
        JsonTypeInfo<TEvent> valueType,
        Func<KafkaRecord<TKey, TEvent>, IServiceProvider, CancellationToken, Task> handler
    ) => On(typeName, KafkaSerializers.Json(valueType), handler);

    internal EventRouter<TKey> BuildRouter()
    {
        ArgumentException.ThrowIfNullOrEmpty(TypeHeader);
        if (_byHeader.Count + _bySchema.Count == 0)
            throw new ArgumentException("An event consumer needs a handler. Call On for each event type.");
        return new(TypeHeader, new(_byHeader), [.. _bySchema], SkipUnknownTypes);
    }
}
