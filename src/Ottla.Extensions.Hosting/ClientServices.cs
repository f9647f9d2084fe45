using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Ottla.Extensions.Hosting;

/// <summary>
/// The services of one client. The client without a key also works in a container that has no keyed services.
/// </summary>
internal static class ClientServices
{
    public static T GetClientService<T>(this IServiceProvider services, string? key)
        where T : notnull => key is null ? services.GetRequiredService<T>() : services.GetRequiredKeyedService<T>(key);

    /// <summary>Registers what hosted consumers share with the health check and with the application.</summary>
    public static void AddConsumerStatus(this IServiceCollection services, string? key)
    {
        services.TryAddKeyedSingleton<ConsumerFailures>(key);
        services.TryAddKeyedSingleton<ConsumerOutages>(key);
        services.TryAddKeyedSingleton(key, (provider, _) =>
        {
            var handlers = provider.GetServices<HandlerTopics>().Where(handler => handler.ClientKey == key);
            return new PausedGroups([.. handlers.Select(handler => handler.GroupId)]);
        });
        services.TryAddKeyedSingleton<IKafkaConsumerControl>(key, (provider, _) =>
            provider.GetClientService<PausedGroups>(key)
        );
    }
}
