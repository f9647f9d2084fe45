using System.Runtime.ExceptionServices;
using Ottla.Log;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Loops;

namespace Ottla.Broker.Replication;

/// <summary>
/// The produced batches of one partition that are not appended yet. One thread at a time (the appender) writes all
/// waiting batches together.
/// </summary>
/// <remarks>
/// <para>A batch reaches the log in one of three ways:</para>
/// <list type="bullet">
/// <item>The request's own thread appends it at once (<see cref="TryAppendNow"/>).</item>
/// <item>
/// It waits until the network thread ends its turn (one round of socket polling), so that small requests share a write.
/// </item>
/// <item>
/// It waits without holding a thread, because the partition is busy (it has an appender already) or slow (its recent
/// writes have stalled). A slow partition is written only by its log directory's disk threads, so that it does not
/// block the network thread.
/// </item>
/// </list>
/// <para>
/// Any thread. Each connection has one request at a time, which bounds the queue. If an append throws, the exception is
/// rethrown in each request whose batch it included.
/// </para>
/// </remarks>
internal sealed class AppendQueue
{
    private readonly Lock _gate = new();
    private readonly Partition _partition;

    /// <summary>The delegate of <see cref="Drain"/>, cached to avoid an allocation per use.</summary>
    private readonly Action _drain;
    private List<QueuedAppend> _waiting = [];

    /// <summary>
    /// The batches that the appender is writing. It is swapped with <see cref="_waiting"/>, so that both lists are
    /// reused.
    /// </summary>
    private List<QueuedAppend> _beingWritten = [];
    private PendingBatch[] _batchBuffer = [];

    /// <summary>
    /// Whether a thread is appending or is scheduled to. Only that thread uses <see cref="_beingWritten"/> and
    /// <see cref="_batchBuffer"/>.
    /// </summary>
    private bool _hasAppender;

    public AppendQueue(Partition partition) => (_partition, _drain) = (partition, Drain);

    /// <summary>Appends on the calling thread, unless the partition is busy or slow.</summary>
    public bool TryAppendNow(ref PendingBatch batch, bool wantsAllReplicas, out PartitionAppend outcome)
    {
        outcome = default;
        if (_partition.WriteMonitor.IsSlow)
            return false;
        lock (_gate)
        {
            if (_hasAppender)
                return false;
            _hasAppender = true;
        }

        try
        {
            outcome = _partition.Append(new Span<PendingBatch>(ref batch), wantsAllReplicas);
            return true;
        }
        finally
        {
            EndOrHandOverAppenderRole();
        }
    }

    /// <summary>
    /// Queues a batch, and schedules an appender if there is none. If this broker is not the leader, the returned
    /// append has already failed.
    /// </summary>
    /// <param name="batch">Its bytes must stay valid until the append is done.</param>
    /// <param name="wantsAllReplicas">acks=all.</param>
    /// <param name="turn">
    /// The current polling round, if the batch may be appended at the end of that round. If null, a disk thread appends
    /// the batch.
    /// </param>
    public QueuedAppend Enqueue(in PendingBatch batch, bool wantsAllReplicas, Turn? turn)
    {
        var append = new QueuedAppend(batch, wantsAllReplicas);
        lock (_gate)
        {
            if (TryRefuseAsNonLeader(append))
                return append;
            _waiting.Add(append);
            if (_hasAppender)
                return append;
            _hasAppender = true;
        }

        if (turn is null || _partition.WriteMonitor.IsSlow)
            _partition.WriteMonitor.PostToDiskThread(_drain);
        else
            turn.AtEnd(_drain);
        return append;
    }

    /// <summary>Fails a batch with the fault, unless its write has begun.</summary>
    public void FailIfNotStarted(QueuedAppend append, Exception fault)
    {
        lock (_gate)
        {
            if (!_waiting.Remove(append))
                return;
        }

        append.Complete(outcome: default, appended: default, ExceptionDispatchInfo.Capture(fault));
    }

    /// <summary>Refuses the batches whose write has not begun, if this broker no longer leads the partition.</summary>
    public void RefuseWaiting()
    {
        lock (_gate)
            _waiting.RemoveAll(TryRefuseAsNonLeader);
    }

    /// <summary>
    /// Completes the append with an error and returns true if this broker does not lead the partition.
    /// </summary>
    private bool TryRefuseAsNonLeader(QueuedAppend append)
    {
        if (_partition.RefuseIfNotLeader(new ReadOnlySpan<PendingBatch>(in append.Batch)) is not { } refusal)
            return false;
        append.Complete(refusal, append.Batch, fault: null);
        return true;
    }

