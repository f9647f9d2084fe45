using System.Buffers;
using System.Buffers.Binary;
using System.IO.Compression;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;

namespace Ottla.Protocol.Codecs;

/// <summary>The gzip codec, implemented with .NET's zlib.</summary>
/// <remarks>
/// Gzip data consists of one or more members (RFC 1952), each with a header, deflate data and a trailer that ends with
/// the uncompressed length. The format gives no reliable bound for the decompressed size, so decompression is always
/// streamed.
/// </remarks>
internal sealed class Gzip : ICodec
{
    /// <summary>zlib's marker for its default level, which is 6.</summary>
    public const int LevelDefault = -1;

    /// <summary>A 10-byte header, at least 2 bytes of data and an 8-byte trailer.</summary>
    private const int MemberBytesMin = 20;

    /// <summary>The gzip encoding of empty input, for which GZipStream writes no output.</summary>
    private static ReadOnlySpan<byte> EmptyMember => [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 3, 3, 0, 0, 0, 0, 0, 0, 0, 0, 0];

    private static ReadOnlySpan<byte> MemberMagic => [0x1f, 0x8b, 8];

    public CompressionType Type => CompressionType.Gzip;

    public string? UnavailableBecause => null;

    public CodecOutcome Compress(ReadOnlySpan<byte> source, IBufferWriter<byte> target, int level)
    {
        if (source.IsEmpty)
        {
            target.Write(EmptyMember);
            return CodecOutcome.Done;
        }

        using var compressor = new GzipCompressor(target, level);
        compressor.Write(source);
        return CodecOutcome.Done;
    }

    public Compressor OpenCompressor(IBufferWriter<byte> target, int level) => new GzipCompressor(target, level);

    private static GZipStream OpenCompressionStream(IBufferWriter<byte> target, int level)
    {
        var options = new ZLibCompressionOptions { CompressionLevel = level < 0 ? 6 : Math.Clamp(level, 1, 9) };
        return new GZipStream(new BufferWriterStream(target), options);
    }

    private static void Free(GZipStream? gzip)
    {
        gzip?.Dispose();
        Codec.OnGzipStateFreed?.Invoke();
    }

    public long DecompressedBytesMax(ReadOnlySpan<byte> source) => long.MaxValue;

    /// <summary>Never called, because it needs a bound from <see cref="DecompressedBytesMax"/>.</summary>
    public CodecOutcome Decompress(ReadOnlySpan<byte> source, Span<byte> target, out int written)
    {
        Invariant.Fail("gzip is decompressed by pieces");
        written = 0;
        return CodecOutcome.Malformed;
    }

    public unsafe Decompressor Open(byte* source, int sourceBytes) => new GzipDecompressor(source, sourceBytes);

    /// <remarks>
    /// GZipStream ends silently if the header or trailer is missing, but Java's readers fail, so this class checks
    /// both.
    /// </remarks>
    private sealed unsafe class GzipDecompressor : Decompressor
    {
        private readonly byte* _source;
        private readonly int _sourceBytes;

        /// <summary>Null if the input does not start with a gzip member.</summary>
        private readonly GZipStream? _gzip;
        private long _decompressedBytes;

        public GzipDecompressor(byte* source, int sourceBytes)
        {
            _source = source;
            _sourceBytes = sourceBytes;
            if (sourceBytes >= MemberBytesMin && Source.StartsWith(MemberMagic))
                _gzip = new GZipStream(new UnmanagedMemoryStream(source, sourceBytes), CompressionMode.Decompress);
        }

        private ReadOnlySpan<byte> Source => new(_source, _sourceBytes);

        public override int Read(Span<byte> target)
        {
            if (_gzip is null || Outcome != CodecOutcome.Done)
                return Fail(CodecOutcome.Malformed);
            try
            {
                var read = _gzip.Read(target);
                _decompressedBytes += read;
                var isTruncated = read == 0 && !HasTrailer();
                return isTruncated ? Fail(CodecOutcome.Malformed) : read;
            }
            catch (InvalidDataException)
            {
                return Fail(CodecOutcome.Malformed);
            }
        }

        public override void Dispose() => Free(_gzip);

        /// <summary>
        /// Whether the input has the trailer that ends a gzip member. Its last four bytes are the member's uncompressed
        /// length, so this compares them with the number of bytes that were decompressed.
        /// </summary>
        private bool HasTrailer()
        {
            var declaredLength = BinaryPrimitives.ReadUInt32LittleEndian(Source[^sizeof(uint)..]);
            if (declaredLength == (uint)_decompressedBytes)
                return true;

            // With several members, the final length covers only the last one.
            var isLastOfSeveralMembers =
                declaredLength < _decompressedBytes && Source[MemberMagic.Length..].IndexOf(MemberMagic) >= 0;
            if (isLastOfSeveralMembers)
                return true;

            // Garbage may follow the trailer, which Java and .NET both ignore. So search for the expected length, from
            // the earliest position at which a member can have it.
            Span<byte> trailer = stackalloc byte[sizeof(uint)];
            BinaryPrimitives.WriteUInt32LittleEndian(trailer, (uint)_decompressedBytes);
            return Source[(MemberBytesMin - sizeof(uint))..].LastIndexOf(trailer) >= 0;
        }
    }

    private sealed class GzipCompressor(IBufferWriter<byte> target, int level) : Compressor
    {
        private readonly GZipStream _gzip = OpenCompressionStream(target, level);
        private bool _isEmpty = true;

        public override void Write(ReadOnlySpan<byte> piece)
        {
            _isEmpty &= piece.IsEmpty;
            _gzip.Write(piece);
        }

        public override void End()
        {
            _gzip.Dispose();
            if (_isEmpty)
                target.Write(EmptyMember);
        }

        public override void Dispose() => Free(_gzip);
    }

    /// <summary>Adapts a buffer writer to the output stream that GZipStream needs.</summary>
    private sealed class BufferWriterStream(IBufferWriter<byte> target) : Stream
    {
        public override bool CanRead => false;

        public override bool CanSeek => false;

        public override bool CanWrite => true;

        public override long Length => throw new NotSupportedException();

        public override long Position
        {
            get => throw new NotSupportedException();
            set => throw new NotSupportedException();
        }

        public override void Flush() { }

        public override void Write(ReadOnlySpan<byte> buffer) => target.Write(buffer);

        public override void Write(byte[] buffer, int offset, int count) => target.Write(buffer.AsSpan(offset, count));

        public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();
    }
}
