using System.Diagnostics.CodeAnalysis;
using Ottla.Client.Admin;
using Ottla.Client.Consuming.Groups;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Consuming;

/// <summary>One entry of a <see cref="CommitQueue"/>. Later commits can join it until it is sent. Thread-safe.</summary>
/// <remarks>A caller's cancellation ends its own wait. The commit is cancelled once no caller waits for it.</remarks>
[SuppressMessage("Design", "CA1001", Justification = "The source has no timer, and callers cancel it at any time.")]
internal sealed class QueuedCommit(
    Dictionary<TopicPartition, CommittedOffset> offsets,
    Dictionary<TopicPartition, Uuid?> topicIds
)
{
    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _abandoned = new();
    private int _callerCount = 1;
    private bool _isSealed;

    /// <summary>It may be read only after <see cref="Seal"/>.</summary>
    public Dictionary<TopicPartition, CommittedOffset> Offsets => offsets;

    /// <inheritdoc cref="Offsets"/>
    public Dictionary<TopicPartition, Uuid?> TopicIds => topicIds;

    public required Task EarlierCommits { get; init; }

    /// <summary>The identity of the last attempt.</summary>
    public required MemberIdentity Identity { get; set; }

    public required int RevocationCount { get; init; }

    public required bool IsOfAssignedPartitions { get; init; }

    public CancellationToken Abandoned => _abandoned.Token;

    /// <summary>Adds the offsets of a later commit, which replace those of the same partitions.</summary>
    public bool TryMerge(QueuedCommit later)
    {
        // A partition that is not assigned may be invalid, and must not fail another caller's commit.
        var isCompatible =
            IsOfAssignedPartitions && later.IsOfAssignedPartitions && RevocationCount == later.RevocationCount;
        lock (_lock)
        {
            if (_isSealed || _callerCount == 0 || !isCompatible)
                return false;
            foreach (var (partition, offset) in later.Offsets)
            {
                offsets[partition] = offset;
                topicIds[partition] = later.TopicIds[partition];
            }

            _callerCount++;
            return true;
        }
    }

    public void Seal()
    {
        lock (_lock)
            _isSealed = true;
    }

    /// <summary>Waits as the first caller, or as one that has merged its commit into this one.</summary>
    public async Task Await(Task sending, CancellationToken cancellation)
    {
        await sending.WaitAsync(cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // A close that has waited for the commit can cancel the token before this wait has seen the commit end.
        if (sending.IsCompleted)
        {
            await sending.ConfigureAwait(false);
            return;
        }

        RemoveCaller();
        await Task.FromCanceled(cancellation).ConfigureAwait(false);
    }

    private void RemoveCaller()
    {
        lock (_lock)
        {
            Invariant.That(_callerCount > 0);
            if (--_callerCount > 0)
                return;
        }

        _abandoned.Cancel();
    }
}
