using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Ottla.Client;
using Ottla.Extensions.Hosting;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Registers Ottla's Kafka client with dependency injection.</summary>
public static class KafkaServiceCollectionExtensions
{
    private const string SectionName = "Kafka";

    /// <summary>
    /// Registers <see cref="KafkaClient"/>, <see cref="IKafkaClient"/> and <see cref="IKafkaAdmin"/> as singletons.
    /// </summary>
    /// <remarks>The options are validated when the host starts. A further call configures the same client.</remarks>
    public static KafkaBuilder AddKafka(this IServiceCollection services, Action<KafkaClientOptions> configure) =>
        ClientRegistration.Add(services, key: null, connectionName: null, configure);

    /// <summary>Registers the client for brokers that are given as <c>host:port,host:port</c>.</summary>
    public static KafkaBuilder AddKafka(
        this IServiceCollection services,
        string bootstrapServers,
        Action<KafkaClientOptions>? configure = null
    ) =>
        services.AddKafka(options =>
        {
            options.BootstrapServers = bootstrapServers;
            configure?.Invoke(options);
        });

    /// <summary>Registers the client with <see cref="KafkaClientOptions"/> from configuration.</summary>
    /// <param name="configuration">
    /// The section with the options, or the whole configuration if it has a section <c>Kafka</c>.
    /// </param>
    /// <param name="configure">Runs after the options are bound.</param>
    public static KafkaBuilder AddKafka(
        this IServiceCollection services,
        IConfiguration configuration,
        Action<KafkaClientOptions>? configure = null
    ) => services.AddKafka(Chain(CreateBinder(configuration), configure));

    /// <summary>
    /// Registers the client with the options of the section <c>Kafka</c>, and the brokers of a connection string such
    /// as Aspire provides.
    /// </summary>
    /// <param name="connectionName">
    /// The name under <c>ConnectionStrings</c>. If there is none, <c>Kafka:BootstrapServers</c> applies.
    /// </param>
    /// <remarks>
    /// A further call configures the same client. For a second cluster, use <see cref="AddKeyedKafkaClient"/>.
    /// </remarks>
    public static KafkaBuilder AddKafkaClient(
        this IHostApplicationBuilder builder,
        string connectionName,
        Action<KafkaClientOptions>? configure = null
    ) => AddConnection(builder, key: null, connectionName, SectionName, configure);

    /// <summary>
    /// Registers a client for one of several clusters. Inject it and its producers with
    /// <c>[FromKeyedServices(key)]</c>.
    /// </summary>
    public static KafkaBuilder AddKeyedKafka(
        this IServiceCollection services,
        string key,
        Action<KafkaClientOptions> configure
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(key);
        return ClientRegistration.Add(services, key, connectionName: null, configure);
    }

    /// <summary>Registers a keyed client for brokers that are given as <c>host:port,host:port</c>.</summary>
    public static KafkaBuilder AddKeyedKafka(
        this IServiceCollection services,
        string key,
        string bootstrapServers,
        Action<KafkaClientOptions>? configure = null
    ) => services.AddKeyedKafka(key, Chain(options => options.BootstrapServers = bootstrapServers, configure));

    /// <summary>Registers a keyed client with <see cref="KafkaClientOptions"/> from a configuration section.</summary>
    public static KafkaBuilder AddKeyedKafka(
        this IServiceCollection services,
        string key,
        IConfiguration configuration,
        Action<KafkaClientOptions>? configure = null
    ) => services.AddKeyedKafka(key, Chain(CreateBinder(configuration), configure));

    /// <summary>
    /// Registers a keyed client with the options of the section <c>Kafka:Clients:NAME</c>. It inherits none from
    /// <c>Kafka</c>.
    /// </summary>
    /// <param name="name">
    /// The service key, and the name under <c>ConnectionStrings</c> that may give the brokers.
    /// </param>
    public static KafkaBuilder AddKeyedKafkaClient(
        this IHostApplicationBuilder builder,
        string name,
        Action<KafkaClientOptions>? configure = null
    ) =>
        AddConnection(
            builder,
            key: name,
            connectionName: name,
            $"{SectionName}:{ConfigurationKeys.KeyedClients}:{name}",
            configure
        );

