using Ottla.Log.Segments;
using Ottla.Protocol.Primitives;

namespace Ottla.Log.Producers;

/// <summary>
/// The transactions that hold back a partition's last stable offset: those that are open, and those whose marker is not
/// below the high watermark yet. Thread-safe.
/// </summary>
internal sealed class UnstableTransactions
{
    private readonly Lock _lock = new();
    private readonly SortedSet<long> _openFirstOffsets = [];

    /// <summary>Sorted by marker offset.</summary>
    private readonly List<CompletedTransaction> _unreplicated = [];

    /// <summary>The first offset of the earliest transaction; null if there is none.</summary>
    public Offset? FirstOffset
    {
        get
        {
            lock (_lock)
            {
                var firstOffset = FirstOpenOffset ?? long.MaxValue;
                foreach (var completed in _unreplicated)
                    firstOffset = Math.Min(firstOffset, completed.FirstOffset);
                return firstOffset == long.MaxValue ? null : new Offset(firstOffset);
            }
        }
    }

    /// <summary>The caller must hold the lock.</summary>
    private long? FirstOpenOffset => _openFirstOffsets.Count > 0 ? _openFirstOffsets.Min : null;

    public void Open(long firstOffset)
    {
        lock (_lock)
            _openFirstOffsets.Add(firstOffset);
    }

    public CompletedTransaction Complete(long producerId, long firstOffset, long markerOffset, bool isAborted)
    {
        lock (_lock)
        {
            _openFirstOffsets.Remove(firstOffset);

            // The transaction index stores the last stable offset as it will be once this marker is replicated.
            var lastStableOffset = FirstOpenOffset ?? (markerOffset + 1);
            var completed = new CompletedTransaction(
                producerId,
                firstOffset,
                markerOffset,
                lastStableOffset,
                isAborted
            );
            _unreplicated.Add(completed);
            return completed;
        }
    }

    /// <summary>Removes the markers from this offset on, and replaces the open transactions.</summary>
    public void RollBack(long fromOffset, IEnumerable<long> openFirstOffsets)
    {
        lock (_lock)
        {
            _openFirstOffsets.Clear();
            _openFirstOffsets.UnionWith(openFirstOffsets);
            _unreplicated.RemoveAll(completed => completed.MarkerOffset >= fromOffset);
        }
    }

    public Offset LastStableOffset(Offset highWatermark)
    {
        lock (_lock)
        {
            RemoveReplicated(highWatermark);
            return Offset.Min(highWatermark, FirstOffset ?? highWatermark);
        }
    }

    public void RemoveReplicated(Offset highWatermark)
    {
        lock (_lock)
        {
            var count = 0;
            while (count < _unreplicated.Count && _unreplicated[count].MarkerOffset < highWatermark.Value)
                count++;
            _unreplicated.RemoveRange(0, count);
        }
    }
}