    /// <summary>Appends all waiting batches. Only the appender calls it.</summary>
    private void Drain()
    {
        lock (_gate)
            (_beingWritten, _waiting) = (_waiting, _beingWritten);
        // One append has one acks mode, so the batches form two groups. The group of the oldest batch goes first.
        var firstWantsAllReplicas = _beingWritten.Count > 0 && _beingWritten[0].WantsAllReplicas;
        AppendBatchesWithAcksMode(firstWantsAllReplicas);
        AppendBatchesWithAcksMode(!firstWantsAllReplicas);
        _beingWritten.Clear();
        EndOrHandOverAppenderRole();
    }

    /// <summary>
    /// Ends this thread's role as the appender, or passes the role to a disk thread if more batches have arrived.
    /// </summary>
    private void EndOrHandOverAppenderRole()
    {
        lock (_gate)
        {
            _hasAppender = _waiting.Count > 0;
            if (!_hasAppender)
                return;
        }

        _partition.WriteMonitor.PostToDiskThread(_drain);
    }

    /// <summary>
    /// Appends those of the appender's batches that have this acks mode in one write, and completes them.
    /// </summary>
    private void AppendBatchesWithAcksMode(bool wantsAllReplicas)
    {
        if (_batchBuffer.Length < _beingWritten.Count)
            _batchBuffer = new PendingBatch[Math.Max(_beingWritten.Count, _batchBuffer.Length * 2)];
        var count = 0;
        foreach (var append in _beingWritten)
        {
            if (append.WantsAllReplicas == wantsAllReplicas)
                _batchBuffer[count++] = append.Batch;
        }

        if (count == 0)
            return;
        var (outcome, fault) = Append(_batchBuffer.AsSpan(0, count), wantsAllReplicas);
        // The append has stored each batch's result in the array, in the same order.
        var index = 0;
        foreach (var append in _beingWritten)
        {
            if (append.WantsAllReplicas == wantsAllReplicas)
                append.Complete(outcome, _batchBuffer[index++], fault);
        }

        // The batches refer to the frames of their requests, which must not be kept alive.
        _batchBuffer.AsSpan(0, count).Clear();
    }

    private (PartitionAppend Outcome, ExceptionDispatchInfo? Fault) Append(
        Span<PendingBatch> batches,
        bool wantsAllReplicas
    )
    {
        try
        {
            return (_partition.Append(batches, wantsAllReplicas), null);
        }
#pragma warning disable CA1031 // It is thrown again in each request.
        catch (Exception fault) when (fault is not InvariantException)
#pragma warning restore CA1031
        {
            return (default, ExceptionDispatchInfo.Capture(fault));
        }
    }
}

/// <summary>One batch in an <see cref="AppendQueue"/>, and its outcome. Only its request may wait for it.</summary>
internal sealed class QueuedAppend(PendingBatch batch, bool wantsAllReplicas)
{
    /// <summary>A sentinel for <see cref="_waiter"/>, meaning that the outcome is known.</summary>
    private static readonly TaskCompletionSource _completed = new();

    private PendingBatch _batch = batch;
    private PartitionAppend _outcome;
    private ExceptionDispatchInfo? _fault;
    private TaskCompletionSource? _waiter;

    public bool WantsAllReplicas => wantsAllReplicas;

    public ref readonly PendingBatch Batch => ref _batch;

    /// <summary>Completes when <see cref="GetOutcome"/> is known. Allocates only if that is not yet so.</summary>
    public Task WhenDone()
    {
        if (Volatile.Read(ref _waiter) == _completed)
            return Task.CompletedTask;
        var waiter = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var isStillPending = Interlocked.CompareExchange(ref _waiter, waiter, null) is null;
        return isStillPending ? waiter.Task : Task.CompletedTask;
    }

    public void Complete(in PartitionAppend outcome, in PendingBatch appended, ExceptionDispatchInfo? fault)
    {
        (_outcome, _batch, _fault) = (outcome, appended, fault);
        Interlocked.Exchange(ref _waiter, _completed)?.SetResult();
    }

    /// <summary>What <see cref="Partition.Append"/> returned or threw.</summary>
    public PartitionAppend GetOutcome(out PendingBatch appended)
    {
        _fault?.Throw();
        appended = _batch;
        return _outcome;
    }
}
