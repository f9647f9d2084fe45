using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Ottla.Client;
using Ottla.Client.Settings;
using Ottla.Extensions.Hosting;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Registers Ottla's Kafka client with dependency injection.</summary>
public static class KafkaServiceCollectionExtensions
{
    private const string SectionName = "Kafka";

    /// <summary>Registers <see cref="KafkaClient"/>, <see cref="IKafkaClient"/> and <see cref="IKafkaAdmin"/> as singletons.</summary>
    /// <remarks>The options are validated when the host starts. A further call configures the same client.</remarks>
    public static KafkaBuilder AddKafka(this IServiceCollection services, Action<KafkaClientOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(configure);
        services.AddOptions<KafkaClientOptions>().Configure(configure).ValidateOnStart();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IValidateOptions<KafkaClientOptions>, OptionsValidator>());
        services.TryAddSingleton(provider =>
            new KafkaClient(provider.GetRequiredService<IOptions<KafkaClientOptions>>().Value, provider.GetService<ILoggerFactory>()));
        services.TryAddSingleton<IKafkaClient>(provider => provider.GetRequiredService<KafkaClient>());
        services.TryAddSingleton(provider => provider.GetRequiredService<IKafkaClient>().Admin);
        services.TryAddSingleton<ConsumerFailures>();
        return new KafkaBuilder(services);
    }

    /// <summary>Registers the client for brokers that are given as `host:port,host:port`.</summary>
    public static KafkaBuilder AddKafka(this IServiceCollection services, string bootstrapServers, Action<KafkaClientOptions>? configure = null) =>
        services.AddKafka(options =>
        {
            options.BootstrapServers = bootstrapServers;
            configure?.Invoke(options);
        });

    /// <summary>Registers the client with <see cref="KafkaClientOptions"/> from configuration.</summary>
    /// <param name="configuration">The section with the options, or the whole configuration if it has a section `Kafka`.</param>
    /// <param name="configure">Runs after the options are bound.</param>
    public static KafkaBuilder AddKafka(this IServiceCollection services, IConfiguration configuration, Action<KafkaClientOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        return services.AddKafka(options =>
        {
            var section = configuration.GetSection(SectionName);
            (section.Exists() ? section : configuration).Bind(options);
            configure?.Invoke(options);
        });
    }

    /// <summary>Registers the client with the options of the section `Kafka`, and the brokers of a connection string such as Aspire provides.</summary>
    /// <param name="connectionName">The name under `ConnectionStrings`. If there is none, `Kafka:BootstrapServers` applies.</param>
    public static KafkaBuilder AddKafkaClient(this IHostApplicationBuilder builder, string connectionName, Action<KafkaClientOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(connectionName);
        return builder.Services.AddKafka(builder.Configuration.GetSection(SectionName), options =>
        {
            options.BootstrapServers = builder.Configuration.GetConnectionString(connectionName) ?? options.BootstrapServers;
            configure?.Invoke(options);
        });
    }

    /// <summary>Adds a check that a broker responds and that no hosted consumer has stopped because of an error.</summary>
    /// <param name="failureStatus">The status to report otherwise. Null is unhealthy.</param>
    /// <param name="timeout">How long to wait for a broker. Null is 5 seconds.</param>
    public static IHealthChecksBuilder AddKafka(
        this IHealthChecksBuilder builder, string name = "kafka", HealthStatus? failureStatus = null, IEnumerable<string>? tags = null,
        TimeSpan? timeout = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var limit = timeout ?? TimeSpan.FromSeconds(5);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(limit, TimeSpan.Zero, nameof(timeout));
        builder.Services.TryAddSingleton<ConsumerFailures>();
        return builder.Add(new HealthCheckRegistration(
            name, services => new KafkaHealthCheck(services.GetRequiredService<IKafkaClient>(), services.GetRequiredService<ConsumerFailures>(), limit),
            failureStatus, tags));
    }

    private sealed class OptionsValidator : IValidateOptions<KafkaClientOptions>
    {
        public ValidateOptionsResult Validate(string? name, KafkaClientOptions options)
        {
            try
            {
                options.Validate();
                return ValidateOptionsResult.Success;
            }
            catch (SettingException invalid)
            {
                return ValidateOptionsResult.Fail(invalid.Message);
            }
        }
    }
}
