using Ottla.Client.Producing;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Tests.Producing;

public sealed class IdempotentIdentityTests
{
    private readonly IdempotentIdentity _identity = new();

    [Fact]
    public void Failed_batches_of_one_epoch_raise_it_once()
    {
        _identity.Assign(InEpoch(0));
        _identity.OnBatchFailed(InEpoch(0));
        _identity.OnBatchFailed(InEpoch(0));
        Assert.Equal(InEpoch(1), _identity.Current);
        Assert.False(_identity.NeedsProducerId);
    }

    [Fact]
    public void A_batch_that_was_never_sent_changes_nothing()
    {
        _identity.OnBatchFailed(ProducerIdAndEpoch.None);
        Assert.Equal(ProducerIdAndEpoch.None, _identity.Current);
        _identity.Assign(InEpoch(0));
        _identity.OnBatchFailed(ProducerIdAndEpoch.None);
        Assert.Equal(InEpoch(0), _identity.Current);
    }

    [Fact]
    public void A_failure_in_the_last_epoch_needs_a_new_producer_id()
    {
        _identity.Assign(InEpoch(short.MaxValue));
        _identity.OnBatchFailed(InEpoch(short.MaxValue));
        Assert.True(_identity.NeedsProducerId);
    }

    private static ProducerIdAndEpoch InEpoch(short epoch) => new(new ProducerId(5), epoch);
}
