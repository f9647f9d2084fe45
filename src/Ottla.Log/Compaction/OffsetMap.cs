using System.Runtime.InteropServices;

namespace Ottla.Log.Compaction;

/// <summary>The latest offset of each key in the part of a log that is compacted now.</summary>
/// <remarks>
/// Owned by one compaction. A table of 24 bytes a key with open addressing; it begins small and doubles, and what it has while it doubles stays within its
/// bound, too. Once it is full the compaction goes on with what it has: the keys behind come with the next one. Lost when the compaction ends.
/// </remarks>
internal sealed class OffsetMap
{
    /// <summary>Hash and offset.</summary>
    private const int SlotBytes = 24;

    /// <summary>24 to 48 KiB: a small log's keys. From 85,000 bytes on, an array is left to collections of the whole heap, and brings them about.</summary>
    private const int SlotsFirst = 1 << 10;

    private readonly KeyHash _hash;
    private readonly double _loadFactor;
    private readonly int _slotsMax;
    private Slot[] _slots;
    private int _countMax;
    private int _doublingsLeft;

    /// <param name="bytesMax">Memory that it may take, both tables of a doubling together.</param>
    /// <param name="loadFactor">Share of the slots that may be taken.</param>
    /// <param name="hash">Knows the keys.</param>
    public OffsetMap(long bytesMax, double loadFactor, KeyHash hash)
    {
        const double loadFactorLeast = 0.1, loadFactorMost = 0.95;
        _hash = hash;
        _loadFactor = double.IsNaN(loadFactor) ? loadFactorMost : Math.Clamp(loadFactor, loadFactorLeast, loadFactorMost);
        _slotsMax = (int)Math.Max(SlotsFirst, Math.Min(bytesMax, int.MaxValue) / SlotBytes * 2 / 3);
        _doublingsLeft = int.Log2(_slotsMax / SlotsFirst);
        _slots = new Slot[_slotsMax >> _doublingsLeft];
        _countMax = CountMax(_slots.Length);
    }

    /// <summary>Keys in it.</summary>
    public int Count { get; private set; }

    /// <summary>How full it is of what it may become, from 0 to 1.</summary>
    public double Share => (double)Count / _slotsMax;

    /// <summary>Bytes of its table now.</summary>
    public long Bytes => (long)_slots.Length * SlotBytes;

    /// <summary>Notes the key's latest offset; false where it is a new key and there is no room.</summary>
    public bool TryPut(ReadOnlySpan<byte> key, long offset)
    {
        var hash = _hash.Of(key);
        ref var slot = ref Find(_slots, hash);
        if (slot.OffsetPlusOne == 0)
        {
            if (Count == _countMax)
            {
                if (_doublingsLeft == 0 || !TryGrow()) return false;
                slot = ref Find(_slots, hash);
            }

            slot.Hash = hash;
            Count++;
        }

        slot.OffsetPlusOne = offset + 1;
        return true;
    }

    /// <summary>The key's latest offset; -1 where the key is not in it.</summary>
    public long Find(ReadOnlySpan<byte> key) => Find(_slots, _hash.Of(key)).OffsetPlusOne - 1;

    /// <summary>The slot of the hash, or the empty one where it belongs; there are always some.</summary>
    private static ref Slot Find(Slot[] slots, UInt128 hash)
    {
        for (var at = (int)Math.BigMul((ulong)hash, (ulong)slots.Length, out _); ;)
        {
            ref var slot = ref slots[at];
            if (slot.OffsetPlusOne == 0 || slot.Hash == hash) return ref slot;
            if (++at == slots.Length) at = 0;
        }
    }

    private int CountMax(int slots) => Math.Min((int)(slots * _loadFactor), slots - 1);

    /// <summary>False if the heap has no room for the larger table: the map then counts as full.</summary>
    private bool TryGrow()
    {
        Slot[] larger;
        try
        {
            larger = new Slot[_slotsMax >> --_doublingsLeft];
        }
        catch (OutOfMemoryException)
        {
            _doublingsLeft = 0;
            return false;
        }

        foreach (ref readonly var slot in _slots.AsSpan())
        {
            if (slot.OffsetPlusOne != 0) Find(larger, slot.Hash) = slot;
        }

        _slots = larger;
        _countMax = CountMax(larger.Length);
        return true;
    }

    // else padded to 32 bytes, for a UInt128 is aligned to 16
    [StructLayout(LayoutKind.Sequential, Pack = sizeof(long))]
    private struct Slot
    {
        public UInt128 Hash;
        public long OffsetPlusOne;
    }
}
