using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Ottla.Client;

namespace Ottla.Extensions.Hosting;

/// <summary>Adds producers and hosted consumers for the client that <c>AddKafka</c> has registered.</summary>
/// <remarks>A handler or middleware type is registered as scoped unless it is registered already.</remarks>
public sealed class KafkaBuilder
{
    /// <summary>Keeps trimming from removing the constructors that dependency injection calls.</summary>
    private const DynamicallyAccessedMemberTypes Constructors = DynamicallyAccessedMemberTypes.PublicConstructors;

    /// <summary>The client's service key, or null if it was registered without one.</summary>
    private readonly string? _clientKey;

    internal KafkaBuilder(IServiceCollection services, string? key) => (Services, _clientKey) = (services, key);

    /// <summary>The application's services.</summary>
    public IServiceCollection Services { get; }

    /// <summary>Whether a producer or a consumer was added through this builder.</summary>
    internal bool HasProducerOrConsumer { get; private set; }

    /// <summary>
    /// Registers an <see cref="IKafkaProducer{TKey, TValue}"/> as a singleton, under the client's key if it has one.
    /// </summary>
    /// <remarks>It is flushed when the host is disposed.</remarks>
    public KafkaBuilder AddProducer<TKey, TValue>(Action<KafkaProducerOptions<TKey, TValue>>? configure = null) =>
        RegisterProducer(client => client.CreateProducer(WithCloseAtShutdown(configure)));

    /// <summary>Registers an <see cref="IKafkaProducer{TKey, TValue}"/> whose values are JSON.</summary>
    public KafkaBuilder AddProducer<TKey, TValue>(
        JsonTypeInfo<TValue> valueType,
        Action<KafkaProducerOptions<TKey, TValue>>? configure = null
    )
    {
        ArgumentNullException.ThrowIfNull(valueType);
        return RegisterProducer(client => client.CreateProducer(valueType, WithCloseAtShutdown(configure)));
    }

    /// <summary>Runs a consumer as a hosted service.</summary>
    /// <exception cref="ArgumentException">An option is invalid.</exception>
    public KafkaBuilder AddConsumer<TKey, TValue, [DynamicallyAccessedMembers(Constructors)] THandler>(
        string groupId,
        string topic,
        Action<KafkaHandlerOptions<TKey, TValue>>? configure = null
    )
        where THandler : class, IKafkaHandler<TKey, TValue> =>
        AddConsumer(groupId, topic, ScopedHandlers.Register<TKey, TValue, THandler>(Services), configure);

    /// <summary>Runs a consumer for JSON values as a hosted service.</summary>
    /// <exception cref="ArgumentException">An option is invalid.</exception>
    public KafkaBuilder AddConsumer<TKey, TValue, [DynamicallyAccessedMembers(Constructors)] THandler>(
        string groupId,
        string topic,
        JsonTypeInfo<TValue> valueType,
        Action<KafkaHandlerOptions<TKey, TValue>>? configure = null
    )
        where THandler : class, IKafkaHandler<TKey, TValue> =>
        AddConsumer(groupId, topic, valueType, ScopedHandlers.Register<TKey, TValue, THandler>(Services), configure);

    /// <summary>Runs a consumer, with a delegate that receives the services of a new scope.</summary>
    /// <exception cref="ArgumentException">An option is invalid.</exception>
    public KafkaBuilder AddConsumer<TKey, TValue>(
        string groupId,
        string topic,
        Func<KafkaRecord<TKey, TValue>, IServiceProvider, CancellationToken, Task> handler,
        Action<KafkaHandlerOptions<TKey, TValue>>? configure = null
    ) =>
        RegisterHostedConsumer(
            HandlerKind.Record,
            groupId,
            topic,
            valueDeserializer: null,
            AsBatchHandler(handler),
            configure
        );

    /// <summary>Runs a consumer for JSON values, with a delegate that receives the services of a new scope.</summary>
    /// <exception cref="ArgumentException">An option is invalid.</exception>
    public KafkaBuilder AddConsumer<TKey, TValue>(
        string groupId,
        string topic,
        JsonTypeInfo<TValue> valueType,
        Func<KafkaRecord<TKey, TValue>, IServiceProvider, CancellationToken, Task> handler,
        Action<KafkaHandlerOptions<TKey, TValue>>? configure = null
    ) =>
        RegisterHostedConsumer(
            HandlerKind.Record,
            groupId,
            topic,
            KafkaSerializers.Json(valueType),
            AsBatchHandler(handler),
            configure
        );

