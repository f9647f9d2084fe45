using System.Buffers.Binary;
using System.IO.Compression;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Runtime.Files;

namespace Ottla.Broker.History;

/// <summary>Where a frame's payload lies.</summary>
internal readonly record struct HistoryFrame(string Path, long TimeMs, long Position, int Length, uint Crc)
{
    /// <summary>Whether bytes before it were skipped, because they are no frame.</summary>
    public bool FollowsDamage { get; init; }

    /// <summary>Whether it is the empty frame with which its file begins.</summary>
    public bool IsStart => Position == HistoryFile.HeaderBytes;
}

/// <summary>The frames of one file of the history.</summary>
/// <remarks>
/// A frame has its payload's length, a time, the payload's CRC-32C and that of these 16 bytes. The payload is a byte
/// with its format, and a <see cref="HistoryBody"/>. Behind damage, reading continues at the next valid header. The
/// first frame has an empty body, and gives the time at which the file was begun.
/// </remarks>
/// <param name="IsWhole">Whether the frames reach the end of the file.</param>
internal sealed record HistoryFile(List<HistoryFrame> Frames, bool IsWhole)
{
    public const int HeaderBytes = 20;
    private const int CheckedBytes = 16;
    private const int SearchWindowBytes = 512;
    private const byte PlainFormat = 0;
    private const byte ZLibFormat = 1;

    /// <summary>An idle node stays below this, and so never loads the compressor.</summary>
    private const int PlainBytesMax = 1 << 10;

    public static byte[] EncodeFrame(long timeMs, HistoryBody body)
    {
        var message = HistoryMessages.Encode(body);
        using var output = new MemoryStream();
        output.Write(stackalloc byte[HeaderBytes]);
        if (message.Length <= PlainBytesMax)
        {
            output.WriteByte(PlainFormat);
            output.Write(message);
        }
        else
        {
            output.WriteByte(ZLibFormat);
            using var compressor = new ZLibStream(output, CompressionLevel.Optimal, leaveOpen: true);
            compressor.Write(message);
        }

        var frame = output.ToArray();
        BinaryPrimitives.WriteInt32BigEndian(frame, frame.Length - HeaderBytes);
        BinaryPrimitives.WriteInt64BigEndian(frame.AsSpan(4), timeMs);
        BinaryPrimitives.WriteUInt32BigEndian(frame.AsSpan(12), Crc32C.Compute(frame.AsSpan(HeaderBytes)));
        BinaryPrimitives.WriteUInt32BigEndian(
            frame.AsSpan(CheckedBytes),
            Crc32C.Compute(frame.AsSpan(0, CheckedBytes))
        );
        return frame;
    }

    /// <summary>Reads the headers. A file that cannot be read counts as damaged from there.</summary>
    public static HistoryFile Scan(IFileSystem files, string path, int framesMax = int.MaxValue)
    {
        List<HistoryFrame> frames = [];
        try
        {
            using var file = files.Open(path, OpenFor.Reading);
            var (position, end) = (0L, file.Length);
            while (frames.Count < framesMax && position < end && FindFrame(file, path, position, end) is { } frame)
            {
                frames.Add(frame with { FollowsDamage = frame.Position != position + HeaderBytes });
                position = frame.Position + frame.Length;
            }

            return new HistoryFile(frames, IsWhole: frames.Count > 0 && position == end);
        }
        catch (IOException)
        {
            return new HistoryFile(frames, IsWhole: false);
        }
    }

    /// <summary>Returns null if the frame is damaged, unreadable, or of a later format.</summary>
    public static HistoryBody? Read(IFileSystem files, HistoryFrame frame)
    {
        try
        {
            var payload = new byte[frame.Length];
            using var file = files.Open(frame.Path, OpenFor.Reading);
            file.ReadFully(frame.Position, payload);
            return Crc32C.Compute(payload) == frame.Crc ? Decode(payload) : null;
        }
        catch (Exception damage) when (damage is IOException or InvalidDataException or MalformedMessageException)
        {
            return null;
        }
    }

    private static HistoryFrame? FindFrame(IStorageFile file, string path, long position, long end)
    {
        Span<byte> window = stackalloc byte[SearchWindowBytes];
        for (; position + HeaderBytes < end; position += SearchWindowBytes - HeaderBytes + 1)
        {
            var count = file.ReadFully(position, window);
            for (var start = 0; start + HeaderBytes <= count; start++)
            {
                if (ParseHeader(window[start..], path, position + start, end) is { } frame)
                    return frame;
            }
        }

        return null;
    }

    private static HistoryFrame? ParseHeader(ReadOnlySpan<byte> header, string path, long position, long end)
    {
        if (Crc32C.Compute(header[..CheckedBytes]) != BinaryPrimitives.ReadUInt32BigEndian(header[CheckedBytes..]))
            return null;

        var frame = new HistoryFrame(
            path,
            TimeMs: BinaryPrimitives.ReadInt64BigEndian(header[4..]),
            Position: position + HeaderBytes,
            Length: BinaryPrimitives.ReadInt32BigEndian(header),
            Crc: BinaryPrimitives.ReadUInt32BigEndian(header[12..])
        );
        return frame.Length > 0 && frame.Position + frame.Length <= end ? frame : null;
    }

    private static HistoryBody? Decode(byte[] payload)
    {
        if (payload[0] == PlainFormat)
            return HistoryMessages.Decode<HistoryBody>(payload.AsMemory(1));
        if (payload[0] != ZLibFormat)
            return null;

        using var message = new MemoryStream();
        using var input = new ZLibStream(new MemoryStream(payload, 1, payload.Length - 1), CompressionMode.Decompress);
        input.CopyTo(message);
        return HistoryMessages.Decode<HistoryBody>(message.GetBuffer().AsMemory(0, (int)message.Length));
    }
}
