using System.Runtime.InteropServices;
using Ottla.Log.Producers;
using Ottla.Log.Segments;
using Ottla.Protocol.Primitives;

namespace Ottla.Log.Appending;

/// <summary>The batches that one append has accepted but not yet written.</summary>
/// <remarks>
/// Owned by one append at a time. <see cref="StagedAppendPool"/> caches it for the next, so that an append allocates
/// nothing.
/// </remarks>
internal sealed class StagedAppend
{
    public List<ReadOnlyMemory<byte>> Buffers { get; } = [];

    public List<AcceptedBatch> Batches { get; } = [];

    /// <summary>
    /// Restores the producer state if the write fails. The accepted batches have already been applied to that state.
    /// </summary>
    public ProducerUndo Undo { get; } = new();

    public int Bytes { get; private set; }

    /// <summary>The offset after the last accepted batch.</summary>
    public long NextOffset { get; private set; }

    /// <summary>The highest leader epoch in the log and the accepted batches.</summary>
    public LeaderEpoch LatestEpoch { get; private set; }

    public void Begin(long logEndOffset, LeaderEpoch latestEpoch)
    {
        Reset(logEndOffset);
        LatestEpoch = latestEpoch;
    }

    /// <summary>Clears the staged batches and continues at the given log end offset.</summary>
    public void Reset(long logEndOffset)
    {
        Buffers.Clear();
        Batches.Clear();
        Undo.Begin(logEndOffset);
        Bytes = 0;
        NextOffset = logEndOffset;
    }

    public void Add(ReadOnlyMemory<byte> bytes, in AcceptedBatch batch)
    {
        Invariant.That(batch.BaseOffset >= NextOffset && batch.LastOffset >= batch.BaseOffset);
        if (!TryExtendLastBuffer(bytes))
            Buffers.Add(bytes);
        Batches.Add(batch);
        Bytes += bytes.Length;
        NextOffset = batch.LastOffset + 1;
        if (batch.LeaderEpoch > LatestEpoch)
            LatestEpoch = batch.LeaderEpoch;
    }

    /// <summary>A follower's batches are adjacent in its fetch response, so they are written as one buffer.</summary>
    private bool TryExtendLastBuffer(ReadOnlyMemory<byte> bytes)
    {
        if (Buffers.Count == 0 || !MemoryMarshal.TryGetArray(Buffers[^1], out var last))
            return false;
        var isAdjacent =
            MemoryMarshal.TryGetArray(bytes, out var next)
            && next.Array == last.Array
            && next.Offset == last.Offset + last.Count;
        if (isAdjacent)
            Buffers[^1] = last.Array.AsMemory(last.Offset, last.Count + next.Count);
        return isAdjacent;
    }

    /// <summary>What is needed to index a batch once it is written.</summary>
    /// <param name="Index">The batch's position among all batches of the append, including rejected ones.</param>
    /// <param name="CompletedTransaction">
    /// The transaction that the batch ends, if it is a commit or abort marker.
    /// </param>
    internal readonly record struct AcceptedBatch(
        int Index,
        long BaseOffset,
        long LastOffset,
        LeaderEpoch LeaderEpoch,
        CompletedTransaction? CompletedTransaction
    );
}

/// <summary>Keeps one <see cref="StagedAppend"/> for each thread between appends.</summary>
internal static class StagedAppendPool
{
    [ThreadStatic]
    private static StagedAppend? _cached;

    public static StagedAppend Rent()
    {
        var staged = _cached ?? new();
        _cached = null;
        return staged;
    }

    public static void Return(StagedAppend staged)
    {
        // Drop all references to the request's memory.
        staged.Reset(0);
        _cached = staged;
    }
}
