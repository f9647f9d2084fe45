using Ottla.Client;

namespace Ottla.Extensions.Hosting;

/// <summary>A handler as it was registered. A single record is passed to it as a batch of one.</summary>
/// <param name="ClientKey">Null for the client without a key.</param>
internal sealed record HostedHandler<TKey, TValue>(
    string? ClientKey,
    string GroupId,
    HandlerKind Kind,
    KafkaHandlerOptions<TKey, TValue> Options,
    IKafkaDeserializer<TValue>? ValueDeserializer,
    Func<IReadOnlyList<KafkaRecord<TKey, TValue>>, IServiceProvider, CancellationToken, Task> Handle
);
