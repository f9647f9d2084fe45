using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;
using ArmAes = System.Runtime.Intrinsics.Arm.Aes;
using ArmCrc = System.Runtime.Intrinsics.Arm.Crc32;

namespace Ottla.Protocol.Primitives;

/// <summary>CRC-32C (Castagnoli), the checksum of record batches. Stateless and thread-safe.</summary>
/// <remarks>
/// <para>
/// Every produced byte is checksummed, so the fastest of three implementations is selected by CPU support and input
/// size. All give the same result.
/// </para>
/// <para>
/// "One stream" passes eight bytes at a time to <see cref="BitOperations"/>, which uses the CPU's CRC instruction or a
/// software fallback. Each instruction waits three cycles for the previous result.
/// </para>
/// <para>
/// "Three streams" (x86 and ARM) hides that wait by checksumming three adjacent blocks at once, which is three times as
/// fast. The results can be combined because a CRC is linear: the CRC state of A followed by B is that of A, multiplied
/// by a constant that depends only on B's length, XOR that of B.
/// </para>
/// <para>
/// "Folding" (AVX-512) uses the same rule on 256 bytes at a time. It multiplies the bytes accumulated so far by such a
/// constant, and XORs them into the next 256 bytes. All these multiplications are carry-less.
/// </para>
/// </remarks>
public static class Crc32C
{
    /// <summary>The minimum input size of the folding algorithm.</summary>
    private const int FoldingBytesMin = 256;

    /// <summary>
    /// Below this size, folding saves only tens of nanoseconds. The threshold keeps the small batches of startup from
    /// triggering its JIT compilation.
    /// </summary>
    private const int FoldingBytesWorthwhile = 2048;

    /// <summary>
    /// The largest of the three sizes of an interleaved stream. A large batch is usually not in the CPU cache, and the
    /// hardware prefetcher helps only if each stream spans many memory pages.
    /// </summary>
    private const int HugeStreamBytes = 32 << 10;

    private const int LongStreamBytes = 1024;
    private const int ShortStreamBytes = 256;

    // Each constant is a bit-reflected power of x modulo the CRC polynomial. Multiplying by it moves a partial result
    // forward over later data.
    // FoldD moves it by D bits, and holds x^(D+32) and x^(D-32) in 33 bits each.
    // ShiftN moves it by N bytes, and holds x^(8N-33).
    private const ulong Fold2048Low = 0x0dcb17aa4,
        Fold2048High = 0x0b9e02b86;
    private const ulong Fold512Low = 0x0740eef02,
        Fold512High = 0x09e4addf8;
    private const ulong Fold384Low = 0x01c291d04,
        Fold384High = 0x1d82c63da;
    private const ulong Fold256Low = 0x1384aa63a,
        Fold256High = 0x0ba4fc28e;
    private const ulong Fold128Low = 0x0f20c0dfe,
        Fold128High = 0x14cd00bd6;
    private const ulong Shift256 = 0xb9e02b86,
        Shift512 = 0xdd7e3b0c,
        Shift1024 = 0x170076fa,
        Shift2048 = 0xa51b6135;
    private const ulong Shift32768 = 0x5ae703ab,
        Shift65536 = 0xc5013a36;

    /// <summary>Checksum of <paramref name="data"/>.</summary>
    public static uint Compute(ReadOnlySpan<byte> data) => Append(0, data);

    /// <summary>
    /// Extends the checksum <paramref name="crc"/> with <paramref name="data"/>. The checksum of empty input is 0.
    /// </summary>
    public static uint Append(uint crc, ReadOnlySpan<byte> data)
    {
        if (data.Length >= FoldingBytesWorthwhile && CanFold)
            return AppendByFolding(crc, data);
        if (data.Length >= 3 * ShortStreamBytes)
        {
            if (X86Instructions.IsSupported)
                return AppendWithThreeStreams<X86Instructions>(crc, data);
            if (ArmInstructions.IsSupported)
                return AppendWithThreeStreams<ArmInstructions>(crc, data);
        }

        return AppendWithOneStream(crc, data);
    }

