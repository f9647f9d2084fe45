using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using Ottla.Protocol.Primitives;

namespace Ottla.Protocol.Wire;

/// <summary>
/// Records in a file that belong at a given position of the message buffer. They are "spliced": the connection sends
/// them straight from the file, without copying them into the buffer.
/// </summary>
/// <param name="Position">Position in the buffer.</param>
public readonly record struct Splice(int Position, IRecordsSource Source);

/// <summary>A saved writer position for <see cref="MessageWriter.Rewind"/>.</summary>
public readonly record struct WriterMark(int Length, int Splices);

/// <summary>Writes the fields of messages into one growing buffer.</summary>
/// <remarks>
/// <para>
/// Owned by one connection or event loop. The writer can be reset for reuse, and <see cref="Dispose"/> returns its
/// buffer to the shared pool. File-backed records are not copied unless they are small: the buffer gets only their
/// length, and <see cref="Splices"/> records their position. The code that sends or discards the message must dispose
/// these sources.
/// </para>
/// <para>
/// Sizes are not precomputed. The frame length is patched afterwards, and a tagged field's value is shifted in the rare
/// case that its length needs more than one byte.
/// </para>
/// </remarks>
public sealed class MessageWriter : IDisposable
{
    private const int InitialCapacity = 512;

    /// <summary>
    /// Records up to this size are read into the buffer: one read and one send cost less than a send, a sendfile and
    /// another send.
    /// </summary>
    private const int CopiedRecordsBytesMax = 16 << 10;

    /// <summary>
    /// Larger buffers are left to the garbage collector, because the shared pool would retain these rarely used sizes.
    /// </summary>
    private const int PooledBytesMax = 2 << 20;

    /// <summary>They take 1 KiB.</summary>
    private const int KeptSplicesMax = 64;

    private readonly List<Splice> _splices = [];
    private byte[] _buffer;
    private int _length;
    private int _splicedBytes;

    public MessageWriter(int capacity = InitialCapacity) => _buffer = ArrayPool<byte>.Shared.Rent(capacity);

    /// <summary>
    /// Called for every error code other than NONE that is written, so that errors in responses can be counted.
    /// </summary>
    public Action<ErrorCode>? OnError { get; init; }

    /// <summary>The number of bytes in the buffer, excluding spliced records.</summary>
    public int Length => _length;

    public int Capacity => _buffer.Length;

    /// <summary>The size of the whole message, including spliced records.</summary>
    public int TotalLength => checked(_length + _splicedBytes);

    public IReadOnlyList<Splice> Splices => _splices;

    public ReadOnlyMemory<byte> WrittenMemory => _buffer.AsMemory(0, _length);

    public ReadOnlySpan<byte> WrittenSpan => _buffer.AsSpan(0, _length);

    /// <summary>Discards the written data and keeps the buffer.</summary>
    public void Reset()
    {
        _length = 0;
        _splicedBytes = 0;
        _splices.Clear();
    }

    /// <summary>
    /// Resets the writer, and replaces a buffer larger than <paramref name="keptBytesMax"/> with one of the default
    /// size.
    /// </summary>
    /// <returns>The size of the released buffer, or 0 if it was kept.</returns>
    public int Reset(int keptBytesMax)
    {
        Reset();
        if (_splices.Capacity > KeptSplicesMax)
            _splices.Capacity = 0;
        var length = _buffer.Length;
        if (length <= keptBytesMax)
            return 0;
        ReturnToPool(_buffer);
        _buffer = ArrayPool<byte>.Shared.Rent(InitialCapacity);
        return length;
    }

    /// <summary>Grows the buffer in one step, which saves the copies of several smaller steps.</summary>
    public void EnsureCapacity(int bytes)
    {
        if (bytes > _buffer.Length)
            Grow(bytes - _length);
    }

    /// <summary>The current position, for <see cref="Rewind"/>.</summary>
    public WriterMark Mark => new(_length, _splices.Count);

    /// <summary>
    /// Discards everything written after the mark, and disposes the record sources spliced in since then.
    /// </summary>
    public void Rewind(WriterMark mark)
    {
        for (var i = mark.Splices; i < _splices.Count; i++)
        {
            _splicedBytes -= _splices[i].Source.Length;
            _splices[i].Source.Dispose();
        }

        _splices.RemoveRange(mark.Splices, _splices.Count - mark.Splices);
        _length = mark.Length;
    }

