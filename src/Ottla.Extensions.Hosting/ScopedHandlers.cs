using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Ottla.Client;

namespace Ottla.Extensions.Hosting;

/// <summary>Turns a handler class into a delegate that resolves it from the scope of each attempt.</summary>
internal static class ScopedHandlers
{
    public static Func<KafkaRecord<TKey, TValue>, IServiceProvider, CancellationToken, Task> Register<
        TKey,
        TValue,
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler
    >(IServiceCollection services)
        where THandler : class, IKafkaHandler<TKey, TValue>
    {
        services.TryAddScoped<THandler>();
        return static (record, scope, cancellationToken) =>
            scope.GetRequiredService<THandler>().HandleAsync(record, cancellationToken);
    }
}
