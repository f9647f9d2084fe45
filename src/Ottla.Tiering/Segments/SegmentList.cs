using Ottla.Log;
using Ottla.Log.Checkpoints;
using Ottla.Protocol.Primitives;

namespace Ottla.Tiering.Segments;

/// <summary>A replica's history: which leader epoch wrote each of its offsets. Two logs with the same epoch at an offset are equal up to there.</summary>
internal readonly record struct Lineage(IReadOnlyList<EpochStart> Epochs, long End)
{
    public static Lineage Of(PartitionLog log) => new(log.EpochStarts, log.LogEndOffset.Value);

    /// <summary>The epoch at an offset, none if it is before the first, and where the next epoch begins.</summary>
    public static (LeaderEpoch Epoch, long Next) At(IReadOnlyList<EpochStart> epochs, long offset)
    {
        var next = Search.FirstAbove(epochs, offset, static entry => entry.StartOffset.Value);
        return (next == 0 ? LeaderEpoch.None : epochs[next - 1].Epoch, next < epochs.Count ? epochs[next].StartOffset.Value : long.MaxValue);
    }

    /// <summary>The offset up to which a segment, from <paramref name="offset"/> on, has the same records as this replica.</summary>
    /// <remarks>Offsets before the first known epoch match anything: the epoch file was lost, and the remote records are all there is.</remarks>
    public long SharedEnd(RemoteSegment segment, long offset)
    {
        var end = Math.Min(segment.NextOffset, End);
        while (offset < end)
        {
            var (ours, theirs) = (At(Epochs, offset), At(segment.Epochs, offset));
            if (ours.Epoch != LeaderEpoch.None && ours.Epoch != theirs.Epoch) break;
            offset = Math.Min(end, Math.Min(ours.Next, theirs.Next));
        }

        return offset;
    }
}

/// <summary>The part of a remote segment that belongs to a replica's history. After an unclean election it can end before the segment does.</summary>
internal readonly record struct SegmentPart(RemoteSegment Segment, long From, long End);

/// <summary>The remote segments of one partition at one moment. Immutable. Copies made by different leaders can overlap.</summary>
internal sealed class SegmentList
{
    public static readonly SegmentList Empty = new([]);

    private readonly RemoteSegment[] _finished;

    /// <summary>For each finished segment, the highest end of it and all before it: it bounds the search among overlapping ones.</summary>
    private readonly long[] _reach;

    public SegmentList(IEnumerable<RemoteSegment> segments)
    {
        All = [.. segments.OrderBy(static segment => segment.FirstOffset)];
        _finished = [.. All.Where(static segment => segment.State == SegmentState.CopyFinished)];
        _reach = new long[_finished.Length];
        for (var i = 0; i < _finished.Length; i++)
        {
            _reach[i] = Math.Max(_finished[i].NextOffset, i == 0 ? 0 : _reach[i - 1]);
            FinishedBytes += _finished[i].Bytes;
        }
    }

    /// <summary>In every state, by first offset.</summary>
    public IReadOnlyList<RemoteSegment> All { get; }

    public IReadOnlyList<RemoteSegment> Finished => _finished;

    public long FinishedBytes { get; }

    /// <summary>Null if the segment is unknown or deleted. Searches from the end, where a running copy is.</summary>
    public SegmentState? StateOf(Uuid id) => All.LastOrDefault(segment => segment.Id == id)?.State;

    /// <summary>The committed copy of an offset that reaches furthest; null if there is none.</summary>
    public SegmentPart? Find(long offset, in Lineage lineage)
    {
        SegmentPart? best = null;
        for (var i = FirstAfter(offset) - 1; i >= 0 && _reach[i] > offset; i--)
        {
            var end = lineage.SharedEnd(_finished[i], offset);
            if (end > (best?.End ?? offset)) best = new(_finished[i], offset, end);
        }

        return best;
    }

    /// <summary>The copies that follow each other without a gap from an offset on.</summary>
    public IEnumerable<SegmentPart> Chain(long offset, Lineage lineage)
    {
        for (; Find(offset, lineage) is { } part; offset = part.End) yield return part;
    }

    /// <summary>The first offset at or after <paramref name="offset"/> that has no committed copy.</summary>
    public long CopiedEnd(long offset, in Lineage lineage)
    {
        while (Find(offset, lineage) is { } part) offset = part.End;
        return offset;
    }

    /// <summary>The first offset at or after <paramref name="offset"/> that has a committed copy; null if none has.</summary>
    public long? FirstCopied(long offset, in Lineage lineage)
    {
        if (Find(offset, lineage) is not null) return offset;
        foreach (var segment in _finished.AsSpan(FirstAfter(offset)))
        {
            if (lineage.SharedEnd(segment, segment.FirstOffset) > segment.FirstOffset) return segment.FirstOffset;
        }

        return null;
    }

    private int FirstAfter(long offset) => Search.FirstAbove(_finished, offset, static segment => segment.FirstOffset);
}