    /// <summary>
    /// Runs a consumer that passes each record to the handler of its event type, as a hosted service.
    /// </summary>
    /// <remarks>The records of one key stay in order, whatever their types are.</remarks>
    /// <param name="addHandlers">Adds a handler for each type.</param>
    /// <exception cref="ArgumentException">An option is invalid, or there is no handler.</exception>
    public KafkaBuilder AddEventConsumer<TKey>(
        string groupId,
        string topic,
        Action<KafkaEventHandlers<TKey>> addHandlers,
        Action<KafkaHandlerOptions<TKey, object?>>? configure = null
    )
    {
        ArgumentNullException.ThrowIfNull(addHandlers);
        var handlers = new KafkaEventHandlers<TKey>(Services);
        addHandlers(handlers);
        var router = handlers.BuildRouter();
        var handler = AsBatchHandler<KafkaRecord<TKey, object?>>(router.Handle);
        return RegisterHostedConsumer<TKey, object?>(HandlerKind.Record, groupId, topic, router, handler, options =>
        {
            configure?.Invoke(options);
            options.ConfigureConsumer += consumer =>
            {
                if (consumer.ValueDeserializer != router)
                    throw new ArgumentException(
                        "ValueDeserializer has no effect on an event consumer. Pass each type's deserializer to On."
                    );
            };
        });
    }

    /// <summary>Runs a batch consumer as a hosted service.</summary>
    /// <exception cref="ArgumentException">An option is invalid.</exception>
    public KafkaBuilder AddBatchConsumer<TKey, TValue, [DynamicallyAccessedMembers(Constructors)] THandler>(
        string groupId,
        string topic,
        Action<KafkaHandlerOptions<TKey, TValue>>? configure = null
    )
        where THandler : class, IKafkaBatchHandler<TKey, TValue> =>
        AddBatchConsumer(groupId, topic, RegisterScopedBatchHandler<TKey, TValue, THandler>(), configure);

    /// <summary>Runs a batch consumer for JSON values as a hosted service.</summary>
    /// <exception cref="ArgumentException">An option is invalid.</exception>
    public KafkaBuilder AddBatchConsumer<TKey, TValue, [DynamicallyAccessedMembers(Constructors)] THandler>(
        string groupId,
        string topic,
        JsonTypeInfo<TValue> valueType,
        Action<KafkaHandlerOptions<TKey, TValue>>? configure = null
    )
        where THandler : class, IKafkaBatchHandler<TKey, TValue> =>
        AddBatchConsumer(groupId, topic, valueType, RegisterScopedBatchHandler<TKey, TValue, THandler>(), configure);

    /// <summary>Runs a batch consumer, with a delegate that receives the services of a new scope.</summary>
    /// <exception cref="ArgumentException">An option is invalid.</exception>
    public KafkaBuilder AddBatchConsumer<TKey, TValue>(
        string groupId,
        string topic,
        Func<IReadOnlyList<KafkaRecord<TKey, TValue>>, IServiceProvider, CancellationToken, Task> handler,
        Action<KafkaHandlerOptions<TKey, TValue>>? configure = null
    ) => RegisterHostedConsumer(HandlerKind.Batch, groupId, topic, valueDeserializer: null, handler, configure);

    /// <summary>
    /// Runs a batch consumer for JSON values, with a delegate that receives the services of a new scope.
    /// </summary>
    /// <exception cref="ArgumentException">An option is invalid.</exception>
    public KafkaBuilder AddBatchConsumer<TKey, TValue>(
        string groupId,
        string topic,
        JsonTypeInfo<TValue> valueType,
        Func<IReadOnlyList<KafkaRecord<TKey, TValue>>, IServiceProvider, CancellationToken, Task> handler,
        Action<KafkaHandlerOptions<TKey, TValue>>? configure = null
    ) =>
        RegisterHostedConsumer(HandlerKind.Batch, groupId, topic, KafkaSerializers.Json(valueType), handler, configure);

    /// <summary>Runs a member of a share group as a hosted service.</summary>
    /// <exception cref="ArgumentException">An option is invalid.</exception>
    public KafkaBuilder AddQueueWorker<TKey, TValue, [DynamicallyAccessedMembers(Constructors)] THandler>(
        string groupId,
        string topic,
        Action<KafkaHandlerOptions<TKey, TValue>>? configure = null
    )
        where THandler : class, IKafkaHandler<TKey, TValue> =>
        AddQueueWorker(groupId, topic, ScopedHandlers.Register<TKey, TValue, THandler>(Services), configure);

    /// <summary>Runs a member of a share group for JSON values as a hosted service.</summary>
    /// <exception cref="ArgumentException">An option is invalid.</exception>
    public KafkaBuilder AddQueueWorker<TKey, TValue, [DynamicallyAccessedMembers(Constructors)] THandler>(
        string groupId,
        string topic,
        JsonTypeInfo<TValue> valueType,
        Action<KafkaHandlerOptions<TKey, TValue>>? configure = null
    )
        where THandler : class, IKafkaHandler<TKey, TValue> =>
        AddQueueWorker(groupId, topic, valueType, ScopedHandlers.Register<TKey, TValue, THandler>(Services), configure);

    /// <summary>Runs a member of a share group, with a delegate that receives the services of a new scope.</summary>
    /// <exception cref="ArgumentException">An option is invalid.</exception>
    public KafkaBuilder AddQueueWorker<TKey, TValue>(
        string groupId,
        string topic,
        Func<KafkaRecord<TKey, TValue>, IServiceProvider, CancellationToken, Task> handler,
        Action<KafkaHandlerOptions<TKey, TValue>>? configure = null
    ) =>
        RegisterHostedConsumer(
            HandlerKind.Queue,
            groupId,
            topic,
            valueDeserializer: null,
            AsBatchHandler(handler),
            configure
        );

