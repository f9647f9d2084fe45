using System.Buffers;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;

namespace Ottla.Log.Segments;

/// <summary>
/// Iterates over the batches of a file and reads their full contents, for recovery and for inspecting records.
/// </summary>
/// <remarks>
/// Not thread-safe. The buffer grows to the largest batch that is read. Small buffers are pooled; large ones are left
/// to the garbage collector, so that the pool does not retain them. <see cref="Bytes"/> is valid until the next call of
/// <see cref="Next"/>.
/// </remarks>
public sealed class BatchScanner(
    IStorageFile file,
    int position,
    int endPosition,
    int bufferBytes = BatchScanner.InitialBufferBytes
) : IDisposable
{
    public const int InitialBufferBytes = 64 << 10;

    /// <summary>
    /// The largest pooled buffer: twice the default message size limit, and a power of two, as the pool's sizes are.
    /// </summary>
    private const int RentedBytesMax = 2 << 20;

    /// <summary>
    /// A larger batch has its CRC checked in chunks, and gets a buffer only if its bytes are needed. Otherwise a
    /// damaged length could exhaust the heap.
    /// </summary>
    private const int BufferedBytesMax = 8 << 20;

    private byte[] _buffer = ArrayPool<byte>.Shared.Rent(
        Math.Clamp(endPosition - position, BatchHeader.Size, bufferBytes)
    );

    /// <summary>The file position of the buffer's first byte.</summary>
    private int _bufferFilePosition = position;
    private int _bufferedBytes;
    private BatchHeader _header;

    public ref readonly BatchHeader Header => ref _header;

    /// <summary>Where the current batch begins.</summary>
    public int Position { get; private set; } = position;

    /// <summary>
    /// Where the next batch begins. After <see cref="Next"/> has returned false, it is the end of the valid batches.
    /// </summary>
    public int NextPosition { get; private set; } = position;

    /// <summary>
    /// Why <see cref="Next"/> returned false. <see cref="BatchesEnd.Whole"/> means that it reached the end without an
    /// error.
    /// </summary>
    public BatchesEnd StopReason { get; private set; }

    /// <summary>A large batch is read only here, so that many threads can recover logs in a small heap.</summary>
    /// <exception cref="IOException">The file has become shorter.</exception>
    public ReadOnlySpan<byte> Bytes
    {
        get
        {
            var bytes = Read(Position, _header.SizeInBytes);
            if (bytes.Length < _header.SizeInBytes)
                throw new IOException($"The file now ends within the batch at position {Position}.");
            return bytes;
        }
    }

    public bool Next(bool checkCrc = false)
    {
        var remaining = endPosition - NextPosition;
        if (remaining <= 0)
            return Stop(BatchesEnd.Whole);
        var bytes = Read(NextPosition, Math.Min(remaining, BatchHeader.Size));
        if (bytes.Length < BatchHeader.BytesUpToMagic)
            return Stop(BatchesEnd.Incomplete);
        if (!BatchHeader.TryRead(bytes, out _header))
            return Stop(bytes.Length < BatchHeader.Size ? BatchesEnd.Incomplete : BatchesEnd.Malformed);

        // BatchLength excludes the base offset and length fields (OverheadBytes). Subtracting avoids an overflow if the
        // length is corrupt.
        if (_header.BatchLength > remaining - BatchHeader.OverheadBytes)
            return Stop(BatchesEnd.Incomplete);

        var isLarge = _header.SizeInBytes > BufferedBytesMax && _header.Magic == BatchHeader.MagicLatest;
        var outcome = isLarge ? CheckInFile(checkCrc) : ReadAndCheck(checkCrc);
        if (outcome != BatchesEnd.Whole)
            return Stop(outcome);
        Position = NextPosition;
        NextPosition += _header.SizeInBytes;
        return true;
    }

    /// <summary>Makes the next batch begin at this file position, and discards the buffered bytes.</summary>
    public void Seek(int to)
    {
        NextPosition = _bufferFilePosition = to;
        _bufferedBytes = 0;
    }

    /// <summary>The header after the current batch; null if there is no valid one.</summary>
    public BatchHeader? Peek()
    {
        Span<byte> bytes = stackalloc byte[Math.Min(BatchHeader.Size, endPosition - NextPosition)];
        var index = NextPosition - _bufferFilePosition;
        if (index + bytes.Length <= _bufferedBytes)
            _buffer.AsSpan(index, bytes.Length).CopyTo(bytes);
        else
            bytes = bytes[..file.ReadFully(NextPosition, bytes)];
        return BatchHeader.TryRead(bytes, out var header) ? header : null;
    }

    public void Dispose()
    {
        ReturnBuffer();
    }

    private BatchesEnd ReadAndCheck(bool checkCrc)
    {
        var bytes = Read(NextPosition, _header.SizeInBytes);
        if (bytes.Length < _header.SizeInBytes)
            return BatchesEnd.Incomplete;
        return checkCrc && !_header.HasValidCrc(bytes) ? BatchesEnd.WrongCrc : BatchesEnd.Whole;
    }

    private BatchesEnd CheckInFile(bool checkCrc)
    {
        if (checkCrc)
            return HasValidCrcInFile() ? BatchesEnd.Whole : BatchesEnd.WrongCrc;
        return file.Length - NextPosition >= _header.SizeInBytes ? BatchesEnd.Whole : BatchesEnd.Incomplete;
    }

    /// <summary>Checks the CRC in chunks, without buffering the whole batch.</summary>
    private bool HasValidCrcInFile()
    {
        // Invalidate the buffered bytes, because the buffer is reused for the chunks.
        Seek(NextPosition);
        // The CRC covers everything from the attributes field to the end of the batch.
        var crc = 0u;
        for (var positionInBatch = BatchHeader.AttributesPosition; positionInBatch < _header.SizeInBytes; )
        {
            var chunk = _buffer.AsSpan(0, Math.Min(_buffer.Length, _header.SizeInBytes - positionInBatch));
            if (file.ReadFully(NextPosition + positionInBatch, chunk) < chunk.Length)
                return false;
            crc = Crc32C.Append(crc, chunk);
            positionInBatch += chunk.Length;
        }

        return crc == _header.Crc;
    }

    /// <summary>
    /// Returns this many bytes, or fewer at the end of the file. It refills or grows the buffer as needed.
    /// </summary>
    private ReadOnlySpan<byte> Read(int from, int length)
    {
        var index = from - _bufferFilePosition;
        if (index + length > _bufferedBytes)
        {
            if (length > _buffer.Length)
            {
                ReturnBuffer();
                _buffer = length > RentedBytesMax ? LargeArrays.Allocate(length) : ArrayPool<byte>.Shared.Rent(length);
            }

            _bufferFilePosition = from;
            _bufferedBytes = file.ReadFully(from, _buffer.AsSpan(0, Math.Min(_buffer.Length, endPosition - from)));
            index = 0;
        }

        return _buffer.AsSpan(index, Math.Min(_bufferedBytes - index, length));
    }

    private void ReturnBuffer()
    {
        if (_buffer.Length is > 0 and <= RentedBytesMax)
            ArrayPool<byte>.Shared.Return(_buffer);
        _buffer = [];
    }

    private bool Stop(BatchesEnd reason)
    {
        StopReason = reason;
        return false;
    }
}
