namespace Ottla.Log.Segments;

public enum DamageKind
{
    /// <summary>The bytes are changed or unreadable.</summary>
    Corrupt,

    /// <summary>The file was deleted or shortened.</summary>
    Missing,

    /// <summary>The segment ends before the next begins, and the log shows no sign of compaction.</summary>
    Gap,

    /// <summary>The replica had deleted its first offsets on purpose, and its retention now keeps them.</summary>
    DeletedByRetention,
}

/// <summary>
/// A part of a segment whose batches are corrupt or missing: the offsets from `From` up to `To`, and the file bytes
/// from `Position` up to `EndPosition`. `To` and `EndPosition` are exclusive.
/// </summary>
public sealed record DamagedRange(long From, long To, int Position, int EndPosition, DamageKind Kind)
{
    /// <summary>Zero if the size of the lost batches is unknown.</summary>
    public int Bytes => EndPosition - Position;

    public static DamagedRange Covering(long baseOffset, SegmentEnd end, DamageKind kind) =>
        new(baseOffset, end.NextOffset, 0, end.Bytes, kind);

    public string Describe(string path) =>
        Kind == DamageKind.Corrupt
            ? $"offsets {From} to {To - 1} are corrupt ({path}, {Bytes} bytes from position {Position})"
            : $"offsets {From} to {To - 1} are missing ({path})";
}