    /// <summary>
    /// Runs a member of a share group for JSON values, with a delegate that receives the services of a new scope.
    /// </summary>
    /// <exception cref="ArgumentException">An option is invalid.</exception>
    public KafkaBuilder AddQueueWorker<TKey, TValue>(
        string groupId,
        string topic,
        JsonTypeInfo<TValue> valueType,
        Func<KafkaRecord<TKey, TValue>, IServiceProvider, CancellationToken, Task> handler,
        Action<KafkaHandlerOptions<TKey, TValue>>? configure = null
    ) =>
        RegisterHostedConsumer(
            HandlerKind.Queue,
            groupId,
            topic,
            KafkaSerializers.Json(valueType),
            AsBatchHandler(handler),
            configure
        );

    /// <summary>
    /// Wraps each attempt of all handlers of this client. The middleware that is added first runs outermost.
    /// </summary>
    /// <param name="middleware">
    /// Receives the attempt, and a function that runs the remaining middleware and the handler.
    /// </param>
    public KafkaBuilder Use(Func<KafkaHandlerContext, Func<Task>, Task> middleware)
    {
        ArgumentNullException.ThrowIfNull(middleware);
        Services.AddSingleton(new MiddlewareStep(_clientKey, middleware));
        return this;
    }

    /// <summary>Wraps each attempt of all handlers of this client in middleware from the attempt's scope.</summary>
    public KafkaBuilder Use<[DynamicallyAccessedMembers(Constructors)] TMiddleware>()
        where TMiddleware : class, IKafkaMiddleware
    {
        Services.TryAddScoped<TMiddleware>();
        return Use(
            static (context, next) => context.Services.GetRequiredService<TMiddleware>().InvokeAsync(context, next)
        );
    }

    private static Action<T> WithCloseAtShutdown<T>(Action<T>? configure)
        where T : KafkaProducerOptions =>
        options =>
        {
            options.ClosesAtShutdown = true;
            configure?.Invoke(options);
        };

    /// <summary>
    /// Adapts a single-record handler to the list signature that all kinds of consumer share. Its list always has
    /// exactly one record.
    /// </summary>
    private static Func<IReadOnlyList<T>, IServiceProvider, CancellationToken, Task> AsBatchHandler<T>(
        Func<T, IServiceProvider, CancellationToken, Task> handler
    )
    {
        ArgumentNullException.ThrowIfNull(handler);
        return (records, scope, cancellationToken) => handler(records[0], scope, cancellationToken);
    }

    private Func<
        IReadOnlyList<KafkaRecord<TKey, TValue>>,
        IServiceProvider,
        CancellationToken,
        Task
    > RegisterScopedBatchHandler<TKey, TValue, [DynamicallyAccessedMembers(Constructors)] THandler>()
        where THandler : class, IKafkaBatchHandler<TKey, TValue>
    {
        Services.TryAddScoped<THandler>();
        return static (records, scope, cancellationToken) =>
            scope.GetRequiredService<THandler>().HandleAsync(records, cancellationToken);
    }

    private KafkaBuilder RegisterProducer<TKey, TValue>(Func<IKafkaClient, IKafkaProducer<TKey, TValue>> create)
    {
        HasProducerOrConsumer = true;
        Services.AddKeyedSingleton(_clientKey, (services, _) =>
            create(services.GetClientService<IKafkaClient>(_clientKey))
        );
        return this;
    }

    private KafkaBuilder RegisterHostedConsumer<TKey, TValue>(
        HandlerKind kind,
        string groupId,
        string topic,
        IKafkaDeserializer<TValue>? valueDeserializer,
        Func<IReadOnlyList<KafkaRecord<TKey, TValue>>, IServiceProvider, CancellationToken, Task> handler,
        Action<KafkaHandlerOptions<TKey, TValue>>? configure
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(groupId);
        ArgumentNullException.ThrowIfNull(handler);
        var options = new KafkaHandlerOptions<TKey, TValue> { Topics = { topic } };
        configure?.Invoke(options);
        options.Validate(kind);

        // Registering the topics throws if this consumer would share a retry topic with a different handler of its
        // group.
        var handlerTopics = new HandlerTopics(
            _clientKey,
            groupId,
            [.. options.Topics],
            [.. options.RetryTopics.Select(retry => retry.Topic)]
        );
        handlerTopics.AddTo(Services);
        HasProducerOrConsumer = true;
        var hosted = new HostedHandler<TKey, TValue>(_clientKey, groupId, kind, options, valueDeserializer, handler);
        // AddHostedService would drop a second consumer with the same key and value types.
        Services.AddSingleton<IHostedService>(services => new ConsumerService<TKey, TValue>(services, hosted));
        return this;
    }
}
