namespace Ottla.Tiering.Stores;

/// <summary>Gives every request to a store a deadline, so that a connection that hangs is retried.</summary>
internal sealed class TimedStore(IObjectStore store, TimeProvider time) : IObjectStore
{
    private const int BaseSeconds = 20;

    /// <summary>The slowest transfer that is waited for.</summary>
    private const int BytesPerSecondMin = 256 << 10;

    public Task Put(string key, ObjectContent content, CancellationToken cancellation) => Within(key, content.Length, async deadline =>
    {
        await store.Put(key, content, deadline).ConfigureAwait(false);
        return 0;
    }, cancellation);

    public Task<int> Read(string key, long position, Memory<byte> buffer, CancellationToken cancellation) =>
        Within(key, buffer.Length, deadline => store.Read(key, position, buffer, deadline), cancellation);

    public Task Delete(string key, CancellationToken cancellation) => Within(key, 0, async deadline =>
    {
        await store.Delete(key, deadline).ConfigureAwait(false);
        return 0;
    }, cancellation);

    public void Dispose() => store.Dispose();

    private async Task<int> Within(string key, int bytes, Func<CancellationToken, Task<int>> request, CancellationToken cancellation)
    {
        var seconds = BaseSeconds + bytes / BytesPerSecondMin;
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(seconds), time);
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellation);
        try
        {
            return await request(deadline.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new RemoteStorageException($"the request for {key} timed out after {seconds} s");
        }
    }
}