    /// <summary>
    /// Adds a check that a broker responds and that no hosted consumer has stopped because of an error.
    /// </summary>
    /// <param name="failureStatus">The status to report otherwise. Null is unhealthy.</param>
    /// <param name="timeout">How long to wait for a broker. Null is 5 seconds.</param>
    public static IHealthChecksBuilder AddKafka(
        this IHealthChecksBuilder builder,
        string name = "kafka",
        HealthStatus? failureStatus = null,
        IEnumerable<string>? tags = null,
        TimeSpan? timeout = null
    ) => AddCheck(builder, key: null, name, failureStatus, tags, timeout);

    /// <summary>Adds the health check for a keyed client and its hosted consumers.</summary>
    /// <param name="name">The name of the check. Null is <c>kafka-KEY</c>.</param>
    public static IHealthChecksBuilder AddKeyedKafka(
        this IHealthChecksBuilder builder,
        string key,
        string? name = null,
        HealthStatus? failureStatus = null,
        IEnumerable<string>? tags = null,
        TimeSpan? timeout = null
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(key);
        return AddCheck(builder, key, name ?? $"kafka-{key}", failureStatus, tags, timeout);
    }

    private static IHealthChecksBuilder AddCheck(
        IHealthChecksBuilder builder,
        string? key,
        string name,
        HealthStatus? failureStatus,
        IEnumerable<string>? tags,
        TimeSpan? timeout
    )
    {
        ArgumentNullException.ThrowIfNull(builder);
        var limit = timeout ?? TimeSpan.FromSeconds(5);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(limit, TimeSpan.Zero, nameof(timeout));
        builder.Services.AddConsumerStatus(key);
        return builder.Add(new HealthCheckRegistration(name, Create, failureStatus, tags));

        KafkaHealthCheck Create(IServiceProvider services) =>
            new(
                services.GetClientService<IKafkaClient>(key),
                services.GetClientService<ConsumerFailures>(key),
                services.GetClientService<ConsumerOutages>(key),
                services.GetClientService<PausedGroups>(key),
                limit
            );
    }

    private static KafkaBuilder AddConnection(
        IHostApplicationBuilder builder,
        string? key,
        string connectionName,
        string section,
        Action<KafkaClientOptions>? configure
    )
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(connectionName);
        return ClientRegistration.Add(builder.Services, key, connectionName, Configure);

        void Configure(KafkaClientOptions options)
        {
            // An earlier registration of the same client may already have set an address.
            var inherited = options.BootstrapServers;
            var connection = builder.Configuration.GetConnectionString(connectionName);
            var bind = CreateBinder(builder.Configuration.GetSection(section));
            bind(options);
            options.BootstrapServers = connection ?? options.BootstrapServers;
            configure?.Invoke(options);

            // Warn if this call names a connection that is not configured, and so silently uses the earlier address.
            var hasOwnAddress = (connection ?? builder.Configuration[$"{section}:BootstrapServers"]) is not null;
            var keepsInheritedAddress =
                !hasOwnAddress && !string.IsNullOrEmpty(inherited) && inherited == options.BootstrapServers;
            if (keepsInheritedAddress)
                options.Warnings.Add(
                    $"There is no connection string {connectionName}, so the Kafka client keeps the address {inherited}."
                );

            WarnOfIgnoredSecurity(builder.Configuration, key, section, options);
        }
    }

    /// <summary>
    /// Warns if the <c>Kafka</c> section has security settings and a keyed client has no protocol of its own. A keyed
    /// client inherits nothing from that section, so it would connect in plaintext.
    /// </summary>
    private static void WarnOfIgnoredSecurity(
        IConfiguration configuration,
        string? key,
        string section,
        KafkaClientOptions options
    )
    {
        var hasSharedSecurity = Exists($"{SectionName}:Security") || Exists($"{SectionName}:SecurityProtocol");
        var hasProtocol =
            Exists($"{section}:Security:Protocol")
            || Exists($"{section}:SecurityProtocol")
            || options.Security.Protocol != default;
        if (key is not null && hasSharedSecurity && !hasProtocol)
            options.Warnings.Add(
                $"{SectionName}:Security has no effect on the keyed client {key}. Set {section}:Security:Protocol."
            );

        bool Exists(string path) => configuration.GetSection(path).Exists();
    }

    /// <summary>Returns a callback that runs the first one and then the second, if there is one.</summary>
    private static Action<KafkaClientOptions> Chain(
        Action<KafkaClientOptions> first,
        Action<KafkaClientOptions>? second
    ) => first + second;

    private static Action<KafkaClientOptions> CreateBinder(IConfiguration configuration)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        return options =>
        {
            var section = configuration.GetSection(SectionName);
            ConfigurationKeys.Bind(section.Exists() ? section : configuration, options);
        };
    }
}
