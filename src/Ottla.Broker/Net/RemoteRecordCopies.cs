using Ottla.Protocol.Extensions;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Wire;
using Ottla.Runtime.Capacity;

namespace Ottla.Broker.Net;

/// <summary>
/// Lets the fetch responses that copy many records from the cache of remote reads take turns. Thread-safe.
/// </summary>
/// <remarks>
/// Many consumers can share one cached block, but each response gets a copy of it. A turn lasts only while a response
/// is encoded, so no client can keep it. The loan lasts until the response is sent, so that the next one waits instead
/// of losing its connection.
/// </remarks>
internal sealed class RemoteRecordCopies(MemoryLedger memory, TimeProvider time)
{
    /// <summary>What a consumer fetches from one partition by default.</summary>
    private const int UncountedBytesMax = 1 << 20;

    private readonly ByteSemaphore _share = memory.CreateShare(memory.Budget.BuiltResponseBytes);

    /// <summary>The bytes for which a response must wait, or 0.</summary>
    public static long BytesOf(IMessage? response)
    {
        long bytes = 0;
        if (response is FetchResponse fetch)
        {
            foreach (var topic in fetch.Responses)
            {
                foreach (var partition in topic.Partitions)
                    bytes += BytesOf(partition.Records);
            }
        }
        else if (response is ShareFetchResponse shareFetch)
        {
            foreach (var topic in shareFetch.Responses)
            {
                foreach (var partition in topic.Partitions)
                    bytes += BytesOf(partition.Records);
            }
        }

        return bytes > UncountedBytesMax ? bytes : 0;
    }

    public ValueTask<IDisposable> Borrow(long bytes) =>
        memory.Borrow(bytes, MemoryUse.BuiltResponses, CancellationToken.None);

    public async ValueTask<ByteSemaphore.Lease> TakeTurn(long bytes)
    {
        var startedAt = time.GetTimestamp();
        var lease = await _share.Take(bytes).ConfigureAwait(false);
        memory.Shortages.RecordWait(MemoryUse.BuiltResponses, startedAt);
        return lease;
    }

    private static int BytesOf(in Records records) => records.Source is { IsFile: false } ? records.Length : 0;
}
