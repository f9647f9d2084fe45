using Ottla.Console.Clusters;
using Ottla.Console.Http;

namespace Ottla.Console.Records;

/// <summary>
/// Limits the memory that one record search of the web console uses for fetch responses. A broker returns a whole batch
/// even if it exceeds the fetch size. To receive such a response, the search must acquire one of the console's few
/// slots for large searches, which it then holds until it is disposed.
/// </summary>
/// <remarks>It is thread-safe.</remarks>
internal sealed class SearchMemoryGuard(ConcurrencyLimit largeSearches, string? user = null) : IDisposable
{
    private readonly Lock _lock = new();
    private IDisposable? _slot;
    private bool _isRefused;
    private bool _isDisposed;

    /// <summary>
    /// Called by the consumer with the size of an incoming response. Returns whether the response may be read.
    /// </summary>
    public bool TryAdmitResponse(int responseBytes)
    {
        // Allow twice the fetch size, because the per-partition fields come on top of the records.
        if (responseBytes <= 2 * ConsoleCluster.SearchFetchMaxBytes)
            return true;
        lock (_lock)
        {
            if (!_isDisposed)
                _slot ??= largeSearches.TryAcquire(user);
            _isRefused = _isDisposed || _slot is null;
            return !_isRefused;
        }
    }

    /// <summary>
    /// Called by the search after each poll. If <see cref="TryAdmitResponse"/> has rejected a response, this tries once
    /// more to acquire a slot, and otherwise fails the search.
    /// </summary>
    /// <exception cref="RefusedException">A large response was rejected, and there is still no free slot.</exception>
    public void ThrowIfResponseWasRejected()
    {
        lock (_lock)
        {
            if (_isRefused)
                _slot ??= largeSearches.Acquire(user);
        }
    }

    public void Dispose()
    {
        lock (_lock)
        {
            _slot?.Dispose();
            (_slot, _isDisposed) = (null, true);
        }
    }
}