    public void Dispose()
    {
        Reset();
        ReturnToPool(_buffer);
        _buffer = [];
    }

    public void WriteBool(bool value) => Reserve(1)[0] = value ? (byte)1 : (byte)0;

    public void WriteInt8(sbyte value) => Reserve(1)[0] = (byte)value;

    public void WriteUInt8(byte value) => Reserve(1)[0] = value;

    public void WriteInt16(short value) => BinaryPrimitives.WriteInt16BigEndian(Reserve(2), value);

    public void WriteError(ErrorCode value)
    {
        WriteInt16((short)value);
        if (value != ErrorCode.None)
            OnError?.Invoke(value);
    }

    public void WriteUInt16(ushort value) => BinaryPrimitives.WriteUInt16BigEndian(Reserve(2), value);

    public void WriteInt32(int value) => BinaryPrimitives.WriteInt32BigEndian(Reserve(4), value);

    public void WriteUInt32(uint value) => BinaryPrimitives.WriteUInt32BigEndian(Reserve(4), value);

    public void WriteInt64(long value) => BinaryPrimitives.WriteInt64BigEndian(Reserve(8), value);

    public void WriteFloat64(double value) => BinaryPrimitives.WriteDoubleBigEndian(Reserve(8), value);

    public void WriteUuid(Uuid value) => value.Write(Reserve(Uuid.Size));

    /// <summary>Replaces four bytes written before: a frame's length, once it is known.</summary>
    public void PatchInt32(int position, int value) =>
        BinaryPrimitives.WriteInt32BigEndian(_buffer.AsSpan(0, _length)[position..], value);

    /// <summary>Writes the bytes without a length prefix.</summary>
    public void WriteRaw(ReadOnlySpan<byte> bytes) => bytes.CopyTo(Reserve(bytes.Length));

    /// <summary>Writes an unsigned varint: seven bits per byte, lowest bits first.</summary>
    public void WriteUnsignedVarint(uint value)
    {
        while (value >= 0x80)
        {
            WriteUInt8((byte)(value | 0x80));
            value >>= 7;
        }
        WriteUInt8((byte)value);
    }

    public void WriteNullableString(string? value, bool flexible)
    {
        if (value is not null)
            WriteString(value, flexible);
        else if (flexible)
            WriteUnsignedVarint(0);
        else
            WriteInt16(-1);
    }

    /// <exception cref="InvalidOperationException">
    /// The string takes more than 32767 bytes, which the protocol cannot carry.
    /// </exception>
    public void WriteString(string value, bool flexible)
    {
        var length = Encoding.UTF8.GetByteCount(value);
        if (length > WireLimits.StringBytesMax)
            throw new InvalidOperationException(
                $"A string of {length} bytes cannot be sent; the limit is {WireLimits.StringBytesMax}."
            );
        if (flexible)
            WriteUnsignedVarint((uint)length + 1);
        else
            WriteInt16((short)length);
        Encoding.UTF8.GetBytes(value, Reserve(length));
    }

    public void WriteNullableBytes(ReadOnlyMemory<byte>? value, bool flexible)
    {
        WriteLength(value?.Length ?? -1, flexible);
        if (value is { } bytes)
            WriteRaw(bytes.Span);
    }

    public void WriteBytes(ReadOnlyMemory<byte> value, bool flexible)
    {
        WriteLength(value.Length, flexible);
        WriteRaw(value.Span);
    }

    public void WriteNullableRecords(Records value, bool flexible)
    {
        if (value.IsNull)
            WriteLength(-1, flexible);
        else
            WriteRecords(value, flexible);
    }

    /// <summary>
    /// Once the buffer is this long, even small ranges of files are spliced instead of copied into it.
    /// </summary>
    public int CopiesRecordsUpTo { get; init; } = int.MaxValue;

    /// <summary>
    /// Gets the length that a copy would give the buffer, and returns false to splice the range instead.
    /// </summary>
    public Func<int, bool>? MayGrowTo { get; init; }

