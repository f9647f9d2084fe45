using System.Runtime.InteropServices;
using Ottla.Client.Consuming;
using Ottla.Log.Compaction;
using Ottla.Protocol.Primitives;

namespace Ottla.Cli.Tools.Comparing;

/// <summary>How many keys differ between a leader and a follower.</summary>
/// <param name="ExampleOffset">
/// The offset of a value that only one of the two replicas serves, or null if no key differs.
/// </param>
internal readonly record struct KeyDifferences(
    long OnlyOnLeader,
    long OnlyOnFollower,
    long DifferentValues,
    Offset? ExampleOffset
);

/// <summary>
/// Compares the latest value of each key in two replicas by hash. A deleted key equals one that was never written.
/// </summary>
/// <remarks>
/// It does no I/O. In a pass, the caller adds all records of both replicas and then calls
/// <see cref="EndPassAndCheckIfDone"/>. To bound memory, a pass covers only the keys in one range of hashes, and that
/// range is halved whenever it has more than <c>keysMax</c> keys. The caller repeats passes until all ranges are
/// covered.
/// </remarks>
/// <param name="endOffset">
/// Keys that were written at or after this offset are skipped, because either replica may have compacted them.
/// </param>
internal sealed class LatestValueComparer(KeyHash hash, Offset endOffset, int keysMax)
{
    /// <summary>
    /// The value hash of a key that is deleted or was never written. Real hashes have their lowest bit set, so they are
    /// never 0.
    /// </summary>
    private const ulong Absent = 0;

    private readonly Dictionary<UInt128, Entry> _keys = [];

    // The inclusive range of key hashes (their low 64 bits) that this pass covers.
    private ulong _rangeFirst;
    private ulong _rangeLast = ulong.MaxValue;

    public KeyDifferences Differences { get; private set; }

    /// <summary>Takes the committed records of each replica in offset order.</summary>
    public void Add(in ConsumedRecord record, bool isLeader)
    {
        if (record.Key is not { } bytes)
            return;
        var keyHash = hash.Of(bytes.Span);
        if (!IsInCurrentRange(keyHash))
            return;
        ref var entry = ref CollectionsMarshal.GetValueRefOrAddDefault(_keys, keyHash, out _);
        var valueHash = HashOfValue(record.Value);
        if (isLeader)
            entry.LeaderValueHash = valueHash;
        else
            entry.FollowerValueHash = valueHash;

        var isTombstoneBeforeEnd = valueHash == Absent && record.Offset < endOffset;
        if (!isTombstoneBeforeEnd)
            entry.LatestOffset = Offset.Max(entry.LatestOffset, record.Offset);

        // The keys that no longer fit are dropped, and a later pass compares them.
        while (_keys.Count > keysMax)
            HalveRange();
    }

    /// <summary>
    /// Counts the differences of this pass. False if the replicas must be read again for the next range.
    /// </summary>
    public bool EndPassAndCheckIfDone()
    {
        foreach (var entry in _keys.Values)
        {
            if (entry.LeaderValueHash != entry.FollowerValueHash && entry.LatestOffset < endOffset)
                CountDifference(entry);
        }

        _keys.Clear();
        if (_rangeLast == ulong.MaxValue)
            return true;
        // Widths are powers of two and ranges are aligned, so the last range ends exactly at ulong.MaxValue.
        var width = _rangeLast - _rangeFirst + 1;
        _rangeFirst = _rangeLast + 1;
        _rangeLast += width;
        Invariant.That(_rangeFirst <= _rangeLast);
        return false;
    }

    /// <summary>Sets the lowest bit, so that no value has the hash <see cref="Absent"/>.</summary>
    private ulong HashOfValue(ReadOnlyMemory<byte>? value) =>
        value is { } present ? (ulong)hash.Of(present.Span) | 1 : Absent;

    private void CountDifference(in Entry entry)
    {
        var counts = Differences with
        {
            ExampleOffset = Offset.Min(Differences.ExampleOffset ?? entry.LatestOffset, entry.LatestOffset),
        };
        if (entry.FollowerValueHash == Absent)
            Differences = counts with { OnlyOnLeader = counts.OnlyOnLeader + 1 };
        else if (entry.LeaderValueHash == Absent)
            Differences = counts with { OnlyOnFollower = counts.OnlyOnFollower + 1 };
        else
            Differences = counts with { DifferentValues = counts.DifferentValues + 1 };
    }

    private bool IsInCurrentRange(UInt128 keyHash) => _rangeFirst <= (ulong)keyHash && (ulong)keyHash <= _rangeLast;

    private void HalveRange()
    {
        Invariant.That(_rangeFirst < _rangeLast);
        _rangeLast = _rangeFirst + ((_rangeLast - _rangeFirst) / 2);
        foreach (var keyHash in _keys.Keys)
        {
            if (!IsInCurrentRange(keyHash))
                _keys.Remove(keyHash);
        }
    }

    private struct Entry
    {
        public ulong LeaderValueHash;
        public ulong FollowerValueHash;

        /// <summary>
        /// The key's highest offset on either replica. Tombstones count only at or after the end offset, where they
        /// exclude the key.
        /// </summary>
        public Offset LatestOffset;
    }
}
