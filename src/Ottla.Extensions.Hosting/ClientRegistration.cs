using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Ottla.Client;
using Ottla.Client.Clusters;
using Ottla.Client.Settings;

namespace Ottla.Extensions.Hosting;

/// <summary>
/// Registers the dependency injection services of one Kafka client. An application may register the same client several
/// times, and all those calls configure the same options. This class detects a later call that accidentally points the
/// client at another cluster.
/// </summary>
/// <remarks>
/// Suppose that <c>AddKafka("a:9092")</c> is followed by <c>AddKafka("b:9092")</c>. The later address wins, and there
/// are two cases:
/// - The second call only replaces the address, as a test does. This counts as a deliberate override, and causes just a
/// warning.
/// - Both calls add producers or consumers, or they name different connection strings. The application then probably
/// meant two clients, and records for a could go to b. The client therefore works only after both addresses have
/// reported the same cluster ID.
/// </remarks>
internal sealed class ClientRegistration
{
    private readonly string? _key;
    private readonly List<KafkaBuilder> _builders = [];
    private string? _connectionName;

    private ClientRegistration(string? key) => _key = key;

    private string OptionsName => _key ?? Options.DefaultName;

    /// <param name="key">Null for the client without a key.</param>
    public static KafkaBuilder Add(
        IServiceCollection services,
        string? key,
        string? connectionName,
        Action<KafkaClientOptions> configure
    )
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(configure);
        var known = services.Select(service => service.ImplementationInstance).OfType<ClientRegistration>();
        var registration = known.FirstOrDefault(client => client._key == key)
            ?? new ClientRegistration(key).AddTo(services);
        return registration.Configure(services, connectionName, configure);
    }

    /// <summary>
    /// Warns if a later registration has added or changed bootstrap servers. If the two lists share no address and the
    /// change is not a deliberate override, the old list is kept in the options, so that the client can check that both
    /// belong to one cluster.
    /// </summary>
    private static void CheckServerChange(
        string? previousServers,
        KafkaClientOptions options,
        bool isDeliberateOverride
    )
    {
        var replaced = ParseAddresses(previousServers);
        var current = ParseAddresses(options.BootstrapServers);
        if (replaced.Count == 0 || replaced.IsSupersetOf(current))
            return;
        var problem =
            $"A later registration redirects the Kafka client from {previousServers} to {options.BootstrapServers}.";
        if (isDeliberateOverride)
        {
            options.ReplacedServers.Clear();
        }
        else if (!replaced.Overlaps(current))
        {
            options.ReplacedServers.Add(previousServers!);
            problem += " The client works only after both addresses have reported the same cluster ID.";
        }

        options.Warnings.Add($"{problem} {SameClusterCheck.Advice}");
    }

    /// <summary>
    /// Parses a bootstrap server list. Returns an empty set for an invalid list, which options validation reports
    /// unless a later registration replaces it.
    /// </summary>
    private static HashSet<string> ParseAddresses(string? servers)
    {
        try
        {
            return BootstrapServers
                .Parse(servers ?? "")
                .Select(address => $"{address}")
                .ToHashSet(StringComparer.OrdinalIgnoreCase);
        }
        catch (SettingException)
        {
            return [];
        }
    }

    /// <summary>
    /// Creates the time limit for closing that all clients share. It starts when the host begins to stop.
    /// </summary>
    private static ShutdownBudget CreateShutdownBudget(IServiceProvider provider)
    {
        var budget = new ShutdownBudget(provider.GetRequiredService<ClientPlatform>().Time);
        provider.GetService<IHostApplicationLifetime>()?.ApplicationStopping.Register(budget.Begin);
        return budget;
    }

    private ClientRegistration AddTo(IServiceCollection services)
    {
        services.AddSingleton(this);
        services.TryAddEnumerable(
            ServiceDescriptor.Singleton<IValidateOptions<KafkaClientOptions>, OptionsValidator>()
        );
        services.TryAddSingleton(ClientPlatform.System);
        services.TryAddSingleton(CreateShutdownBudget);
        services.TryAddKeyedSingleton(_key, (provider, _) => CreateClient(provider));
        services.TryAddKeyedSingleton<IKafkaClient>(_key, (provider, _) =>
            provider.GetClientService<KafkaClient>(_key)
        );
        services.TryAddKeyedSingleton(_key, (provider, _) => provider.GetClientService<IKafkaClient>(_key).Admin);
        services.AddConsumerStatus(_key);
        services.TryAddKeyedSingleton<ShareGroupStartupWaiter>(_key);
        return this;
    }

    private KafkaClient CreateClient(IServiceProvider provider)
    {
        var options = _key is null
            ? provider.GetRequiredService<IOptions<KafkaClientOptions>>().Value
            : provider.GetRequiredService<IOptionsMonitor<KafkaClientOptions>>().Get(_key);
        return new KafkaClient(
            options,
            provider.GetService<ILoggerFactory>(),
            provider.GetRequiredService<ShutdownBudget>(),
            provider.GetRequiredService<ClientPlatform>()
        );
    }

    private KafkaBuilder Configure(
        IServiceCollection services,
        string? connectionName,
        Action<KafkaClientOptions> configure
    )
    {
        var hasOtherConnectionName =
            connectionName is not null
            && _connectionName is not null
            && !_connectionName.Equals(connectionName, StringComparison.OrdinalIgnoreCase);
        _connectionName = connectionName ?? _connectionName;
        // A copy, because the callback below runs later, when further registrations may have been added.
        var earlierBuilders = _builders.ToList();
        var builder = new KafkaBuilder(services, _key);
        _builders.Add(builder);
        services
            .AddOptions<KafkaClientOptions>(OptionsName)
            .ValidateOnStart()
            .Configure(options =>
            {
                var previousServers = options.BootstrapServers;
                configure(options);
                if (earlierBuilders.Count == 0)
                    return;

                var isUsedBySeveralRegistrations =
                    builder.HasProducerOrConsumer && earlierBuilders.Exists(other => other.HasProducerOrConsumer);
                var isDeliberateOverride = !hasOtherConnectionName && !isUsedBySeveralRegistrations;
                CheckServerChange(previousServers, options, isDeliberateOverride);
            });
        return builder;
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
                var client = string.IsNullOrEmpty(name) ? "" : $"Kafka client {name}: ";
                return ValidateOptionsResult.Fail(string.Join(' ', [client + invalid.Message, .. options.Warnings]));
            }
        }
    }
}
