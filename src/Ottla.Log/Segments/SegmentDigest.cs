using Ottla.Protocol.Batches;

namespace Ottla.Log.Segments;

/// <summary>
/// A checksum over the offsets and CRCs of a segment's batches. It proves that a repaired segment equals the lost one.
/// </summary>
internal readonly record struct SegmentDigest(ulong Value)
{
    private const ulong Multiplier = 0x9e3779b97f4a7c15;

    public bool IsKnown => Value != 0;

    /// <summary>Returns the digest with one more batch. The default value, 0, stands for no batch or unknown.</summary>
    public SegmentDigest With(in BatchHeader header)
    {
        var withOffset = Mix(Value + 1, (ulong)header.BaseOffset.Value);
        return new(Mix(withOffset, header.Crc));
    }

    private static ulong Mix(ulong state, ulong word) => ulong.RotateLeft((state ^ word) * Multiplier, 31);
}
