using System.Buffers;
using Ottla.Protocol.Batches;

namespace Ottla.Protocol.Codecs;

/// <summary>Looks up codecs by compression type and provides size-limited decompression.</summary>
public static class Codec
{
    private static readonly ICodec?[] s_byType = [null, new Gzip(), new Snappy(), new Lz4(), new Zstd()];

    /// <summary>Returns the codec, or null for <see cref="CompressionType.None"/> and unknown types.</summary>
    public static ICodec? For(CompressionType type) => (int)type < s_byType.Length ? s_byType[(int)type] : null;

    /// <summary>Called on any thread after zlib has freed its state, which can fragment the native heap.</summary>
    public static Action? OnGzipStateFreed { get; set; }

    /// <summary>
    /// Kafka's default for `compression.gzip.level`, `compression.lz4.level` or `compression.zstd.level`.
    /// </summary>
    public static int DefaultLevel(CompressionType type) =>
        type switch
        {
            CompressionType.Gzip => Gzip.LevelDefault,
            CompressionType.Lz4 => Lz4.LevelDefault,
            CompressionType.Zstd => Zstd.LevelDefault,
            _ => 0,
        };

    /// <summary>
    /// Decompresses <paramref name="source"/>, and fails if the output exceeds <paramref name="bytesMax"/>. After a
    /// failure the output is unusable.
    /// </summary>
    public static CodecOutcome Decompress(
        CompressionType type,
        ReadOnlySpan<byte> source,
        IBufferWriter<byte> target,
        int bytesMax
    )
    {
        if (For(type) is not { } codec)
            return CodecOutcome.Malformed;
        return Decompress(codec, source, target, bytesMax);
    }

    internal static CodecOutcome Decompress(
        ICodec codec,
        ReadOnlySpan<byte> source,
        IBufferWriter<byte> target,
        int bytesMax
    )
    {
        if (codec.UnavailableBecause is not null)
            return CodecOutcome.Unavailable;
        var bound = codec.DecompressedBytesMax(source);
        if (bound < 0)
            return CodecOutcome.Malformed;
        if (bound > DecompressionBuffers.LargeBytes)
            return DecompressStreaming(codec, source, target, bytesMax);

        var outcome = codec.Decompress(source, target.GetSpan((int)bound), out var written);
        if (outcome != CodecOutcome.Done)
            return outcome;
        if (written > bytesMax)
            return CodecOutcome.TooLarge;
        target.Advance(written);
        return CodecOutcome.Done;
    }

    private static unsafe CodecOutcome DecompressStreaming(
        ICodec codec,
        ReadOnlySpan<byte> source,
        IBufferWriter<byte> target,
        int bytesMax
    )
    {
        const int chunkBytes = 64 << 10;
        fixed (byte* start = source)
        {
            using var decompressor = codec.Open(start, source.Length);
            for (long total = 0; ; )
            {
                var read = decompressor.Read(target.GetSpan(chunkBytes));
                if (read == 0)
                    return decompressor.Outcome;
                total += read;
                if (total > bytesMax)
                    return CodecOutcome.TooLarge;
                target.Advance(read);
            }
        }
    }
}