    internal static bool CanFold => Pclmulqdq.V512.IsSupported && Avx512F.IsSupported && Sse42.X64.IsSupported;

    internal static bool CanRunThreeStreams => X86Instructions.IsSupported || ArmInstructions.IsSupported;

    internal static uint AppendWithOneStream(uint crc, ReadOnlySpan<byte> data) => ~UpdateScalar(~crc, data);

    internal static uint AppendWithThreeStreams(uint crc, ReadOnlySpan<byte> data) =>
        X86Instructions.IsSupported
            ? AppendWithThreeStreams<X86Instructions>(crc, data)
            : AppendWithThreeStreams<ArmInstructions>(crc, data);

    internal static uint AppendByFolding(uint crc, ReadOnlySpan<byte> data)
    {
        Invariant.That(data.Length >= FoldingBytesMin);
        ref var dataStart = ref MemoryMarshal.GetReference(data);

        // Four accumulators of 64 bytes each. The running state, which is the inverted checksum, is XORed into the
        // first bytes.
        var a = Load(ref dataStart, 0) ^ Vector512.CreateScalar(~crc).AsUInt64();
        var b = Load(ref dataStart, 64);
        var c = Load(ref dataStart, 128);
        var d = Load(ref dataStart, 192);
        var position = FoldingBytesMin;
        var foldBy256Bytes = BroadcastFoldConstants(Fold2048Low, Fold2048High);
        for (; position <= data.Length - 256; position += 256)
        {
            a = Fold(a, foldBy256Bytes, Load(ref dataStart, position));
            b = Fold(b, foldBy256Bytes, Load(ref dataStart, position + 64));
            c = Fold(c, foldBy256Bytes, Load(ref dataStart, position + 128));
            d = Fold(d, foldBy256Bytes, Load(ref dataStart, position + 192));
        }

        // Reduce the four accumulators to one, and fold the remaining 64-byte blocks into it.
        var foldBy64Bytes = BroadcastFoldConstants(Fold512Low, Fold512High);
        d = Fold(Fold(Fold(a, foldBy64Bytes, b), foldBy64Bytes, c), foldBy64Bytes, d);
        for (; position <= data.Length - 64; position += 64)
            d = Fold(d, foldBy64Bytes, Load(ref dataStart, position));

        // Reduce its four 128-bit lanes to one, and that to 32 bits with the CRC instruction.
        var last =
            Fold(d.GetLower().GetLower(), Fold384Low, Fold384High)
            ^ Fold(d.GetLower().GetUpper(), Fold256Low, Fold256High)
            ^ Fold(d.GetUpper().GetLower(), Fold128Low, Fold128High)
            ^ d.GetUpper().GetUpper();
        var state = (uint)Sse42.X64.Crc32(Sse42.X64.Crc32(0, last[0]), last[1]);
        return ~UpdateScalar(state, data[position..]);
    }

    private static uint AppendWithThreeStreams<TInstructions>(uint crc, ReadOnlySpan<byte> data)
        where TInstructions : struct, ICrcInstructions
    {
        var state = ~crc;
        for (; data.Length >= 3 * HugeStreamBytes; data = data[(3 * HugeStreamBytes)..])
            state = UpdateInterleaved<TInstructions>(state, data, HugeStreamBytes, Shift32768, Shift65536);
        for (; data.Length >= 3 * LongStreamBytes; data = data[(3 * LongStreamBytes)..])
            state = UpdateInterleaved<TInstructions>(state, data, LongStreamBytes, Shift1024, Shift2048);
        for (; data.Length >= 3 * ShortStreamBytes; data = data[(3 * ShortStreamBytes)..])
            state = UpdateInterleaved<TInstructions>(state, data, ShortStreamBytes, Shift256, Shift512);
        return ~UpdateScalar(state, data);
    }

