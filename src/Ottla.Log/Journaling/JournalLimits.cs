using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;

namespace Ottla.Log.Journaling;

/// <summary>The sizes of a log directory's journal. Tests lower them, so that small logs reach them.</summary>
public sealed record JournalLimits
{
    /// <summary>
    /// A flush of a log costs a few disk writes, whatever its size. The journal may hold this much for each of its logs
    /// before they are flushed, so that those writes stay a small part of the disk's work.
    /// </summary>
    private const int BytesPerLog = 1 << 20;

    /// <summary>The journal grows only while it stays below this fraction of the volume's free space.</summary>
    private const int FreeSpaceDivisor = 8;

    /// <summary>Recovery reads one file at a time into memory.</summary>
    public int FileBytes { get; init; } = 16 << 20;

    /// <summary>Recovery reads all files, and 1 GiB takes a slow disk several seconds.</summary>
    public int FilesMax { get; init; } = 64;

    /// <summary>
    /// A log that has more bytes in a round is flushed in place. On a disk with 3,000 IOPS and 125 MB/s, writing this
    /// much a second time costs about as much as a flush.
    /// </summary>
    public int EntryBytesMax { get; init; } = 256 << 10;

    /// <summary>After this long without a round, the logs are flushed and the journal's files are deleted.</summary>
    public long IdleMs { get; init; } = 60_000;

    /// <summary>
    /// The files are deleted this often even if the journal is never idle, so that they do not keep records which were
    /// erased. One that is reused just then lasts for another period, so no bytes stay for longer than two.
    /// </summary>
    public long LifetimeMs { get; init; } = 30 * TimeSpan.MillisecondsPerMinute;

    /// <summary>It bounds the journal's only buffer. A larger write would not use a disk any better.</summary>
    public int RoundBytesMax => Math.Min(4 << 20, FileBytes - JournalFileHeader.BlockBytes);

    public int FilesAllowedBy(long usableBytes) => (int)Math.Min(FilesMax, usableBytes / FreeSpaceDivisor / FileBytes);

    /// <summary>
    /// The number of full files at which a background flush begins. Half of the allowed files remain for the rounds
    /// during that flush.
    /// </summary>
    public int FullFilesBeforeFlush(int logCount, int allowedFiles)
    {
        var wanted = Math.Max(2, (long)logCount * BytesPerLog / FileBytes);
        return (int)Math.Max(1, Math.Min(wanted, allowedFiles / 2));
    }

    public void AssertConsistent()
    {
        Invariant.That(FileBytes == BlockBuffer.RoundUp(FileBytes) && FilesMax > 0);
        Invariant.That(RoundHeader.Size + EntryHeader.SizeWith(EntryBytesMax) <= RoundBytesMax);
    }
}
