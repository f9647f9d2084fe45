using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Ottla.Client;

namespace Ottla.Extensions.Hosting;

/// <summary>Adds producers and hosted consumers for the client that `AddKafka` has registered.</summary>
public sealed class KafkaBuilder
{
    private const DynamicallyAccessedMemberTypes Constructors = DynamicallyAccessedMemberTypes.PublicConstructors;

    internal KafkaBuilder(IServiceCollection services) => Services = services;

    /// <summary>The application's services.</summary>
    public IServiceCollection Services { get; }

    /// <summary>Registers an <see cref="IKafkaProducer{TKey, TValue}"/> as a singleton. It is flushed when the host is disposed.</summary>
    public KafkaBuilder AddProducer<TKey, TValue>(Action<KafkaProducerOptions<TKey, TValue>>? configure = null)
    {
        Services.AddSingleton(services => services.GetRequiredService<IKafkaClient>().CreateProducer(configure));
        return this;
    }

    /// <summary>Registers an <see cref="IKafkaProducer{TKey, TValue}"/> whose values are JSON.</summary>
    public KafkaBuilder AddProducer<TKey, TValue>(JsonTypeInfo<TValue> valueType, Action<KafkaProducerOptions<TKey, TValue>>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(valueType);
        Services.AddSingleton(services => services.GetRequiredService<IKafkaClient>().CreateProducer(valueType, configure));
        return this;
    }

    /// <summary>Runs a consumer as a hosted service. <typeparamref name="THandler"/> is registered as scoped unless it is registered already.</summary>
    /// <exception cref="ArgumentException">An option is invalid.</exception>
    public KafkaBuilder AddConsumer<TKey, TValue, [DynamicallyAccessedMembers(Constructors)] THandler>(
        string groupId, string topic, Action<KafkaHandlerOptions<TKey, TValue>>? configure = null)
        where THandler : class, IKafkaHandler<TKey, TValue> =>
        Add(groupId, topic, null, Resolve<TKey, TValue, THandler>(), configure);

    /// <summary>Runs a consumer of JSON values as a hosted service.</summary>
    /// <exception cref="ArgumentException">An option is invalid.</exception>
    public KafkaBuilder AddConsumer<TKey, TValue, [DynamicallyAccessedMembers(Constructors)] THandler>(
        string groupId, string topic, JsonTypeInfo<TValue> valueType, Action<KafkaHandlerOptions<TKey, TValue>>? configure = null)
        where THandler : class, IKafkaHandler<TKey, TValue> =>
        Add(groupId, topic, KafkaSerializers.Json(valueType), Resolve<TKey, TValue, THandler>(), configure);

    /// <summary>Runs a consumer as a hosted service, with a delegate that receives the services of the record's scope.</summary>
    /// <exception cref="ArgumentException">An option is invalid.</exception>
    public KafkaBuilder AddConsumer<TKey, TValue>(
        string groupId, string topic, Func<KafkaRecord<TKey, TValue>, IServiceProvider, CancellationToken, Task> handler,
        Action<KafkaHandlerOptions<TKey, TValue>>? configure = null) =>
        Add(groupId, topic, null, handler, configure);

    /// <summary>Runs a consumer of JSON values as a hosted service, with a delegate that receives the services of the record's scope.</summary>
    /// <exception cref="ArgumentException">An option is invalid.</exception>
    public KafkaBuilder AddConsumer<TKey, TValue>(
        string groupId, string topic, JsonTypeInfo<TValue> valueType, Func<KafkaRecord<TKey, TValue>, IServiceProvider, CancellationToken, Task> handler,
        Action<KafkaHandlerOptions<TKey, TValue>>? configure = null) =>
        Add(groupId, topic, KafkaSerializers.Json(valueType), handler, configure);

    private Func<KafkaRecord<TKey, TValue>, IServiceProvider, CancellationToken, Task>
        Resolve<TKey, TValue, [DynamicallyAccessedMembers(Constructors)] THandler>()
        where THandler : class, IKafkaHandler<TKey, TValue>
    {
        Services.TryAddScoped<THandler>();
        return static (record, scope, cancellationToken) => scope.GetRequiredService<THandler>().HandleAsync(record, cancellationToken);
    }

    private KafkaBuilder Add<TKey, TValue>(
        string groupId, string topic, IKafkaDeserializer<TValue>? values, Func<KafkaRecord<TKey, TValue>, IServiceProvider, CancellationToken, Task> handler,
        Action<KafkaHandlerOptions<TKey, TValue>>? configure)
    {
        ArgumentException.ThrowIfNullOrEmpty(groupId);
        ArgumentNullException.ThrowIfNull(handler);
        var options = new KafkaHandlerOptions<TKey, TValue> { Topics = { topic } };
        configure?.Invoke(options);
        options.Validate();
        // not AddHostedService, which would drop a second consumer of the same types
        Services.AddSingleton<IHostedService>(services => new ConsumerService<TKey, TValue>(services, groupId, options, values, handler));
        return this;
    }
}
