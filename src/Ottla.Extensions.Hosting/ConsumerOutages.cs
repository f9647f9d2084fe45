namespace Ottla.Extensions.Hosting;

/// <summary>
/// The records that hosted consumers retry without a limit, for the health check. Each running handler has at most one
/// entry. Thread-safe.
/// </summary>
internal sealed class ConsumerOutages
{
    private readonly Lock _lock = new();
    private readonly LinkedList<Outage> _oldestFirst = [];

    public Outage? Oldest
    {
        get
        {
            lock (_lock)
                return _oldestFirst.First?.Value;
        }
    }

    /// <summary>Reports an outage until the result is disposed.</summary>
    public IDisposable Begin(Outage outage)
    {
        lock (_lock)
            return new Entry(this, _oldestFirst.AddLast(outage));
    }

    /// <param name="Records">Describes the record or the batch that waits.</param>
    internal sealed record Outage(string GroupId, string Records, Exception Error);

    private sealed class Entry(ConsumerOutages owner, LinkedListNode<Outage> node) : IDisposable
    {
        public void Dispose()
        {
            lock (owner._lock)
                owner._oldestFirst.Remove(node);
        }
    }
}
