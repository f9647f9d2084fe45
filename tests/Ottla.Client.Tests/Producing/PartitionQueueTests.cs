using Ottla.Client.Producing;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Tests.Producing;

public sealed class PartitionQueueTests
{
    private static readonly ProducerIdAndEpoch First = new(new ProducerId(7), 0);
    private static readonly ProducerIdAndEpoch Second = new(new ProducerId(8), 0);

    private readonly PartitionQueue _queue = new(new TopicPartition("t", 0));

    [Fact]
    public void The_first_batch_is_sent_alone_and_sequences_are_consecutive()
    {
        Add(3, batchBytes: 1);
        var one = _queue.Dequeue(First);
        Assert.True(_queue.MustWaitForInFlight(First));
        _queue.CompleteAttempt(one, isWritten: true);
        var two = _queue.Dequeue(First);
        Assert.Equal((0, 1), (one.BaseSequence, two.BaseSequence));
    }

    [Fact]
    public void A_batch_that_is_sent_again_keeps_producer_and_sequence_even_after_a_new_identity()
    {
        Add(2, batchBytes: 1);
        var batch = _queue.Dequeue(First);
        _queue.Requeue(batch, split: false);
        var retried = _queue.Dequeue(Second);
        Assert.Same(batch, retried);
        Assert.Equal((First, 0), (retried.Identity, retried.BaseSequence));
        _queue.CompleteAttempt(retried, isWritten: true);
        var next = _queue.Dequeue(Second);
        Assert.Equal((Second, 0), (next.Identity, next.BaseSequence));
    }

    [Fact]
    public void An_oversized_batch_is_split_in_half_and_retried_with_the_same_sequences()
    {
        Add(5, batchBytes: 1_000_000);
        var whole = _queue.Dequeue(First);
        _queue.Requeue(whole, split: true);
        var one = _queue.Dequeue(First);
        _queue.CompleteAttempt(one, isWritten: true);
        var two = _queue.Dequeue(First);
        Assert.Equal((2, 0, 3, 2), (one.Records.Count, one.BaseSequence, two.Records.Count, two.BaseSequence));
    }

    [Fact]
    public void A_batch_lingers_unless_it_is_full_or_flushed()
    {
        Add(1, batchBytes: 1_000_000);
        Assert.False(_queue.IsReady(now: 9, lingerTicks: 10, isFlushing: false));
        Assert.True(_queue.IsReady(now: 10, lingerTicks: 10, isFlushing: false));
        Assert.True(_queue.IsReady(now: 0, lingerTicks: 10, isFlushing: true));
        Add(1, batchBytes: 1);
        Assert.True(_queue.IsReady(now: 0, lingerTicks: 10, isFlushing: false));
    }

    [Fact]
    public void Five_batches_can_be_in_flight_after_the_first_acknowledgement_but_only_one_without_idempotence()
    {
        Assert.Equal([1, 2, 3, 4, 5], FillInFlightWindow(First).Select(batch => batch.BaseSequence));
        Assert.Single(new PartitionQueueTests().FillInFlightWindow(ProducerIdAndEpoch.None));
    }

    [Fact]
    public void After_a_failure_batches_are_retried_in_order_one_at_a_time()
    {
        foreach (var batch in FillInFlightWindow(First))
            _queue.Requeue(batch, split: false);
        _queue.Requeue(_queue.Dequeue(First), split: false);
        for (var sequence = 1; sequence <= 5; sequence++)
        {
            var retried = _queue.Dequeue(First);
            Assert.Equal((sequence, true), (retried.BaseSequence, _queue.MustWaitForInFlight(First)));
            _queue.CompleteAttempt(retried, isWritten: true);
        }
    }

    [Fact]
    public void Batches_rejected_after_a_failed_batch_get_sequences_of_the_new_producer_identity()
    {
        var inFlight = FillInFlightWindow(First);
        _queue.CompleteAttempt(inFlight[0], isWritten: false);
        foreach (var batch in inFlight.Skip(1))
        {
            batch.IsKnownUnwritten = true;
            _queue.Requeue(batch, split: false);
        }

        Assert.Same(inFlight[1], _queue.Dequeue(Second));
        Assert.Equal((Second, 0), (inFlight[1].Identity, inFlight[1].BaseSequence));
    }

    /// <summary>Completes one batch, then takes as many batches as may be in flight.</summary>
    private List<ProducerBatch> FillInFlightWindow(ProducerIdAndEpoch identity)
    {
        Add(9, batchBytes: 1);
        _queue.CompleteAttempt(_queue.Dequeue(identity), isWritten: true);
        var inFlight = new List<ProducerBatch>();
        while (!_queue.MustWaitForInFlight(identity))
            inFlight.Add(_queue.Dequeue(identity));
        return inFlight;
    }

    private void Add(int count, int batchBytes)
    {
        for (var i = 0; i < count; i++)
            _queue.Add(new PendingRecord(new ProducerRecord("t"), 0, 50, new DeliveryTask()), batchBytes, now: 0);
    }
}
