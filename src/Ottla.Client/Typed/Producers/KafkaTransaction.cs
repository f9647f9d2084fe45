using Ottla.Client.Consuming.Groups;
using Ottla.Client.Producing;

namespace Ottla.Client;

/// <summary>One transaction of a <see cref="KafkaProducer{TKey, TValue}"/>. One caller at a time.</summary>
/// <param name="serializing">The records that have not reached the producer yet.</param>
/// <param name="isProducerClosed">A closed producer cannot abort; the broker does that after the transaction's timeout.</param>
internal sealed class KafkaTransaction(
    Producer producer, TopicTurns serializing, DeliveryFailures failures, ClientContext context, Func<bool> isProducerClosed) : IKafkaTransaction
{
    private bool _hasEnded;

    public Task SendOffsetsAsync(GroupMetadata group, IReadOnlyDictionary<KafkaPartition, long> offsets, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(group);
        ThrowIfEnded();
        return producer.SendOffsets(KafkaPartition.ToProtocol(offsets), group, cancellationToken);
    }

    public async Task CommitAsync(CancellationToken cancellationToken = default)
    {
        ThrowIfEnded();
        await serializing.Placed.WaitAsync(cancellationToken).ConfigureAwait(false);
        await producer.CommitTransaction(cancellationToken).ConfigureAwait(false);
        _hasEnded = true;
    }

    public async Task AbortAsync(CancellationToken cancellationToken = default)
    {
        ThrowIfEnded();
        try
        {
            await serializing.Placed.WaitAsync(cancellationToken).ConfigureAwait(false);
            await producer.AbortTransaction(cancellationToken).ConfigureAwait(false);
            _hasEnded = true;
        }
        finally
        {
            failures.Take();
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_hasEnded || isProducerClosed()) return;
        using var limit = ClientContext.Limit(context.CloseTimeout, CancellationToken.None);
        try
        {
            await AbortAsync(limit.Token).ConfigureAwait(false);
        }
        catch (Exception failed) when (failed is BrokerException or OperationCanceledException)
        {
            // throwing would hide the exception that left the transaction open
            ClientLog.AbortFailed(context.Log, failed.Message);
            _hasEnded = true;
        }
    }

    private void ThrowIfEnded()
    {
        ObjectDisposedException.ThrowIf(isProducerClosed(), producer);
        if (_hasEnded) throw new InvalidOperationException("The transaction has already been committed or aborted.");
    }
}
