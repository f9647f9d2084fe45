using System.Globalization;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;

namespace Ottla.Broker.History;

/// <param name="Frames">In the order of their writing, without the first frame of each file.</param>
/// <param name="Gaps">What dropped, missing and damaged files have held. Their broker is not set.</param>
internal sealed record SeriesContents(List<HistoryFrame> Frames, List<HistoryBody.Gap> Gaps);

/// <summary>One kind of history, in numbered files with a limit on their total size. One caller at a time.</summary>
/// <remarks>
/// The files lie directly in a log directory, because Apache Kafka refuses an unknown folder there. Nothing is flushed
/// to the disk, and no file stays open, so an operator can delete the files at any time.
/// </remarks>
internal sealed class HistorySeries(IFileSystem files, string directory, string name, long bytesMax)
{
    public const string Prefix = "ottla-history-";

    /// <summary>The limits on size and age each remove about one of this many parts at a time.</summary>
    private const int Parts = 4;

    private readonly string _prefix = $"{Prefix}{name}-";

    /// <summary>The oldest is first. Null until the directory is listed, and again after any failure.</summary>
    private List<Part>? _parts;

    /// <summary>
    /// False if the last file has an incomplete or damaged frame, behind which nothing could be read.
    /// </summary>
    private bool _canAppend;

    /// <exception cref="IOException">The frame may not have been written.</exception>
    public void Append(long timeMs, HistoryBody body)
    {
        var frame = HistoryFile.EncodeFrame(timeMs, body);
        var start = HistoryFile.EncodeFrame(timeMs, new HistoryBody());
        if (frame.Length + (2 * start.Length) > bytesMax)
            throw new IOException($"an entry of {frame.Length:N0} bytes exceeds the space for {_prefix}*");

        var parts = TakeParts();
        var needsFile = !_canAppend || parts[^1].Bytes + frame.Length > bytesMax / Parts;
        if (needsFile)
            BeginFile(parts, timeMs);
        while (parts.Count > 1 && parts.Sum(static part => part.Bytes) + frame.Length > bytesMax)
            DeleteOldest(parts);

        Write(parts[^1], frame);
        _parts = parts;
        Invariant.That(parts.Sum(static part => part.Bytes) <= bytesMax);
    }

    /// <summary>
    /// Begins a file unless the last one is as this series has left it. So a series without entries differs from one
    /// whose files were deleted.
    /// </summary>
    /// <exception cref="IOException">A file cannot be written.</exception>
    public void EnsureFile(long nowMs)
    {
        var parts = TakeParts();
        if (!_canAppend)
            BeginFile(parts, nowMs);
        _parts = parts;
    }

    /// <summary>Deletes the files that hold only expired frames, and ends an old file so that it can expire.</summary>
    /// <exception cref="IOException">A file cannot be written or deleted.</exception>
    public void Expire(long nowMs, long retentionMs)
    {
        var parts = TakeParts();
        if (parts is [.., var last] && StartOf(last) is var start && start.TimeMs < nowMs - (retentionMs / Parts))
        {
            if (last.Bytes > start.Position + start.Length)
                BeginFile(parts, nowMs);
        }

        while (parts.Count > 1 && StartOf(parts[1]).TimeMs < nowMs - retentionMs)
            DeleteOldest(parts);
        _parts = parts;
    }

    /// <exception cref="IOException">The directory cannot be listed.</exception>
    public SeriesContents Scan(long nowMs)
    {
        var contents = new SeriesContents([], []);
        var (expectedNumber, lastMs) = (0L, 0L);
        GapCause? lack = GapCause.NotKept;
        foreach (var part in List())
        {
            var file = HistoryFile.Scan(files, PathOf(part));
            if (part.Number != expectedNumber)
                lack = expectedNumber == 0 ? GapCause.Dropped : GapCause.Damaged;
            foreach (var frame in file.Frames)
            {
                lack ??= frame.FollowsDamage ? GapCause.Damaged : null;
                if (lack is { } cause)
                    contents.Gaps.Add(
                        new()
                        {
                            Cause = cause,
                            FromMs = lastMs,
                            ToMs = frame.TimeMs,
                        }
                    );
                (lack, lastMs) = (null, frame.TimeMs);
            }

            contents.Frames.AddRange(file.Frames.Where(static frame => !frame.IsStart));
            lack = file.IsWhole ? lack : GapCause.Damaged;
            expectedNumber = part.Number + 1;
        }

        if (lack is { } lastCause)
            contents.Gaps.Add(
                new()
                {
                    Cause = lastCause,
                    FromMs = lastMs,
                    ToMs = nowMs + 1,
                }
            );
        return contents;
    }

    /// <summary>Returns null if there is no readable frame.</summary>
    /// <exception cref="IOException">The directory cannot be listed.</exception>
    public HistoryFrame? FindLastFrame()
    {
        var scanned = Enumerable.Reverse(List()).Select(part => HistoryFile.Scan(files, PathOf(part)).Frames);
        return scanned.FirstOrDefault(static frames => frames is [.., { IsStart: false }])?[^1];
    }

    /// <summary>The caller stores the list again once it has succeeded.</summary>
    private List<Part> TakeParts()
    {
        var parts = _parts;
        _parts = null;
        if (parts is [.., var known] && files.Status(PathOf(known))?.Length == known.Bytes)
            return parts;

        // A file that has been deleted or cut by hand must show as damage, which a hole in the numbers does.
        var listed = List();
        if (parts is [.., var changed] && listed.TrueForAll(part => part.Number <= changed.Number))
            listed.Add(new Part(changed.Number + 1));
        _canAppend = listed is [.., var last] && HistoryFile.Scan(files, PathOf(last)).IsWhole;
        return listed;
    }

    private List<Part> List()
    {
        List<Part> parts = [];
        foreach (
            var entry in files.List(directory).Where(entry => entry.Name.StartsWith(_prefix, StringComparison.Ordinal))
        )
        {
            var digits = entry.Name.AsSpan(_prefix.Length);
            if (long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
                parts.Add(new Part(number) { Bytes = entry.Length });
        }

        return [.. parts.OrderBy(static part => part.Number)];
    }

    private void BeginFile(List<Part> parts, long timeMs)
    {
        var part = new Part(parts is [.., var last] ? last.Number + 1 : 0);
        try
        {
            Write(part, HistoryFile.EncodeFrame(timeMs, new HistoryBody()));
        }
        catch (IOException)
        {
            // Otherwise a full disk would get another empty file at each attempt.
            files.DeleteFile(PathOf(part));
            throw;
        }

        parts.Add(part);
        _canAppend = true;
    }

    private void Write(Part part, byte[] frame)
    {
        using var file = files.Open(PathOf(part), OpenFor.WritingOrCreating);
        file.Write(part.Bytes, frame);
        part.Bytes += frame.Length;
    }

    private void DeleteOldest(List<Part> parts)
    {
        files.DeleteFile(PathOf(parts[0]));
        parts.RemoveAt(0);
    }

    /// <summary>
    /// A file without a readable start counts as just begun, so only its size can remove its predecessor.
    /// </summary>
    private HistoryFrame StartOf(Part part) =>
        HistoryFile.Scan(files, PathOf(part), framesMax: 1).Frames is [var first]
            ? first
            : new HistoryFrame { TimeMs = long.MaxValue };

    private string PathOf(Part part) => Path.Combine(directory, $"{_prefix}{part.Number}");

    private sealed record Part(long Number)
    {
        public long Bytes { get; set; }
    }
}
