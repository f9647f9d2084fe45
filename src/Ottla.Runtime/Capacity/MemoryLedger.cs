using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Primitives;

namespace Ottla.Runtime.Capacity;

/// <summary>Adds up what a node's buffers and state take of its one <see cref="MemoryBudget"/>. Thread-safe.</summary>
/// <remarks>
/// <para>
/// Each kind of buffer counts its own bytes, and the ledger reads those counts only when something large or optional is
/// to be allocated. So ordinary requests write no shared counter, and never wait here.
/// </para>
/// <para>
/// What a node can do without checks <see cref="HasRoomFor"/>. A large buffer for one piece of work is a loan. It waits
/// only for other loans, because connections and state may stay forever. So every documented size still works alone.
/// </para>
/// </remarks>
public sealed class MemoryLedger(MemoryBudget budget, TimeProvider time, ILogger log)
{
    /// <summary>
    /// An older loan belongs to a stalled peer or a hung disk, so nothing waits for it any more. This is far below
    /// `replica.lag.time.max.ms`.
    /// </summary>
    public static readonly TimeSpan LoanTerm = TimeSpan.FromSeconds(5);

    /// <summary>Nothing signals that a count has fallen or a loan has aged, so a waiter checks for that.</summary>
    private static readonly TimeSpan _checkInterval = TimeSpan.FromMilliseconds(250);

    private readonly Lock _gate = new();

    private readonly LinkedList<Loan> _loans = [];
    private readonly LinkedList<Loan> _waiting = [];
    private volatile Func<long>[] _counts = [];
    private long _heldBytes;
    private long _lentBytes;

    public MemoryBudget Budget => budget;

    public MemoryShortages Shortages { get; } = new(budget, time, log);

    /// <summary>The bytes in use, apart from loans.</summary>
    private long LastingBytes
    {
        get
        {
            var bytes = Volatile.Read(ref _heldBytes);
            foreach (var count in _counts)
                bytes += count();
            return bytes;
        }
    }

    private long UsedBytes => LastingBytes + Volatile.Read(ref _lentBytes);

    /// <summary>For a log or a test outside a node.</summary>
    public static MemoryLedger CreateUnlimited(TimeProvider time) =>
        new(MemoryBudget.Unlimited, time, NullLogger.Instance);

    /// <summary>Adds a kind of buffer. Its function runs on any thread, and must take no lock.</summary>
    public void Count(Func<long> usedBytes)
    {
        lock (_gate)
            _counts = [.. _counts, usedBytes];
    }

    /// <summary>Creates a kind's share, whose lent bytes count here.</summary>
    public ByteSemaphore CreateShare(long capacity)
    {
        var share = new ByteSemaphore(capacity);
        Count(() => share.LentBytes);
        return share;
    }

    public bool HasRoomFor(long bytes) => UsedBytes + bytes <= budget.SharedBytes;

    /// <summary>Connections come before everything optional, so only a nearly full heap refuses one.</summary>
    public bool HasRoomForConnection(int bytes) => LastingBytes + bytes <= budget.LastingBytes;

    /// <summary>Counts bytes without waiting. A negative amount releases them.</summary>
    public void AddHeldBytes(long bytes) => Invariant.That(Interlocked.Add(ref _heldBytes, bytes) >= 0);

    /// <summary>Waits in order for a large buffer, which counts until the result is disposed.</summary>
    /// <param name="work">Replication passes other work, and its small buffers never wait.</param>
    public ValueTask<IDisposable> Borrow(long bytes, MemoryUse work, CancellationToken cancellation)
    {
        var loan = new Loan(this, bytes, work) { RequestedAt = time.GetTimestamp() };
        lock (_gate)
        {
            if (work == MemoryUse.ReplicatedBatches && bytes <= budget.GuaranteedBytes)
                Grant(loan);
            else
                Enqueue(loan);
            ServeWaiters();
        }

        return loan.Granted.Task.IsCompleted ? new(loan) : WaitFor(loan, cancellation);
    }

    private async ValueTask<IDisposable> WaitFor(Loan loan, CancellationToken cancellation)
    {
        while (!loan.Granted.Task.IsCompleted && !cancellation.IsCancellationRequested)
        {
            var grantedOrDue = loan.Granted.Task.WaitAsync(_checkInterval, time, cancellation);
            await grantedOrDue.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            lock (_gate)
                ServeWaiters();
        }

        Shortages.RecordWait(loan.Work, loan.RequestedAt);
        if (!cancellation.IsCancellationRequested)
            return loan;

        loan.Dispose();
        throw new OperationCanceledException(cancellation);
    }

    /// <summary>The caller must hold the lock.</summary>
    private void Enqueue(Loan loan)
    {
        var passed = loan.Work == MemoryUse.ReplicatedBatches ? _waiting.FirstOrDefault(MayBePassed) : null;
        if (passed is null)
            _waiting.AddLast(loan.Node);
        else
            _waiting.AddBefore(passed.Node, loan.Node);
    }

    /// <summary>Without the limit on the age, steady replication would starve a request.</summary>
    private bool MayBePassed(Loan waiter) =>
        waiter.Work != MemoryUse.ReplicatedBatches && time.GetElapsedTime(waiter.RequestedAt) < LoanTerm;

    /// <summary>The caller must hold the lock.</summary>
    private void ServeWaiters()
    {
        while (_waiting.First?.Value is { } first && (!ExpectsRepayment() || FitsBesideOthers(first)))
        {
            _waiting.RemoveFirst();
            Grant(first);
        }
    }

    private bool FitsBesideOthers(Loan loan) => UsedBytes + loan.Bytes <= budget.ConcurrentLoanBytes;

    private void Grant(Loan loan)
    {
        _loans.AddLast(loan.Node);
        loan.GrantedAt = time.GetTimestamp();
        Interlocked.Add(ref _lentBytes, loan.Bytes);
        loan.Granted.SetResult();
    }

    /// <summary>Small loans do not count, because a steady series of them would starve a large one.</summary>
    private bool ExpectsRepayment() =>
        _loans.Any(loan => loan.Bytes > budget.GuaranteedBytes && time.GetElapsedTime(loan.GrantedAt) < LoanTerm);

    private void End(Loan loan)
    {
        lock (_gate)
        {
            if (loan.Node.List == _loans)
                Interlocked.Add(ref _lentBytes, -loan.Bytes);
            loan.Node.List?.Remove(loan.Node);
            Invariant.That(_loans.Count > 0 || _lentBytes == 0);
            ServeWaiters();
        }
    }

    private sealed class Loan(MemoryLedger owner, long bytes, MemoryUse work) : IDisposable
    {
        public long Bytes => bytes;

        public MemoryUse Work => work;

        public required long RequestedAt { get; init; }

        public long GrantedAt { get; set; }

        public TaskCompletionSource Granted { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public LinkedListNode<Loan> Node => field ??= new(this);

        public void Dispose() => owner.End(this);
    }
}
