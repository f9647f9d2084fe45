using System.Buffers;

namespace Ottla.Protocol.Codecs;

/// <summary>A streaming decompressor.</summary>
/// <remarks>
/// Not thread-safe. The owner must keep the source pinned and dispose the decompressor. On invalid data,
/// <see cref="Read"/> returns 0 and <see cref="Outcome"/> gives the reason.
/// </remarks>
public abstract class Decompressor : IDisposable
{
    /// <summary><see cref="CodecOutcome.Done"/> unless an error has occurred.</summary>
    public CodecOutcome Outcome { get; private protected set; }

    /// <summary>
    /// Decompresses into <paramref name="target"/>, which must not be empty. Returns the number of bytes, or 0 at the
    /// end of the data or on an error.
    /// </summary>
    public abstract int Read(Span<byte> target);

    public abstract void Dispose();

    private protected int Fail(CodecOutcome outcome)
    {
        Outcome = outcome;
        return 0;
    }
}

/// <summary>A streaming decompressor for block formats. It buffers one decompressed block at a time.</summary>
/// <remarks>
/// The buffer is pooled because Go clients write 4 MiB LZ4 blocks, and allocating that for each batch would dominate
/// the cost.
/// </remarks>
internal abstract class BlockDecompressor : Decompressor
{
    private byte[] _block = [];
    private int _position;
    private int _length;

    public sealed override int Read(Span<byte> target)
    {
        while (_position == _length)
        {
            _position = 0;
            var hasFailed = Outcome != CodecOutcome.Done;
            _length = hasFailed ? -1 : NextBlock(ref _block);
            if (_length < 0)
            {
                // The data has ended or is invalid.
                _length = 0;
                return 0;
            }
        }

        var taken = Math.Min(target.Length, _length - _position);
        _block.AsSpan(_position, taken).CopyTo(target);
        _position += taken;
        return taken;
    }

    public override void Dispose() => RentOrRelease(ref _block, bytes: 0);

    /// <summary>
    /// Replaces the pooled buffer if it is smaller than <paramref name="bytes"/>. A size of 0 releases it.
    /// </summary>
    private protected static void RentOrRelease(ref byte[] block, int bytes)
    {
        if (bytes > 0 && block.Length >= bytes)
            return;
        if (block.Length > 0)
            ArrayPool<byte>.Shared.Return(block);
        block = bytes > 0 ? ArrayPool<byte>.Shared.Rent(bytes) : [];
    }

    /// <summary>
    /// Decompresses the next block into <paramref name="block"/>, growing it if needed. Returns the length, or -1 at
    /// the end of the data or after <see cref="Decompressor.Fail"/>.
    /// </summary>
    private protected abstract int NextBlock(ref byte[] block);
}
