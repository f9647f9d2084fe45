using System.Runtime.InteropServices;
using Ottla.Runtime.Capacity;

namespace Ottla.Log.Compaction;

/// <summary>The latest offset of each key in the part of a log that is compacted now.</summary>
/// <remarks>
/// Owned by one compaction and discarded with it. An open-addressing table with 24 bytes per key, which starts small
/// and doubles. As in Kafka, it stores only a 128-bit hash of each key, and treats keys with equal hashes as equal. The
/// memory limit also holds during a resize. When the map is full, the compaction proceeds with the keys that it has,
/// and the next one handles the rest.
/// </remarks>
internal sealed class OffsetMap : IDisposable
{
    /// <summary>The size of a hash and an offset.</summary>
    private const int SlotBytes = 24;

    /// <summary>
    /// Gives an initial table of 24 to 48 KiB, enough for a small log. From 85,000 bytes on, an array goes to the large
    /// object heap and causes full garbage collections.
    /// </summary>
    private const int InitialSlotsMin = 1 << 10;

    private readonly KeyHash _hash;
    private readonly MemoryLedger _memory;
    private readonly double _loadFactor;
    private readonly int _slotsMax;
    private Slot[] _slots;
    private long _countedBytes;

    /// <summary>How many keys the current table can hold at the load factor.</summary>
    private int _countMax;

    /// <summary>
    /// How often the table can still double. It has <c>_slotsMax &gt;&gt; _doublingsLeft</c> slots, so the last
    /// doubling reaches the maximum exactly.
    /// </summary>
    private int _doublingsLeft;

    /// <param name="bytesMax">The memory limit, including both tables during a resize.</param>
    /// <param name="loadFactor">The fraction of slots that may be used.</param>
    /// <param name="hash">Hashes the record keys.</param>
    /// <param name="memory">Counts the table until the map is disposed.</param>
    public OffsetMap(long bytesMax, double loadFactor, KeyHash hash, MemoryLedger memory)
    {
        const double loadFactorMin = 0.1,
            loadFactorMax = 0.95;
        _hash = hash;
        _memory = memory;
        _loadFactor = double.IsNaN(loadFactor) ? loadFactorMax : Math.Clamp(loadFactor, loadFactorMin, loadFactorMax);

        // The largest table gets two thirds of the memory, because one of half its size exists during the last resize.
        var slotsInBudget = Math.Min(bytesMax, int.MaxValue) / SlotBytes;
        _slotsMax = (int)Math.Max(InitialSlotsMin, slotsInBudget * 2 / 3);
        _doublingsLeft = int.Log2(_slotsMax / InitialSlotsMin);
        _slots = new Slot[_slotsMax >> _doublingsLeft];
        _countMax = CountMax(_slots.Length);
        CountInLedger(Bytes);
    }

    /// <summary>The number of keys.</summary>
    public int Count { get; private set; }

    /// <summary>The fraction of the maximum slot count that is used, from 0 to 1.</summary>
    public double Utilization => (double)Count / _slotsMax;

    /// <summary>The current size of the table.</summary>
    public long Bytes => (long)_slots.Length * SlotBytes;

    /// <summary>Records the key's latest offset. Returns false if the key is new and the map is full.</summary>
    public bool TryPut(ReadOnlySpan<byte> key, long offset)
    {
        var hash = _hash.Of(key);
        ref var slot = ref FindSlot(_slots, hash);
        if (slot.OffsetPlusOne == 0)
        {
            if (Count == _countMax)
            {
                if (_doublingsLeft == 0 || !TryGrow())
                    return false;
                slot = ref FindSlot(_slots, hash);
            }

            slot.Hash = hash;
            Count++;
        }

        slot.OffsetPlusOne = offset + 1;
        return true;
    }

    /// <summary>Returns the key's latest offset, or -1 if the key is not in the map.</summary>
    public long GetLatestOffset(ReadOnlySpan<byte> key) => FindSlot(_slots, _hash.Of(key)).OffsetPlusOne - 1;

    public void Dispose() => CountInLedger(0);

    /// <summary>
    /// Returns the slot with this hash, or the empty slot for it. The table always has an empty slot.
    /// </summary>
    private static ref Slot FindSlot(Slot[] slots, UInt128 hash)
    {
        // The high half of the product maps the hash to a slot without a division.
        var index = (int)Math.BigMul((ulong)hash, (ulong)slots.Length, out _);
        while (true)
        {
            ref var slot = ref slots[index];
            if (slot.OffsetPlusOne == 0 || slot.Hash == hash)
                return ref slot;
            if (++index == slots.Length)
                index = 0;
        }
    }

    private int CountMax(int slots) => Math.Min((int)(slots * _loadFactor), slots - 1);

    private void CountInLedger(long bytes)
    {
        _memory.AddHeldBytes(bytes - _countedBytes);
        _countedBytes = bytes;
    }

    private Slot[]? TryAllocate(int slots)
    {
        var bytes = (long)slots * SlotBytes;
        if (bytes > _memory.Budget.GuaranteedBytes && !_memory.HasRoomFor(bytes))
            return null;
        try
        {
            return new Slot[slots];
        }
        catch (OutOfMemoryException)
        {
            return null;
        }
    }

    /// <summary>False if the node has no room for the larger table: the map then counts as full.</summary>
    private bool TryGrow()
    {
        _doublingsLeft--;
        if (TryAllocate(_slotsMax >> _doublingsLeft) is not { } larger)
        {
            _doublingsLeft = 0;
            return false;
        }

        foreach (ref readonly var slot in _slots.AsSpan())
        {
            if (slot.OffsetPlusOne != 0)
                FindSlot(larger, slot.Hash) = slot;
        }

        _slots = larger;
        _countMax = CountMax(larger.Length);
        CountInLedger(Bytes);
        return true;
    }

    // Without packing, the 16-byte alignment of UInt128 would pad a slot to 32 bytes.
    [StructLayout(LayoutKind.Sequential, Pack = sizeof(long))]
    private struct Slot
    {
        public UInt128 Hash;

        /// <summary>Zero marks an empty slot.</summary>
        public long OffsetPlusOne;
    }
}
