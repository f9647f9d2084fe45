using System.Text;
using Ottla.Protocol.Primitives;

namespace Ottla.Protocol.Batches;

/// <summary>One record of a batch, as <see cref="RecordReader"/> shows it; borrows the batch's bytes.</summary>
public readonly ref struct Record
{
    public Offset Offset { get; internal init; }

    /// <summary>
    /// The timestamp in Unix milliseconds, or -1 if there is none. In a LogAppendTime batch it is the append time.
    /// </summary>
    public long Timestamp { get; internal init; }

    public NullableBytes Key { get; internal init; }

    public NullableBytes Value { get; internal init; }

    public RecordHeaders Headers { get; internal init; }

    /// <summary>The uncompressed size of the encoded record, including its length prefix.</summary>
    public int SizeInBytes { get; internal init; }

    /// <summary>The encoded key, value and headers, which do not depend on the batch header.</summary>
    internal ReadOnlySpan<byte> Fields { get; init; }
}

/// <summary>A header that a record is built with. Keys are never null; values may be.</summary>
public readonly record struct RecordHeader(string Key, byte[]? Value);

/// <summary>An enumerable view of a record's headers. The reader has already validated their encoding.</summary>
public readonly ref struct RecordHeaders
{
    internal RecordHeaders(int count, ReadOnlySpan<byte> encoded)
    {
        Count = count;
        Encoded = encoded;
    }

    public int Count { get; }

    /// <summary>The encoded headers without their count prefix.</summary>
    public ReadOnlySpan<byte> Encoded { get; }

    public Enumerator GetEnumerator() => new(this);

    public RecordHeader[] ToArray()
    {
        var headers = new RecordHeader[Count];
        var i = 0;
        foreach (var header in this)
            headers[i++] = new RecordHeader(header.Key, header.Value.ToArray());
        return headers;
    }

    public readonly ref struct Header
    {
        public ReadOnlySpan<byte> KeyUtf8 { get; internal init; }

        public NullableBytes Value { get; internal init; }

        public string Key => Encoding.UTF8.GetString(KeyUtf8);
    }

    public ref struct Enumerator(RecordHeaders headers)
    {
        private readonly RecordHeaders _headers = headers;
        private int _position;
        private int _headersRead;

        public Header Current { get; private set; }

        public bool MoveNext()
        {
            if (_headersRead == _headers.Count)
                return false;
            _headersRead++;
            var key = ReadField();
            Current = new Header { KeyUtf8 = key.Span, Value = ReadField() };
            return true;
        }

        private NullableBytes ReadField()
        {
            var hasLength = Varint.TryRead(_headers.Encoded, ref _position, out int length);
            Invariant.That(hasLength);
            var bytes = NullableBytes.Slice(_headers.Encoded, _position, length);
            _position += bytes.Length;
            return bytes;
        }
    }
}
