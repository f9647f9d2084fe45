using Ottla.Broker.Net;
using Ottla.Protocol.Extensions;
using Ottla.Runtime.Capacity;
using Ottla.Security;

namespace Ottla.Broker.Fetching;

/// <summary>Bounds the memory of the consumers' fetches that wait for records. Thread-safe.</summary>
/// <remarks>
/// A fetch that finds no room responds at once, and its connection is muted instead, which takes no memory. Followers
/// always wait. The first half of the memory takes no lock. The second half is divided among the users, or among the
/// hosts of anonymous clients, so that one of them cannot delay the records of all others.
/// </remarks>
internal sealed class WaitingFetches
{
    /// <summary>The longest pause after a fetch that could not wait. It is the clients' default wait.</summary>
    public const int PauseMsMax = 500;

    /// <summary>A partition's part of the request, of the plan and of the response.</summary>
    private const int BytesPerPartition = 500;

    /// <summary>A fetch of so few partitions counts as part of its connection, and writes no shared counter.</summary>
    private const int UncountedPartitionsMax = 8;

    private readonly MemoryLedger _memory;
    private readonly ByteSemaphore _firstHalf;
    private readonly FairShare<string> _secondHalf;

    public WaitingFetches(MemoryLedger memory)
    {
        _memory = memory;
        _firstHalf = memory.CreateShare(memory.Budget.WaitingFetchBytes / 2);
        _secondHalf = new(memory.Budget.WaitingFetchBytes / 2);
        memory.Count(() => _secondHalf.Used);
    }

    /// <summary>Returns null if there is no room.</summary>
    public Admission? TryAdmit(int partitions, RequestContext context)
    {
        if (context.IsInterBroker || partitions <= UncountedPartitionsMax)
            return new Admission();

        var bytes = (long)partitions * BytesPerPartition;
        if (_firstHalf.TryTake(bytes) is { } lease)
            return new Admission(lease, FairPart: null);

        var holder = context.Principal.Name == Principal.Anonymous.Name ? context.ClientHost : context.Principal.Name;
        if (_secondHalf.TryTake(holder, bytes) is { } fairPart)
            return new Admission(Lease: null, fairPart);

        _memory.Shortages.Record(MemoryUse.WaitingFetches);
        return null;
    }

    /// <summary>The memory of one waiting fetch, which must release it once.</summary>
    public readonly record struct Admission(ByteSemaphore.Lease? Lease, IDisposable? FairPart)
    {
        public void Release()
        {
            Lease?.Release();
            FairPart?.Dispose();
        }
    }
}
