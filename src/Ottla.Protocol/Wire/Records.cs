namespace Ottla.Protocol.Wire;

/// <summary>
/// A protocol field of type `records`. Its batches are either in memory or in an external source, such as a range of a
/// log segment, which the connection sends with zero-copy I/O.
/// </summary>
/// <remarks>The memory is borrowed, typically from a request frame, and is valid only as long as that is.</remarks>
public readonly struct Records
{
    private readonly bool _present;

    public Records(ReadOnlyMemory<byte> memory)
    {
        Memory = memory;
        Length = memory.Length;
        _present = true;
    }

    public Records(IRecordsSource source)
    {
        Source = source;
        Length = source.Length;
        _present = true;
    }

    public static Records Null => default;

    public static Records Empty => new(ReadOnlyMemory<byte>.Empty);

    public bool IsNull => !_present;

    /// <summary>Bytes; empty where <see cref="Source"/> is set.</summary>
    public ReadOnlyMemory<byte> Memory { get; }

    public IRecordsSource? Source { get; }

    /// <summary>The size in bytes of the memory or the source.</summary>
    public int Length { get; }
}

/// <summary>An external source of record bytes. The code that sends or discards it must dispose it.</summary>
/// <remarks>After a failure, it may be disposed more than once.</remarks>
public interface IRecordsSource : IDisposable
{
    /// <summary>Length in bytes.</summary>
    int Length { get; }

    /// <summary>
    /// Whether it can be sent from a file. Any other source is copied into the message and disposed at once.
    /// </summary>
    bool IsFile => true;

    /// <summary>
    /// Copies as many bytes as fit, starting at the beginning of the source, and returns their number.
    /// </summary>
    int ReadInto(Span<byte> destination);
}
