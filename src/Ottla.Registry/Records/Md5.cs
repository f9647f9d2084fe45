using System.Buffers.Binary;
using System.Numerics;

namespace Ottla.Registry.Records;

/// <summary>
/// MD5 (RFC 1321), from which Confluent's registry derives the GUID of a schema. It is an identifier and protects
/// nothing.
/// </summary>
/// <remarks>.NET's MD5 needs OpenSSL, which a node without TLS does not load and may not have.</remarks>
internal static class Md5
{
    private const int BlockBytes = 64;

    private static readonly uint[] _sines =
    [
        .. Enumerable.Range(1, 64).Select(step => (uint)(Math.Abs(Math.Sin(step)) * (1L << 32))),
    ];

    private static ReadOnlySpan<byte> Shifts => [7, 12, 17, 22, 5, 9, 14, 20, 4, 11, 16, 23, 6, 10, 15, 21];

    public static Guid Of(ReadOnlySpan<byte> bytes)
    {
        Span<uint> state = [0x67452301, 0xEFCDAB89, 0x98BADCFE, 0x10325476];
        // Pad the last partial block with 0x80, zeros and the input's length in bits. That takes a second block if the
        // length does not fit into the first.
        var rest = bytes.Length % BlockBytes;
        Span<byte> tail = stackalloc byte[rest < BlockBytes - sizeof(long) ? BlockBytes : 2 * BlockBytes];
        bytes[^rest..].CopyTo(tail);
        tail[rest] = 0x80;
        BinaryPrimitives.WriteInt64LittleEndian(tail[^sizeof(long)..], 8L * bytes.Length);
        ProcessBlocks(state, bytes[..^rest]);
        ProcessBlocks(state, tail);
        // The digest is the final state. The padding buffer is reused for its bytes.
        for (var at = 0; at < state.Length; at++)
            BinaryPrimitives.WriteUInt32LittleEndian(tail[(4 * at)..], state[at]);
        return new(tail[..16], bigEndian: true);
    }

    private static void ProcessBlocks(Span<uint> state, ReadOnlySpan<byte> blocks)
    {
        var sines = _sines;
        for (; !blocks.IsEmpty; blocks = blocks[BlockBytes..])
        {
            var (a, b, c, d) = (state[0], state[1], state[2], state[3]);
            for (var step = 0; step < sines.Length; step++)
            {
                // Each of the four rounds of 16 steps has its own bit function, and its own order of the block's words.
                var round = step >> 4;
                var (mixed, word) = round switch
                {
                    0 => ((b & c) | (~b & d), step),
                    1 => ((d & b) | (~d & c), (5 * step) + 1),
                    2 => (b ^ c ^ d, (3 * step) + 5),
                    _ => (c ^ (b | ~d), 7 * step),
                };
                var input = BinaryPrimitives.ReadUInt32LittleEndian(blocks[(sizeof(uint) * (word & 15))..]);
                var sum = a + mixed + sines[step] + input;
                // Each round cycles through its own four shifts.
                var shift = Shifts[(4 * round) + (step & 3)];
                var nextB = b + BitOperations.RotateLeft(sum, shift);
                (a, b, c, d) = (d, nextB, b, c);
            }

            state[0] += a;
            state[1] += b;
            state[2] += c;
            state[3] += d;
        }
    }
}
