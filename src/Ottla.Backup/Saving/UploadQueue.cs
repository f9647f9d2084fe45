using Ottla.Backup.Storage;

namespace Ottla.Backup.Saving;

/// <summary>
/// Writes data files while the next ones are fetched. It owns each fetch response until its files are stored. Not
/// thread-safe.
/// </summary>
internal sealed class UploadQueue(BackupStore store, CancellationToken cancellation) : IAsyncDisposable
{
    /// <summary>How many fetch responses are held at a time, which bounds the memory of a backup.</summary>
    private const int ResponsesMax = 4;

    /// <summary>How many files of one response are written concurrently.</summary>
    private const int WritesPerResponse = 8;

    private readonly Queue<(Task Written, IDisposable Response)> _uploads = [];

    /// <summary>Starts to write the files. If the queue is then full, waits for the oldest response's files.</summary>
    public async Task Add(List<NewFile> files, IDisposable response)
    {
        _uploads.Enqueue((Write(files), response));
        if (_uploads.Count < ResponsesMax)
            return;
        await _uploads.Peek().Written;
        _uploads.Dequeue().Response.Dispose();
    }

    /// <summary>Completes when every file that was added is durable.</summary>
    public Task Flush() => Task.WhenAll(_uploads.Select(upload => upload.Written));

    public async ValueTask DisposeAsync() => await Flush().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private async Task Write(List<NewFile> files)
    {
        foreach (var chunk in files.Chunk(WritesPerResponse))
            await Task.WhenAll(chunk.Select(file => store.Put(file.Name.Key, file.Bytes, cancellation)));
    }
}
