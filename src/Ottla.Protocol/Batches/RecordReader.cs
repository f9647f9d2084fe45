using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Protocol.Batches;

/// <summary>Walks the records of a batch of magic 2 with their keys, values and headers; made for `foreach`.</summary>
/// <remarks>
/// Borrows the bytes and does not allocate. The input is the decompressed data after the batch header, which
/// <see cref="BatchRecords"/> provides. Every length is checked against the rest of its record. An invalid length or
/// count throws <see cref="MalformedMessageException"/>.
/// </remarks>
public ref struct RecordReader
{
    private readonly BatchHeader _header;
    private readonly ReadOnlySpan<byte> _records;
    private readonly bool _usesLogAppendTime;
    private readonly int _count;
    private int _position;
    private int _recordsRead;
    private int _previousOffsetDelta = -1;

    public RecordReader(scoped in BatchHeader header, ReadOnlySpan<byte> records)
        : this(header, records, header.RecordCount) { }

    /// <summary>
    /// Overrides the header's record count, to read a subset of a batch. Deltas remain relative to the header.
    /// </summary>
    internal RecordReader(scoped in BatchHeader header, ReadOnlySpan<byte> records, int count)
    {
        if (header.Magic != BatchHeader.MagicLatest)
            throw new MalformedMessageException($"A batch with magic {header.Magic} cannot be read as magic 2.");
        if (count < 0)
            throw new MalformedMessageException($"A batch has the invalid record count {count}.");
        _header = header;
        _records = records;
        _count = count;
        _usesLogAppendTime = header.TimestampType == TimestampType.LogAppendTime;
    }

    /// <summary>A larger record throws <see cref="RecordSizeException"/> when it is reached.</summary>
    internal int RecordBytesMax { get; init; } = int.MaxValue;

    public Record Current { get; private set; }

    public readonly RecordReader GetEnumerator() => this;

    public bool MoveNext()
    {
        if (_recordsRead == _count)
        {
            if (_position != _records.Length)
                throw Malformed("has extra bytes after its last record");
            return false;
        }

        Current = ReadRecord();
        _recordsRead++;
        return true;
    }

    private Record ReadRecord()
    {
        var start = _position;
        if (
            !Varint.TryRead(_records, ref _position, out int length)
            || length < 0
            || length > _records.Length - _position
        )
            throw Malformed("has a record that does not fit");
        if (length > RecordBytesMax)
            throw TooLarge(length);
        var body = _records.Slice(_position, length);
        _position += length;

        // Skip the record's attributes byte.
        var bodyPosition = 1;
        if (
            !Varint.TryRead(body, ref bodyPosition, out long timestampDelta)
            || !Varint.TryRead(body, ref bodyPosition, out int offsetDelta)
        )
            throw Malformed("has a truncated record");
        CheckOffsetDelta(offsetDelta);
        var fieldsStart = bodyPosition;
        var key = ReadField(body, ref bodyPosition);
        var value = ReadField(body, ref bodyPosition);
        if (!Varint.TryRead(body, ref bodyPosition, out int headerCount) || headerCount < 0)
            throw Malformed("has a record with an invalid header count");
        var headersStart = bodyPosition;
        // The headers are only validated here, each as a key and a value. They stay encoded in the result.
        for (var i = 0; i < headerCount; i++)
        {
            if (ReadField(body, ref bodyPosition).IsNull)
                throw Malformed("has a header without a key");
            ReadField(body, ref bodyPosition);
        }

        if (bodyPosition != body.Length)
            throw Malformed("has a record longer than its fields");
        return new Record
        {
            Offset = _header.BaseOffset + offsetDelta,
            Timestamp = _usesLogAppendTime ? _header.MaxTimestamp : _header.BaseTimestamp + timestampDelta,
            Key = key,
            Value = value,
            Headers = new RecordHeaders(headerCount, body[headersStart..]),
            SizeInBytes = _position - start,
            Fields = body[fieldsStart..],
        };
    }

    /// <summary>Checks that the offsets in a compressed batch increase and stay within the batch.</summary>
    /// <remarks>
    /// A topic can be configured to store compressed batches without decompressing them, so their records may never
    /// have been validated. If such records claimed the offsets of other batches, compaction would remove the wrong
    /// records, and consumers would skip some.
    /// </remarks>
    private void CheckOffsetDelta(int offsetDelta)
    {
        var isInOrder = offsetDelta > _previousOffsetDelta && offsetDelta <= _header.LastOffsetDelta;
        if (_header.IsCompressed && !isInOrder)
            throw Malformed($"has a record with the invalid offset delta {offsetDelta}");
        _previousOffsetDelta = offsetDelta;
    }

    private readonly NullableBytes ReadField(ReadOnlySpan<byte> body, scoped ref int bodyPosition)
    {
        if (!Varint.TryRead(body, ref bodyPosition, out int length) || length > body.Length - bodyPosition)
            throw Malformed("has a record with a field that does not fit");
        var field = NullableBytes.Slice(body, bodyPosition, length);
        bodyPosition += field.Length;
        return field;
    }

    private readonly RecordSizeException TooLarge(int length) =>
        new(
            $"Cannot read the batch at offset {_header.BaseOffset}. "
                + RecordSizeException.Describe(length, RecordBytesMax)
        );

    private readonly MalformedMessageException Malformed(string problem) =>
        new($"The batch at offset {_header.BaseOffset} {problem} (after {_recordsRead} of {_count} records).");
}
