using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Loops;

namespace Ottla.Broker.Storage;

/// <summary>
/// Reports to the controller which of this node's log directories holds each replica (AssignReplicasToDirs, KIP-858).
/// </summary>
/// <remarks>
/// <para>
/// Thread-safe. Only the latest assignment of each partition is queued, so the queue is bounded by the partition count.
/// One request is in flight at a time, with up to <see cref="ReplicasPerRequestMax"/> assignments: 10,000 new
/// partitions cost a handful of requests and flushes.
/// </para>
/// <para>
/// After a top-level error, the assignments are requeued and retried after a backoff, until the node stops. An error
/// for a single replica is not retried: the partition was deleted or reassigned, as the next metadata image will show.
/// </para>
/// </remarks>
/// <param name="send">Sends a request to the active controller and returns its top-level error.</param>
/// <param name="self">Returns this broker's id and registered epoch.</param>
/// <param name="time">Creates the retry timer.</param>
/// <param name="fault">Called with unexpected exceptions, which indicate a bug.</param>
internal sealed class DirectoryAssignments(
    Func<AssignReplicasToDirsRequest, Task<ErrorCode>> send,
    Func<(BrokerId Broker, BrokerEpoch Epoch)> self,
    TimeProvider time,
    Action<Exception> fault
)
{
    /// <summary>
    /// The most assignments in one request. They make about 150 KiB of records, which is small for a metadata log
    /// batch, but enough to amortize its flush.
    /// </summary>
    public const int ReplicasPerRequestMax = 2_250;

    /// <summary>
    /// The delay before a failed request is retried. It is long enough for a quorum election, and short enough that the
    /// delayed assignment goes unnoticed.
    /// </summary>
    public static readonly TimeSpan RetryBackoff = TimeSpan.FromMilliseconds(500);

    private readonly Lock _lock = new();
    private readonly Dictionary<(Uuid Topic, int Partition), Uuid> _directoryByReplica = [];
    private bool _isSending;
    private bool _isStopped;
    private ITimer? _retryTimer;

    /// <summary>The number of assignments that wait to be sent to the controller.</summary>
    public int PendingCount
    {
        get
        {
            lock (_lock)
                return _directoryByReplica.Count;
        }
    }

    /// <summary>
    /// Queues an assignment for a replica that is not in the directory that the controller has recorded.
    /// </summary>
    public void Enqueue(Uuid topicId, int partition, Uuid directory)
    {
        lock (_lock)
        {
            if (!_isStopped)
                _directoryByReplica[(topicId, partition)] = directory;
        }
    }

    /// <summary>
    /// Starts sending the queued assignments and returns at once. Called after a whole image is applied, so that its
    /// partitions are batched.
    /// </summary>
    public void SendQueued()
    {
        lock (_lock)
        {
            if (_isSending || _directoryByReplica.Count == 0)
                return;
            _isSending = true;
        }

        Unawaited.Watch(SendAll(), fault);
    }

    public void Stop()
    {
        lock (_lock)
        {
            _isStopped = true;
            _directoryByReplica.Clear();
            _retryTimer?.Dispose();
        }
    }

    private async Task SendAll()
    {
        while (TakeNextRequest() is { } request)
        {
            if (await send(request).ConfigureAwait(false) == ErrorCode.None)
                continue;
            RequeueAndScheduleRetry(request);
            return;
        }
    }

    /// <summary>Requeues the assignments of a failed request, except for partitions that have a newer one.</summary>
    private void RequeueAndScheduleRetry(AssignReplicasToDirsRequest request)
    {
        lock (_lock)
        {
            _isSending = false;
            if (_isStopped)
                return;
            foreach (var directory in request.Directories)
            {
                foreach (var topic in directory.Topics)
                {
                    foreach (var partition in topic.Partitions)
                        _directoryByReplica.TryAdd((topic.TopicId, partition.PartitionIndex), directory.Id);
                }
            }

            _retryTimer?.Dispose();
            _retryTimer = time.CreateTimer(
                static assignments => ((DirectoryAssignments)assignments!).SendQueued(),
                this,
                RetryBackoff,
                Timeout.InfiniteTimeSpan
            );
        }
    }

    /// <summary>
    /// Moves queued assignments into a request. If there are none, it marks the send loop as ended and returns null.
    /// </summary>
    private AssignReplicasToDirsRequest? TakeNextRequest()
    {
        lock (_lock)
        {
            if (_directoryByReplica.Count == 0)
            {
                _isSending = false;
                return null;
            }

            var taken = _directoryByReplica.Take(ReplicasPerRequestMax).ToArray();
            foreach (var (replica, _) in taken)
                _directoryByReplica.Remove(replica);
            var (broker, epoch) = self();
            return new()
            {
                BrokerId = broker.Value,
                BrokerEpoch = epoch.Value,
                Directories = [.. taken.GroupBy(entry => entry.Value, entry => entry.Key).Select(ToDirectoryData)],
            };
        }
    }

    private static AssignReplicasToDirsRequest.DirectoryData ToDirectoryData(
        IGrouping<Uuid, (Uuid Topic, int Partition)> replicasInDirectory
    ) =>
        new()
        {
            Id = replicasInDirectory.Key,
            Topics =
            [
                .. replicasInDirectory
                    .GroupBy(replica => replica.Topic)
                    .Select(topic => new AssignReplicasToDirsRequest.TopicData
                    {
                        TopicId = topic.Key,
                        Partitions =
                        [
                            .. topic.Select(replica => new AssignReplicasToDirsRequest.PartitionData
                            {
                                PartitionIndex = replica.Partition,
                            }),
                        ],
                    }),
            ],
        };
}
