using Ottla.Client;

namespace Ottla.Extensions.Hosting;

/// <summary>Processes the records of a hosted consumer. Each attempt at a record gets a new service scope.</summary>
public interface IKafkaHandler<TKey, TValue>
{
    /// <summary>Processes one record. It is committed after this returns, and retried if this throws.</summary>
    /// <param name="cancellationToken">Cancelled only when the host's shutdown timeout has expired.</param>
    Task HandleAsync(KafkaRecord<TKey, TValue> record, CancellationToken cancellationToken);
}
