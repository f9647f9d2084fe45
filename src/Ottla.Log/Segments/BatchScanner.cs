using System.Buffers;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;

namespace Ottla.Log.Segments;

/// <summary>
/// Iterates over the batches of a file and reads their full contents, for recovery and for inspecting records.
/// </summary>
/// <remarks>
/// Not thread-safe. The buffer grows to the largest batch, so a corrupt length can cost as much memory as the rest of
/// the file until the scan ends. Small buffers are pooled; large ones are left to the garbage collector, so that the
/// pool does not retain them. <see cref="Bytes"/> is valid until the next call of <see cref="Next"/>.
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
    /// A larger batch has its CRC checked in chunks before it gets a buffer, because a damaged length could exhaust the
    /// heap.
    /// </summary>
    private const int UncheckedBytesMax = 8 << 20;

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

    public ReadOnlySpan<byte> Bytes => _buffer.AsSpan(Position - _bufferFilePosition, _header.SizeInBytes);

    public bool Next(bool checkCrc = false)
    {
        var remaining = endPosition - NextPosition;
        if (remaining <= 0)
            return Stop(BatchesEnd.Whole);
        var bytes = ReadAhead(Math.Min(remaining, BatchHeader.Size));
        if (bytes.Length < BatchHeader.BytesUpToMagic)
            return Stop(BatchesEnd.Incomplete);
        if (!BatchHeader.TryRead(bytes, out _header))
            return Stop(bytes.Length < BatchHeader.Size ? BatchesEnd.Incomplete : BatchesEnd.Malformed);

        // BatchLength excludes the base offset and length fields (OverheadBytes). Subtracting avoids an overflow if the
        // length is corrupt.
        if (_header.BatchLength > remaining - BatchHeader.OverheadBytes)
            return Stop(BatchesEnd.Incomplete);
        if (checkCrc && _header.SizeInBytes > UncheckedBytesMax && !HasValidCrcInFile())
            return Stop(BatchesEnd.WrongCrc);
        bytes = ReadAhead(_header.SizeInBytes);
        if (bytes.Length < _header.SizeInBytes)
            return Stop(BatchesEnd.Incomplete);
        if (checkCrc && !_header.HasValidCrc(bytes))
            return Stop(BatchesEnd.WrongCrc);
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

    /// <summary>
    /// Checks the CRC in chunks, without buffering the whole batch. Legacy messages are not checked here.
    /// </summary>
    private bool HasValidCrcInFile()
    {
        if (_header.Magic < BatchHeader.MagicLatest)
            return true;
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
    /// Returns this many bytes from <see cref="NextPosition"/> on, or fewer at the end of the file. It refills or grows
    /// the buffer as needed.
    /// </summary>
    private ReadOnlySpan<byte> ReadAhead(int length)
    {
        var index = NextPosition - _bufferFilePosition;
        if (index + length > _bufferedBytes)
        {
            if (length > _buffer.Length)
            {
                ReturnBuffer();
                _buffer = length > RentedBytesMax ? LargeArrays.Allocate(length) : ArrayPool<byte>.Shared.Rent(length);
            }

            _bufferFilePosition = NextPosition;
            _bufferedBytes = file.ReadFully(
                NextPosition,
                _buffer.AsSpan(0, Math.Min(_buffer.Length, endPosition - NextPosition))
            );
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