    /// <summary>Writes a non-nullable records field. A null value is written as empty records.</summary>
    /// <exception cref="IOException">The records must be copied from a file, but cannot be read.</exception>
    public void WriteRecords(Records value, bool flexible)
    {
        WriteLength(value.Length, flexible);
        if (value.Source is null)
        {
            WriteRaw(value.Memory.Span);
            return;
        }

        // Only a non-empty range of a file can be spliced, and a small one is cheaper to copy.
        var isWorthCopying = value.Length <= CopiedRecordsBytesMax && _length < CopiesRecordsUpTo;
        var shouldCopy = value.Length == 0 || !value.Source.IsFile || (isWorthCopying && HasMemoryFor(value.Length));
        if (shouldCopy)
        {
            using var source = value.Source;
            if (source.ReadInto(Reserve(value.Length)) != value.Length)
                throw new IOException("The records to be sent no longer exist");
            return;
        }

        _splices.Add(new Splice(_length, value.Source));
        _splicedBytes = checked(_splicedBytes + value.Length);
    }

    private bool HasMemoryFor(int copiedBytes) => MayGrowTo?.Invoke(_length + copiedBytes) ?? true;

    /// <summary>Writes the presence byte of a nullable structure and returns <paramref name="present"/>.</summary>
    public bool WriteIsPresent(bool present)
    {
        WriteInt8(present ? (sbyte)1 : (sbyte)-1);
        return present;
    }

    /// <summary>Writes the presence byte of a nullable structure in a tagged field, where 0 means null.</summary>
    public bool WriteTaggedIsPresent(bool present)
    {
        WriteInt8(present ? (sbyte)1 : (sbyte)0);
        return present;
    }

    /// <param name="count">-1 for null.</param>
    public void WriteArrayLength(int count, bool flexible) => WriteLength(count, flexible);

    // For a null list, the non-nullable methods write length 0 (empty), and the nullable ones write -1 (null).
    public void WriteInt8Array(List<sbyte>? items, bool flexible) => WriteInt8Items(items, 0, flexible);

    public void WriteNullableInt8Array(List<sbyte>? items, bool flexible) => WriteInt8Items(items, -1, flexible);

    public void WriteInt16Array(List<short>? items, bool flexible) => WriteInt16Items(items, 0, flexible);

    public void WriteNullableInt16Array(List<short>? items, bool flexible) => WriteInt16Items(items, -1, flexible);

    public void WriteInt32Array(List<int>? items, bool flexible) => WriteInt32Items(items, 0, flexible);

    public void WriteNullableInt32Array(List<int>? items, bool flexible) => WriteInt32Items(items, -1, flexible);

    public void WriteInt64Array(List<long>? items, bool flexible) => WriteInt64Items(items, 0, flexible);

    public void WriteNullableInt64Array(List<long>? items, bool flexible) => WriteInt64Items(items, -1, flexible);

    public void WriteUuidArray(List<Uuid>? items, bool flexible) => WriteUuidItems(items, 0, flexible);

    public void WriteNullableUuidArray(List<Uuid>? items, bool flexible) => WriteUuidItems(items, -1, flexible);

    public void WriteStringArray(List<string>? items, bool flexible) => WriteStringItems(items, 0, flexible);

    public void WriteNullableStringArray(List<string>? items, bool flexible) => WriteStringItems(items, -1, flexible);

    /// <summary>
    /// Writes the tagged fields of a structure whose schema declares none, so that it can only have unknown tags.
    /// </summary>
    public void WriteUnknownTags(List<UnknownTag>? unknown)
    {
        if (unknown is null or { Count: 0 })
        {
            WriteUInt8(0);
            return;
        }
        new TagSection(this, unknown).Complete();
    }

    /// <summary>
    /// Writes a varint before data that was already written, such as the length of a tagged field's value. The data is
    /// shifted if the varint needs more than one byte.
    /// </summary>
    /// <param name="position">The start of the data. The caller has reserved the one byte before it.</param>
    /// <param name="value">The number to write.</param>
    internal void InsertVarint(int position, uint value)
    {
        var extra = VarintBytes(value) - 1;
        if (extra > 0)
        {
            // Move the data, and the splices inside it, to make room for the longer varint.
            Reserve(extra);
            _buffer.AsSpan(position, _length - extra - position).CopyTo(_buffer.AsSpan(position + extra));
            for (var i = _splices.Count - 1; i >= 0 && _splices[i].Position >= position; i--)
                _splices[i] = _splices[i] with { Position = _splices[i].Position + extra };
        }
        var at = position - 1;
        for (; value >= 0x80; value >>= 7)
            _buffer[at++] = (byte)(value | 0x80);
        _buffer[at] = (byte)value;
    }