    /// <summary>
    /// Checksums three consecutive blocks of <paramref name="streamBytes"/> in parallel, and combines the results by
    /// shifting the first over two blocks and the second over one.
    /// </summary>
    private static uint UpdateInterleaved<TInstructions>(
        uint state,
        ReadOnlySpan<byte> data,
        int streamBytes,
        ulong shiftOne,
        ulong shiftTwo
    )
        where TInstructions : struct, ICrcInstructions
    {
        ref var dataStart = ref MemoryMarshal.GetReference(data);
        uint a = state,
            b = 0,
            c = 0;
        for (nint i = 0; i < streamBytes; i += sizeof(ulong))
        {
            a = TInstructions.Step(a, ReadWord(ref dataStart, i));
            b = TInstructions.Step(b, ReadWord(ref dataStart, i + streamBytes));
            c = TInstructions.Step(c, ReadWord(ref dataStart, i + 2 * (nint)streamBytes));
        }

        // A CRC step from state 0 reduces each 64-bit product to 32 bits.
        return TInstructions.Step(0, TInstructions.Multiply(a, shiftTwo))
            ^ TInstructions.Step(0, TInstructions.Multiply(b, shiftOne))
            ^ c;
    }

    private static uint UpdateScalar(uint state, ReadOnlySpan<byte> data)
    {
        ref var dataStart = ref MemoryMarshal.GetReference(data);
        nint i = 0;
        for (; i <= data.Length - sizeof(ulong); i += sizeof(ulong))
            state = BitOperations.Crc32C(state, ReadWord(ref dataStart, i));
        for (; i < data.Length; i++)
            state = BitOperations.Crc32C(state, Unsafe.Add(ref dataStart, i));
        return state;
    }

    private static ulong ReadWord(ref byte dataStart, nint offset) =>
        Unsafe.ReadUnaligned<ulong>(ref Unsafe.Add(ref dataStart, offset));

    private static Vector512<ulong> Load(ref byte dataStart, nint offset) =>
        Unsafe.ReadUnaligned<Vector512<ulong>>(ref Unsafe.Add(ref dataStart, offset));

    private static Vector512<ulong> BroadcastFoldConstants(ulong low, ulong high) =>
        Vector512.Create(Vector256.Create(Vector128.Create(low, high)));

    /// <summary>
    /// Multiplies the low halves (0x00) and the high halves (0x11) of each lane, and XORs both with the next data
    /// (0x96).
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector512<ulong> Fold(Vector512<ulong> sum, Vector512<ulong> multiplier, Vector512<ulong> next) =>
        Avx512F.TernaryLogic(
            Pclmulqdq.V512.CarrylessMultiply(sum, multiplier, 0x00),
            Pclmulqdq.V512.CarrylessMultiply(sum, multiplier, 0x11),
            next,
            0x96
        );

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector128<ulong> Fold(Vector128<ulong> sum, ulong low, ulong high)
    {
        var multiplier = Vector128.Create(low, high);
        return Pclmulqdq.CarrylessMultiply(sum, multiplier, 0x00) ^ Pclmulqdq.CarrylessMultiply(sum, multiplier, 0x11);
    }

    /// <summary>The processor's CRC instruction and its carry-less multiplication.</summary>
    private interface ICrcInstructions
    {
        static abstract uint Step(uint state, ulong word);

        static abstract ulong Multiply(uint state, ulong multiplier);
    }

    private readonly struct X86Instructions : ICrcInstructions
    {
        public static bool IsSupported => Sse42.X64.IsSupported && Pclmulqdq.IsSupported;

        public static uint Step(uint state, ulong word) => (uint)Sse42.X64.Crc32(state, word);

        public static ulong Multiply(uint state, ulong multiplier) =>
            Pclmulqdq.CarrylessMultiply(Vector128.CreateScalar((ulong)state), Vector128.CreateScalar(multiplier), 0x00)[
                0
            ];
    }

    private readonly struct ArmInstructions : ICrcInstructions
    {
        public static bool IsSupported => ArmCrc.Arm64.IsSupported && ArmAes.IsSupported;

        public static uint Step(uint state, ulong word) => ArmCrc.Arm64.ComputeCrc32C(state, word);

        public static ulong Multiply(uint state, ulong multiplier) =>
            ArmAes.PolynomialMultiplyWideningLower(Vector64.Create((ulong)state), Vector64.Create(multiplier))[0];
    }
}
