using System.Buffers;
using System.Buffers.Text;
using System.Text;
using Ottla.Protocol.Primitives;

namespace Ottla.Log.Checkpoints;

/// <summary>
/// Reads and writes the layout that Kafka's checkpoint files share: a line with version 0, a line with the entry count,
/// and a line for each entry.
/// </summary>
/// <remarks>
/// An empty file has no entries (Kafka's cleaner leaves one behind). Unlike in Kafka, a line without a newline counts
/// as torn: writers terminate every line, and a truncated number is otherwise undetectable.
/// Malformed input yields an error message, never an exception, because the consequence depends on the file: a lost
/// recovery point costs a scan, while a lost leader epoch may cost records.
/// </remarks>
internal ref struct CheckpointText
{
    private ReadOnlySpan<byte> _remaining;

    /// <summary>The unread rest of the current line.</summary>
    private ReadOnlySpan<byte> _line;
    private int _lineNumber;

    /// <summary>Whether the last line that was read has no terminating newline.</summary>
    private bool _isTorn;

    /// <summary>The entry count that the second line declares.</summary>
    public int Count { get; private set; }

    public int EntriesRead { get; private set; }

    /// <summary>
    /// Reads the version and count lines. Then call <see cref="NextEntry"/> for each entry, and finally
    /// <see cref="ValidateEnd"/>.
    /// </summary>
    public static bool TryOpen(ReadOnlySpan<byte> file, out CheckpointText text, out string? problem)
    {
        text = new CheckpointText { _remaining = file };
        problem = null;
        if (file.IsEmpty)
            return true;
        if (!text.TryReadNumberLine(out var version) || version != 0)
        {
            problem = "the first line is not the version 0";
            return false;
        }

        // Reject a count that the file cannot hold, before anything is allocated for it. Every entry has more than
        // three bytes.
        var countMax = file.Length / 3;
        if (!text.TryReadNumberLine(out var count) || count < 0 || count > countMax)
        {
            problem = "the second line is not the number of entries";
            return false;
        }

        text.Count = (int)count;
        return true;
    }

    /// <summary>
    /// Moves to the next entry. Returns false after the last one, or if the file ends early (see
    /// <see cref="EntriesRead"/>).
    /// </summary>
    public bool NextEntry()
    {
        if (EntriesRead == Count || !NextLine())
            return false;
        EntriesRead++;
        return true;
    }

    /// <summary>Returns an error message if the file is truncated or has extra data; otherwise null.</summary>
    public readonly string? ValidateEnd()
    {
        if (_isTorn)
            return $"line {_lineNumber} is incomplete: the file is truncated";
        if (EntriesRead < Count)
            return $"expected {Count} entries, found {EntriesRead}";
        return _remaining.Trim("\r\n \t"u8).IsEmpty ? null : $"unexpected data after the {Count} declared entries";
    }

    public readonly string InvalidLineMessage() => $"line {_lineNumber} is not an entry";

    public bool TryReadWord(out ReadOnlySpan<byte> word)
    {
        _line = _line.TrimStart((byte)' ');
        var end = _line.IndexOf((byte)' ');
        if (end < 0)
            end = _line.Length;
        word = _line[..end];
        _line = _line[end..];
        return !word.IsEmpty;
    }

    public bool TryReadNumber(out long number)
    {
        number = 0;
        return TryReadWord(out var word) && Utf8Parser.TryParse(word, out number, out var used) && used == word.Length;
    }

    public readonly bool IsAtLineEnd => _line.Trim((byte)' ').IsEmpty;

    public static void WriteHeader(ArrayBufferWriter<byte> output, int count)
    {
        output.Write("0\n"u8);
        WriteNumber(output, count);
        WriteByte(output, (byte)'\n');
    }

    public static void WriteNumber(ArrayBufferWriter<byte> output, long number)
    {
        const int digitsMax = 20;
        var fits = Utf8Formatter.TryFormat(number, output.GetSpan(digitsMax), out var written);
        Invariant.That(fits);
        output.Advance(written);
    }

    public static void WriteByte(ArrayBufferWriter<byte> output, byte value)
    {
        output.GetSpan(1)[0] = value;
        output.Advance(1);
    }

    public static void WriteText(ArrayBufferWriter<byte> output, string text)
    {
        var written = Encoding.UTF8.GetBytes(text, output.GetSpan(Encoding.UTF8.GetMaxByteCount(text.Length)));
        output.Advance(written);
    }

    /// <summary>Reads the next line, which must hold one number and nothing else.</summary>
    private bool TryReadNumberLine(out long number)
    {
        number = 0;
        return NextLine() && TryReadNumber(out number) && IsAtLineEnd;
    }

    /// <summary>Moves to the next line. Returns false at the end of the file, or if the line is torn.</summary>
    private bool NextLine()
    {
        if (_remaining.IsEmpty)
            return false;
        var end = _remaining.IndexOf((byte)'\n');
        _lineNumber++;
        _isTorn = end < 0;
        if (_isTorn)
            return false;
        _line = _remaining[..end].TrimEnd((byte)'\r');
        _remaining = _remaining[(end + 1)..];
        return true;
    }
}
