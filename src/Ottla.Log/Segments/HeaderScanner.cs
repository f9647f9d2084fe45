using Ottla.Protocol.Batches;
using Ottla.Runtime.Files;

namespace Ottla.Log.Segments;

/// <summary>Iterates over the batches of a file and reads only their headers.</summary>
/// <remarks>
/// The caller supplies the buffer, usually on its stack. With small batches one read yields dozens of headers; with
/// large ones each header costs a read from the page cache. An invalid or incomplete batch ends the iteration, and
/// <see cref="StopReason"/> gives the reason.
/// </remarks>
internal ref struct HeaderScanner(IStorageFile file, int position, int end, Span<byte> buffer)
{
    /// <summary>A buffer that is small enough for the stack and saves most reads where batches are small.</summary>
    public const int BufferBytes = 2048;

    private readonly Span<byte> _buffer = buffer;
    private int _bufferFilePosition;
    private int _bufferedBytes;
    private BatchHeader _header;

    public readonly BatchHeader Header => _header;

    /// <summary>Where the current batch begins.</summary>
    public int Position { get; private set; } = position;

    /// <summary>Where the next one begins.</summary>
    public int NextPosition { get; private set; } = position;

    /// <summary>
    /// Why <see cref="Next"/> returned false. <see cref="BatchesEnd.Whole"/> means that it reached the end without an
    /// error.
    /// </summary>
    public BatchesEnd StopReason { get; private set; }

    public bool Next()
    {
        // The start position can come from a corrupt index entry.
        if (NextPosition < 0)
            return Stop(BatchesEnd.Malformed);
        var remaining = end - NextPosition;
        if (remaining <= 0)
            return Stop(BatchesEnd.Whole);
        if (remaining < BatchHeader.BytesUpToMagic)
            return Stop(BatchesEnd.Incomplete);
        var bytes = ReadAhead(Math.Min(remaining, BatchHeader.Size));
        if (bytes.Length < BatchHeader.BytesUpToMagic)
            return Stop(BatchesEnd.Incomplete);
        if (!BatchHeader.TryRead(bytes, out _header))
            return Stop(bytes.Length < BatchHeader.Size ? BatchesEnd.Incomplete : BatchesEnd.Malformed);
        if (_header.BatchLength > remaining - BatchHeader.OverheadBytes)
            return Stop(BatchesEnd.Incomplete);
        Position = NextPosition;
        NextPosition += _header.SizeInBytes;
        return true;
    }

    private ReadOnlySpan<byte> ReadAhead(int length)
    {
        var index = NextPosition - _bufferFilePosition;
        if (index < 0 || index + length > _bufferedBytes)
        {
            _bufferFilePosition = NextPosition;
            _bufferedBytes = file.ReadFully(NextPosition, _buffer[..Math.Min(_buffer.Length, end - NextPosition)]);
            index = 0;
        }

        return _buffer[index..Math.Min(_bufferedBytes, index + length)];
    }

    private bool Stop(BatchesEnd reason)
    {
        StopReason = reason;
        return false;
    }
}
