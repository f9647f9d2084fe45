using Ottla.Protocol.Extensions;
using Ottla.Runtime.Capacity;

namespace Ottla.Broker.Producing;

/// <summary>
/// Bounds the codecs that run for produced batches, by the processors and by the memory. Thread-safe.
/// </summary>
/// <remarks>
/// A thread that computes for long looks blocked, so the node would start another one for each producer. A request
/// without a slot waits in order, and without a thread. Small batches have slots of their own, so they do not wait
/// behind large ones. A slot's holder only computes, so no disk or client can keep it.
/// </remarks>
internal sealed class CodecSlots(MemoryLedger memory, TimeProvider time, int processors)
{
    /// <summary>Such a batch takes less than a millisecond.</summary>
    private const int SmallWorkBytesMax = 512 << 10;

    /// <summary>There are two for each processor, so that a preempted thread leaves no processor idle.</summary>
    private readonly ByteSemaphore _smallSlots = new(
        Math.Clamp(memory.Budget.CodecBytes / SmallWorkBytesMax, 1, 2 * processors)
    );
    private readonly ByteSemaphore _largeWorkBytes = new(memory.Budget.CodecBytes);

    /// <summary>
    /// A request takes an estimate before its first slot. It keeps the real size until its batches are appended.
    /// </summary>
    public ByteSemaphore RecompressedBytes { get; } = memory.CreateShare(memory.Budget.RecompressedBytes);

    /// <summary>An estimate can be far too high. With this limit, it does not wait for every earlier request.</summary>
    public long EstimateBytesMax => memory.Budget.RecompressedBytes / 2;

    public ByteSemaphore.Lease? TryTake(long workingBytes)
    {
        var (slots, amount) = SlotsFor(workingBytes);
        return slots.TryTake(amount);
    }

    public ValueTask<ByteSemaphore.Lease> Take(long workingBytes, CancellationToken cancellation)
    {
        var (slots, amount) = SlotsFor(workingBytes);
        return WaitFor(slots, amount, cancellation);
    }

    public ValueTask<ByteSemaphore.Lease> TakeRecompressedBytes(long bytes, CancellationToken cancellation) =>
        WaitFor(RecompressedBytes, bytes, cancellation);

    private async ValueTask<ByteSemaphore.Lease> WaitFor(
        ByteSemaphore share,
        long amount,
        CancellationToken cancellation
    )
    {
        var startedAt = time.GetTimestamp();
        try
        {
            return await share.Take(amount, cancellation).ConfigureAwait(false);
        }
        finally
        {
            memory.Shortages.RecordWait(MemoryUse.Recompression, startedAt);
        }
    }

    private (ByteSemaphore Slots, long Amount) SlotsFor(long workingBytes) =>
        workingBytes <= SmallWorkBytesMax
            ? (_smallSlots, 1)
            : (_largeWorkBytes, Math.Max(workingBytes, memory.Budget.CodecBytes / processors));
}
