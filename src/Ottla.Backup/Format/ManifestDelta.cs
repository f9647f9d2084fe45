using System.IO.Compression;
using Ottla.Protocol.Primitives;

namespace Ottla.Backup.Format;

/// <summary>
/// Encodes a new JSON text as its difference from an old one. Both texts are split into pieces at each opening brace,
/// and pieces that the old text also has are stored as references.
/// </summary>
/// <remarks>
/// The texts are the manifests of consecutive backups, which list mostly the same data files, one JSON object each.
/// The delta is a gzip stream with the length of the new text, followed by (length, position in the old text) pairs. A
/// position of -1 means that the range is not in the old text, and that its `length` bytes follow the pair.
/// </remarks>
internal static class ManifestDelta
{
    private const int LiteralPosition = -1;

    public static byte[] Encode(ReadOnlySpan<byte> oldText, ReadOnlySpan<byte> newText)
    {
        using var result = new MemoryStream();
        using (var writer = new BinaryWriter(new BufferedStream(new GZipStream(result, CompressionLevel.Optimal))))
        {
            writer.Write(newText.Length);
            foreach (var (position, length) in SplitIntoRanges(oldText, newText))
            {
                writer.Write(length);
                writer.Write(position);
                if (position == LiteralPosition)
                    writer.Write(newText[..length]);
                newText = newText[length..];
            }
        }

        return result.ToArray();
    }

    /// <summary>Rebuilds the new text from the old one. Returns null if the delta is invalid.</summary>
    public static byte[]? Apply(ReadOnlySpan<byte> oldText, byte[] delta)
    {
        using var reader = new BinaryReader(
            new BufferedStream(new GZipStream(new MemoryStream(delta), CompressionMode.Decompress))
        );
        try
        {
            var newLength = reader.ReadInt32();
            if (newLength is < 0 or > ManifestFile.BytesMax)
                return null;
            var newText = new byte[newLength];
            for (var rest = newText.AsSpan(); !rest.IsEmpty; )
            {
                var length = reader.ReadInt32();
                var position = reader.ReadInt32();
                if (length <= 0 || length > rest.Length)
                    return null;
                if (position == LiteralPosition)
                    reader.BaseStream.ReadExactly(rest[..length]);
                else if (position >= 0 && position <= oldText.Length - length)
                    oldText.Slice(position, length).CopyTo(rest);
                else
                    return null;
                rest = rest[length..];
            }

            return newText;
        }
        catch (Exception invalid) when (invalid is InvalidDataException or EndOfStreamException)
        {
            return null;
        }
    }

    /// <summary>
    /// Divides the new text into ranges that are copied from a position in the old text, or are literal.
    /// </summary>
    private static List<(int Position, int Length)> SplitIntoRanges(
        ReadOnlySpan<byte> oldText,
        ReadOnlySpan<byte> newText
    )
    {
        var positionByChecksum = IndexPieces(oldText);
        List<(int Position, int Length)> ranges = [];
        var endOfLastMatch = 0;
        while (!newText.IsEmpty)
        {
            var piece = FirstPiece(newText);
            var position = FindPiece(piece, oldText, endOfLastMatch, positionByChecksum);
            if (ranges.Count > 0 && ContinuesRange(ranges[^1], position))
                ranges[^1] = (ranges[^1].Position, ranges[^1].Length + piece.Length);
            else
                ranges.Add((position, piece.Length));
            if (position != LiteralPosition)
                endOfLastMatch = position + piece.Length;
            newText = newText[piece.Length..];
        }

        return ranges;
    }

    /// <summary>Maps the checksum of each piece to the first position at which such a piece begins.</summary>
    private static Dictionary<uint, int> IndexPieces(ReadOnlySpan<byte> text)
    {
        Dictionary<uint, int> positionByChecksum = [];
        var position = 0;
        while (position < text.Length)
        {
            var piece = FirstPiece(text[position..]);
            positionByChecksum.TryAdd(Crc32C.Compute(piece), position);
            position += piece.Length;
        }

        return positionByChecksum;
    }

    /// <summary>Returns the position of a piece in the old text, or <see cref="LiteralPosition"/>.</summary>
    private static int FindPiece(
        ReadOnlySpan<byte> piece,
        ReadOnlySpan<byte> oldText,
        int endOfLastMatch,
        Dictionary<uint, int> positionByChecksum
    )
    {
        // Prefer the position that continues the last match, so that both pieces form one range.
        if (oldText[endOfLastMatch..].StartsWith(piece))
            return endOfLastMatch;

        // An unknown checksum yields position 0, and a collision a wrong position, so the bytes must be compared.
        var position = positionByChecksum.GetValueOrDefault(Crc32C.Compute(piece));
        return oldText[position..].StartsWith(piece) ? position : LiteralPosition;
    }

    /// <summary>
    /// Whether a piece can be merged into the range before it: either both are literal, or they are adjacent in the old
    /// text.
    /// </summary>
    private static bool ContinuesRange((int Position, int Length) range, int piecePosition)
    {
        if (range.Position == LiteralPosition)
            return piecePosition == LiteralPosition;

        return piecePosition == range.Position + range.Length;
    }

    /// <summary>The text up to and including the next opening brace. This is the unit of comparison.</summary>
    private static ReadOnlySpan<byte> FirstPiece(ReadOnlySpan<byte> text)
    {
        var brace = text.IndexOf((byte)'{');
        return brace >= 0 ? text[..(brace + 1)] : text;
    }
}
