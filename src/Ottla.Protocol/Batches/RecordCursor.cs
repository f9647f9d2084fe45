using System.Runtime.CompilerServices;
using Ottla.Protocol.Codecs;
using Ottla.Protocol.Primitives;

namespace Ottla.Protocol.Batches;

/// <summary>
/// A cursor for validating encoded records: TryRead reads a varint, and TrySkip skips bytes such as keys and values.
/// Both implementations are structs, so the JIT specializes the generic scanning code for each.
/// </summary>
internal interface IRecordCursor
{
    /// <summary>The number of bytes consumed.</summary>
    long Position { get; }

    bool TryRead(out int value);

    bool TryRead(out long value);

    bool TrySkip(int count);

    bool IsAtEnd();
}

/// <summary>A cursor over records that are entirely in memory.</summary>
internal ref struct SpanCursor(ReadOnlySpan<byte> records) : IRecordCursor
{
    private readonly ReadOnlySpan<byte> _records = records;
    private int _position;

    public readonly long Position => _position;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool TryRead(out int value) => Varint.TryRead(_records, ref _position, out value);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool TryRead(out long value) => Varint.TryRead(_records, ref _position, out value);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool TrySkip(int count)
    {
        if ((uint)count > (uint)(_records.Length - _position))
            return false;
        _position += count;
        return true;
    }

    public readonly bool IsAtEnd() => _position == _records.Length;
}

/// <summary>
/// A cursor over a decompression stream. Only one window of decompressed data is in memory at a time.
/// </summary>
internal struct WindowCursor(Decompressor source, byte[] window, long bytesMax) : IRecordCursor
{
    private int _windowPosition;
    private int _windowLength;
    private long _bytesBeforeWindow;

    /// <summary>
    /// Whether the decompressed size exceeded the limit. The cursor then behaves as at the end of the data.
    /// </summary>
    public bool IsTooLarge { get; private set; }

    public readonly long Position => _bytesBeforeWindow + _windowPosition;

    public bool TryRead(out int value)
    {
        // The result is ignored, because a short varint near the end of the data needs fewer bytes.
        Fill(Varint.BytesMax);
        return Varint.TryRead(window.AsSpan(0, _windowLength), ref _windowPosition, out value);
    }

    public bool TryRead(out long value)
    {
        Fill(Varint.LongBytesMax);
        return Varint.TryRead(window.AsSpan(0, _windowLength), ref _windowPosition, out value);
    }

    public bool TrySkip(int count)
    {
        if (count < 0)
            return false;
        while (count > _windowLength - _windowPosition)
        {
            count -= _windowLength - _windowPosition;
            _windowPosition = _windowLength;
            if (!Fill(1))
                return false;
        }

        _windowPosition += count;
        return true;
    }

    public bool IsAtEnd() => !Fill(1);

    /// <summary>
    /// Buffers at least <paramref name="count"/> bytes. Returns false if the data ends first or exceeds the limit.
    /// </summary>
    private bool Fill(int count)
    {
        if (_windowLength - _windowPosition >= count)
            return true;
        // Move the unread bytes to the start of the window, and decompress more after them.
        window.AsSpan(_windowPosition, _windowLength - _windowPosition).CopyTo(window);
        _bytesBeforeWindow += _windowPosition;
        _windowLength -= _windowPosition;
        _windowPosition = 0;
        while (_windowLength < count && !IsTooLarge)
        {
            var read = source.Read(window.AsSpan(_windowLength));
            if (read == 0)
                break;
            _windowLength += read;
            if (_bytesBeforeWindow + _windowLength > bytesMax)
                IsTooLarge = true;
        }

        return _windowLength >= count && !IsTooLarge;
    }
}
