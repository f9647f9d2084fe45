using Ottla.Client.Admin;
using Ottla.Client.Clusters;
using Ottla.Client.Consuming.Groups;
using Ottla.Client.Metrics;
using Ottla.Network.Links;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Consuming;

/// <summary>
/// Sends a consumer's offset commits one at a time, in the order of the calls and beside its polls. A retry therefore
/// never overwrites a later commit.
/// </summary>
/// <remarks>
/// Only the polling thread calls it. A commit copies what it needs from the assignment when it is queued, and touches
/// no state of the consumer afterwards. Explicit commits that wait for the same request in flight are merged, so the
/// queue stays short even if the application commits each record without awaiting that.
/// </remarks>
/// <param name="currentMembership">Returns null until the consumer subscribes. Any thread may call it.</param>
internal sealed class CommitQueue(
    Dictionary<TopicPartition, PartitionState> assigned,
    Cluster cluster,
    GroupOffsets groupOffsets,
    ConsumerMetrics metrics,
    Func<IMembership?> currentMembership
)
{
    private const int StaleEpochRetries = 10;

    private static readonly TimeSpan GenerationBackoff = TimeSpan.FromMilliseconds(100);

    private readonly TimeProvider _time = cluster.Platform.Time;
    private int _revocationCount;

    /// <summary>The latest commit with retries, unless one without retries was queued behind it.</summary>
    private (QueuedCommit Commit, Task Sending)? _last;

    /// <summary>Completes when all queued commits have ended. It never faults.</summary>
    public Task Idle { get; private set; } = Task.CompletedTask;

    private MemberIdentity CurrentIdentity => currentMembership()?.Identity ?? MemberIdentity.None;

    /// <summary>Queues a commit.</summary>
    /// <param name="withRetries">Whether to retry retriable errors for up to <c>default.api.timeout.ms</c>.</param>
    /// <exception cref="BrokerException">The commit was rejected or timed out.</exception>
    public Task Commit(
        IReadOnlyDictionary<TopicPartition, Offset> offsets,
        bool withRetries,
        CancellationToken cancellation
    )
    {
        if (cancellation.IsCancellationRequested)
            return Task.FromCanceled(cancellation);
        var commit = new QueuedCommit(
            offsets.ToDictionary(
                entry => entry.Key,
                entry => new CommittedOffset(entry.Value, EpochBefore(entry.Key, entry.Value))
            ),
            offsets.Keys.ToDictionary(
                partition => partition,
                partition => assigned.GetValueOrDefault(partition)?.TopicId
            )
        )
        {
            EarlierCommits = Idle,
            Identity = CurrentIdentity,
            RevocationCount = _revocationCount,
            IsOfAssignedPartitions = offsets.Keys.All(assigned.ContainsKey),
        };
        if (withRetries && _last is { } last && last.Commit.TryMerge(commit))
            return last.Commit.Await(last.Sending, cancellation);

        var sending = withRetries ? SendWithRetries(commit, commit.Abandoned) : SendOnce(commit, commit.Abandoned);
        _last = withRetries ? (commit, sending) : null;
        Idle = WhenEnded(Idle, sending);
        return commit.Await(sending, cancellation);
    }

    /// <summary>
    /// Queues one attempt to commit the assigned partitions' stored offsets again, so that they do not expire. It reads
    /// them from the coordinator, because the consumer's own positions would undo a reset from outside.
    /// </summary>
    public void Renew(CancellationToken cancellation)
    {
        var topicIds = assigned.ToDictionary(entry => entry.Key, entry => entry.Value.TopicId);
        if (topicIds.Count == 0)
            return;
        _last = null;
        Idle = WhenEnded(Idle, SendRenewal(Idle, topicIds, cancellation));
    }

    /// <summary>
    /// Keeps the queued commits from using a later generation, in which they could overwrite the offsets of the
    /// partitions' next owner.
    /// </summary>
    public void OnPartitionsRevoked() => Interlocked.Increment(ref _revocationCount);

    private static async Task WhenEnded(Task earlier, Task sending)
    {
        await sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await earlier.ConfigureAwait(false);
    }

    /// <summary>A failure is ignored, because the next renewal repeats the attempt.</summary>
    private async Task SendRenewal(
        Task earlierCommits,
        Dictionary<TopicPartition, Uuid?> topicIds,
        CancellationToken cancellation
    )
    {
        await earlierCommits.WaitAsync(cancellation).ConfigureAwait(false);
        var details = new OffsetDetails();
        var stored = await groupOffsets.FetchCommitted(topicIds.Keys, cancellation, details).ConfigureAwait(false);
        await groupOffsets
            .Commit(stored, MemberIdentity.None, cancellation, topicIds.GetValueOrDefault, details.Metadata)
            .ConfigureAwait(false);
    }

    private async Task SendWithRetries(QueuedCommit commit, CancellationToken cancellation)
    {
        var timeoutMs = cluster.Options.ApiTimeoutMs;
        var deadline = Deadline.In(_time, timeoutMs);
        for (var retries = 0; ; retries++)
        {
            try
            {
                await cluster.Retry("commit", timeoutMs, Attempt, cancellation).ConfigureAwait(false);
                return;
            }
            catch (BrokerException refused)
                when (!deadline.Passed && MayGetNewGeneration(commit, refused.Code, retries))
            {
                await deadline.Pause(GenerationBackoff, cancellation).ConfigureAwait(false);
            }
            finally
            {
                // A commit can time out before its turn, and no later one may join it then.
                commit.Seal();
            }
        }

        // Retry requires a result, which is not used.
        async Task<bool> Attempt(CancellationToken token)
        {
            await SendOnce(commit, token).ConfigureAwait(false);
            return true;
        }
    }

    /// <summary>
    /// Whether a commit was refused only because a response with the member's next generation is still on its way. That
    /// is a heartbeat with KIP-848, and the end of a cooperative rebalance with the classic protocol.
    /// </summary>
    private bool MayGetNewGeneration(QueuedCommit commit, ErrorCode error, int retries)
    {
        if (!IsStillOwner(commit) || currentMembership() is not { HasLostPartitions: false } membership)
            return false;
        return error switch
        {
            ErrorCode.StaleMemberEpoch => retries < StaleEpochRetries,
            ErrorCode.IllegalGeneration or ErrorCode.RebalanceInProgress => commit.IsOfAssignedPartitions
                && (membership.IsRejoining || membership.Identity != commit.Identity),
            _ => false,
        };
    }

    private bool IsStillOwner(QueuedCommit commit) => commit.RevocationCount == Volatile.Read(ref _revocationCount);

    /// <summary>If a topic was deleted, the request is repeated without that topic.</summary>
    private async Task SendOnce(QueuedCommit commit, CancellationToken cancellation)
    {
        await commit.EarlierCommits.WaitAsync(cancellation).ConfigureAwait(false);
        commit.Seal();
        var startedAt = _time.GetTimestamp();
        try
        {
            await Send(commit, commit.Offsets, cancellation).ConfigureAwait(false);
        }
        catch (BrokerException unknown) when (unknown.Code == ErrorCode.UnknownTopicId)
        {
            // The offsets of a deleted topic have no meaning any more, and must not keep the others from being
            // committed.
            string[] topics = [.. commit.Offsets.Keys.Select(partition => partition.Topic).Distinct()];
            var metadata = await cluster.Refresh(topics, autoCreate: false, cancellation).ConfigureAwait(false);
            // A topic still exists if its current ID is the one for which the offset was read.
            var offsetsOfExistingTopics = commit
                .Offsets.Where(entry => metadata.Topic(entry.Key.Topic)?.Id == commit.TopicIds[entry.Key])
                .ToDictionary();
            await Send(commit, offsetsOfExistingTopics, cancellation).ConfigureAwait(false);
        }

        metrics.RecordCommit(_time.GetElapsedTime(startedAt));
    }

    private Task Send(
        QueuedCommit commit,
        Dictionary<TopicPartition, CommittedOffset> offsets,
        CancellationToken cancellation
    )
    {
        // Read the identity first: if nothing was revoked after that, the member has owned the partitions with it.
        var identity = CurrentIdentity;
        if (IsStillOwner(commit))
            commit.Identity = identity;
        return groupOffsets.Commit(offsets, commit.Identity, cancellation, partition => commit.TopicIds[partition]);
    }

    /// <summary>
    /// The leader epoch of the record before an offset, which is known only for the current position. With it, a
    /// consumer that resumes from the offset can detect log truncation.
    /// </summary>
    private LeaderEpoch EpochBefore(TopicPartition partition, Offset offset) =>
        assigned.TryGetValue(partition, out var state) && state.Position == offset ? state.Epoch : LeaderEpoch.None;
}
