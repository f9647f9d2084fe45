using System.Runtime.InteropServices;

namespace Ottla.Protocol.Codecs;

/// <summary>The functions of the zstd API that are used. Results are a size or an error code, as in libzstd.</summary>
internal abstract unsafe class ZstdLibrary
{
    /// <summary>Zero if there is no memory for it.</summary>
    public abstract nint CreateContext(bool isDecompression);

    public abstract void FreeContext(nint context, bool isDecompression);

    public abstract nuint SetParameter(nint context, int parameter, int value);

    public abstract nuint CompressBound(nuint sourceBytes);

    public abstract nuint Compress(nint context, byte* target, nuint targetBytes, byte* source, nuint sourceBytes);

    public abstract nuint CompressStream(nint context, Buffer* output, Buffer* input, int directive);

    public abstract nuint Decompress(nint context, byte* target, nuint targetBytes, byte* source, nuint sourceBytes);

    public abstract nuint DecompressStream(nint context, Buffer* output, Buffer* input);

    public abstract bool IsError(nuint result);

    /// <summary>The library's view of a buffer that is read or written in steps.</summary>
    [StructLayout(LayoutKind.Sequential)]
    public struct Buffer
    {
        public byte* Start;
        public nuint Size;
        public nuint Position;
    }
}
