using Ottla.Protocol.Primitives;

namespace Ottla.Client.Producing;

/// <summary>The sends that began between two flushes. The accumulator's lock guards it.</summary>
internal sealed class FlushGeneration(long number)
{
    public long Number => number;

    /// <summary>The number of its sends that are not queued yet, plus that of its incomplete batches.</summary>
    public int PendingCount { get; set; }

    /// <summary>Null until a flush ends the generation.</summary>
    public TaskCompletionSource? Flushed { get; set; }

    public bool IsFlushing => Flushed is not null;
}

/// <summary>
/// Lets a flush wait for exactly the sends that began before it, so that it also ends beside steady sends. The
/// accumulator's lock guards it.
/// </summary>
/// <remarks>
/// A flush ends the current generation, and completes when that generation and all earlier ones have nothing pending.
/// A batch with records of several generations therefore needs to count only in the oldest. Only a generation with a
/// pending send or batch is queued, and a flush that adds nothing to wait for shares the task of the previous one.
/// </remarks>
internal sealed class FlushTracker
{
    private readonly Queue<FlushGeneration> _flushing = new();
    private Task _lastFlush = Task.CompletedTask;

    public FlushGeneration Current { get; private set; } = new(0);

    /// <summary>Makes a batch count in the generation of its new record, unless it counts in an older one.</summary>
    public void AddRecord(ProducerBatch batch, FlushGeneration generation)
    {
        var previous = batch.Generation;
        if (previous is not null && previous.Number <= generation.Number)
            return;
        batch.Generation = generation;
        generation.PendingCount++;
        if (previous is not null)
            Release(previous);
    }

    /// <summary>Ends one pending send or batch, and completes the flushes that have nothing left to wait for.</summary>
    public void Release(FlushGeneration generation)
    {
        Invariant.That(generation.PendingCount > 0);
        generation.PendingCount--;
        while (_flushing.TryPeek(out var oldest) && oldest.PendingCount == 0)
            _flushing.Dequeue().Flushed!.SetResult();
    }

    public Task Flush()
    {
        if (Current.PendingCount == 0)
            return _lastFlush;
        Current.Flushed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _lastFlush = Current.Flushed.Task;
        _flushing.Enqueue(Current);
        Current = new FlushGeneration(Current.Number + 1);
        return _lastFlush;
    }
}