    private static int VarintBytes(uint value)
    {
        var bytes = 1;
        while ((value >>= 7) > 0)
            bytes++;
        return bytes;
    }

    private void WriteInt8Items(List<sbyte>? items, int lengthIfNull, bool flexible)
    {
        WriteLength(items?.Count ?? lengthIfNull, flexible);
        if (items is null)
            return;
        foreach (var item in items)
            WriteInt8(item);
    }

    private void WriteInt16Items(List<short>? items, int lengthIfNull, bool flexible)
    {
        WriteLength(items?.Count ?? lengthIfNull, flexible);
        if (items is null)
            return;
        foreach (var item in items)
            WriteInt16(item);
    }

    private void WriteInt32Items(List<int>? items, int lengthIfNull, bool flexible)
    {
        WriteLength(items?.Count ?? lengthIfNull, flexible);
        if (items is null)
            return;

        // The record of a large transaction has thousands of partitions, so they are converted as one block.
        var source = CollectionsMarshal.AsSpan(items);
        var target = MemoryMarshal.Cast<byte, int>(Reserve(checked(source.Length * sizeof(int))));
        if (BitConverter.IsLittleEndian)
            BinaryPrimitives.ReverseEndianness(source, target);
        else
            source.CopyTo(target);
    }

    private void WriteInt64Items(List<long>? items, int lengthIfNull, bool flexible)
    {
        WriteLength(items?.Count ?? lengthIfNull, flexible);
        if (items is null)
            return;
        foreach (var item in items)
            WriteInt64(item);
    }

    private void WriteUuidItems(List<Uuid>? items, int lengthIfNull, bool flexible)
    {
        WriteLength(items?.Count ?? lengthIfNull, flexible);
        if (items is null)
            return;
        foreach (var item in items)
            WriteUuid(item);
    }

    private void WriteStringItems(List<string>? items, int lengthIfNull, bool flexible)
    {
        WriteLength(items?.Count ?? lengthIfNull, flexible);
        if (items is null)
            return;
        foreach (var item in items)
            WriteString(item, flexible);
    }

    /// <summary>
    /// Writes a length, where -1 means null. Flexible versions store it plus one, as a varint (KIP-482).
    /// </summary>
    private void WriteLength(int length, bool flexible)
    {
        if (flexible)
            WriteUnsignedVarint((uint)(length + 1));
        else
            WriteInt32(length);
    }

    /// <summary>Extends the written length, and returns the new bytes for the caller to fill.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private Span<byte> Reserve(int count)
    {
        if (count > _buffer.Length - _length)
            Grow(count);
        var taken = _buffer.AsSpan(_length, count);
        _length += count;
        return taken;
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private void Grow(int count)
    {
        ObjectDisposedException.ThrowIf(_buffer.Length == 0, this);
        var needed = (long)_length + count;
        if (needed > Array.MaxLength)
            throw new InvalidOperationException("A message can't be longer than 2 GiB.");

        // Without room for the fields that follow a large batch, those would double its buffer.
        var followingBytes = needed > PooledBytesMax ? needed / 64 : 0;
        var newCapacity = (int)Math.Min(Array.MaxLength, Math.Max(needed + followingBytes, 2L * _buffer.Length));
        var larger =
            newCapacity <= PooledBytesMax
                ? ArrayPool<byte>.Shared.Rent(newCapacity)
                : LargeArrays.Allocate(newCapacity);
        _buffer.AsSpan(0, _length).CopyTo(larger);
        ReturnToPool(_buffer);
        _buffer = larger;
    }

    private static void ReturnToPool(byte[] buffer)
    {
        if (buffer.Length is > 0 and <= PooledBytesMax)
            ArrayPool<byte>.Shared.Return(buffer);
    }
}
