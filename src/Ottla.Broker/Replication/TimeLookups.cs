using Ottla.Log;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Capacity;

namespace Ottla.Broker.Replication;

/// <summary>
/// Finds a record by time in a partition, in remote storage too. A lookup in a local log waits only for other lookups
/// in the same directory, and for memory.
/// </summary>
internal static class TimeLookups
{
    /// <param name="partition">Receives disk faults.</param>
    /// <param name="log">Its log.</param>
    /// <param name="timestampMs">
    /// Finds the first record that is not older; null finds the first with the largest timestamp.
    /// </param>
    /// <param name="timeoutMs">For remote storage; 0 is `remote.list.offsets.request.timeout.ms`.</param>
    /// <param name="cancellation">Ends a remote lookup.</param>
    public static async ValueTask<(ErrorCode Error, TimestampedOffset? Found)> Find(
        Partition partition,
        PartitionLog log,
        long? timestampMs,
        int timeoutMs = 0,
        CancellationToken cancellation = default
    )
    {
        ByteSemaphore.Lease? slot = null;
        IDisposable? memory = null;
        try
        {
            if (log.Settings.IsTiered && partition.Remote is { } remote)
            {
                var remoteTimeoutMs = timeoutMs > 0 ? timeoutMs : remote.LookupTimeoutMs;
                return await remote.FindByTime(log, timestampMs, remoteTimeoutMs, cancellation).ConfigureAwait(false);
            }

            if (partition.Hosted?.Directory is { } directory)
            {
                slot = await directory.TimeLookupSlots.Take(1, CancellationToken.None).ConfigureAwait(false);
                memory = await log.BorrowForDecompression(
                        log.Settings.DecompressedBytesMax,
                        MemoryUse.TimeLookups,
                        CancellationToken.None
                    )
                    .ConfigureAwait(false);
            }

            // The partition may have been deleted during the wait.
            if (partition.Log != log)
                return (partition.ClosedErrorOr(ErrorCode.KafkaStorageError), null);
            return (ErrorCode.None, timestampMs is { } from ? log.OffsetForTimestamp(from) : log.MaxTimestampOffset());
        }
        catch (IOException fault)
        {
            return (partition.ReportStorageFailure(log, fault, "looking up a timestamp"), null);
        }
        catch (CorruptBatchException)
        {
            return (log.Integrity.ReadError, null);
        }
        catch (RecordSizeException)
        {
            return (ErrorCode.InvalidRecord, null);
        }
        finally
        {
            memory?.Dispose();
            slot?.Release();
        }
    }
}
