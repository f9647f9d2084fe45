using Ottla.Runtime.Files;
using Ottla.Security;

namespace Ottla.Cli.Tools.RecordSets;

/// <summary>Reads or writes a file from its start. Its methods block, and the caller owns the file.</summary>
internal sealed class StorageFileStream(IStorageFile file) : SequentialStream
{
    public long TransferredBytes { get; private set; }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var read = file.Read(TransferredBytes, buffer.Span);
        TransferredBytes += read;
        return new(read);
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        file.Write(TransferredBytes, buffer.Span);
        TransferredBytes += buffer.Length;
        return ValueTask.CompletedTask;
    }
}
