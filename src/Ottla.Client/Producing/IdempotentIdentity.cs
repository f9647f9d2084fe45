using Ottla.Protocol.Primitives;

namespace Ottla.Client.Producing;

/// <summary>The producer ID and epoch of an idempotent producer without transactions. Thread-safe.</summary>
/// <remarks>
/// A failed batch leaves a gap in its partition's sequence numbers. The producer then raises its epoch, with which the
/// sequence numbers start again (KIP-360). That needs no request, so other partitions do not wait.
/// </remarks>
internal sealed class IdempotentIdentity
{
    private readonly Lock _lock = new();
    private ProducerIdAndEpoch _current = ProducerIdAndEpoch.None;
    private volatile bool _needsProducerId = true;

    /// <summary>Whether InitProducerId must succeed first: at the start, and when the epochs are used up.</summary>
    public bool NeedsProducerId => _needsProducerId;

    public ProducerIdAndEpoch Current
    {
        get
        {
            lock (_lock)
                return _current;
        }
    }

    public void Assign(ProducerIdAndEpoch identity)
    {
        Invariant.That(_needsProducerId);
        lock (_lock)
        {
            _current = identity;
            _needsProducerId = false;
        }
    }

    /// <param name="batchIdentity">None if the batch was never sent, which leaves no gap.</param>
    public void OnBatchFailed(ProducerIdAndEpoch batchIdentity)
    {
        lock (_lock)
        {
            if (batchIdentity.IsNone || batchIdentity != _current)
                return;
            if (_current.Epoch == short.MaxValue)
                _needsProducerId = true;
            else
                _current = _current with { Epoch = (short)(_current.Epoch + 1) };
        }
    }
}
