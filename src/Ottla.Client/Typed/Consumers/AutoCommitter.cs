using Microsoft.Extensions.Logging;
using Ottla.Client.Consuming;
using Ottla.Protocol.Primitives;

namespace Ottla.Client;

/// <summary>
/// Commits the records that the application has finished. The caller must hold exclusive access from
/// <see cref="ConsumerState.EnterExclusive"/>.
/// </summary>
internal sealed class AutoCommitter(ConsumerState state, ConsumerOptions options, ILogger log)
{
    private const int StaleEpochRetries = 10;

    private static readonly TimeSpan StaleEpochBackoff = TimeSpan.FromMilliseconds(100);

    private readonly Dictionary<TopicPartition, Offset> _lastCommittedOffsets = [];
    private long _intervalStartedAt = TimeProvider.System.GetTimestamp();

    /// <summary>
    /// Commits once the interval has passed. An authorization error is thrown. After any other error, the next interval
    /// retries.
    /// </summary>
    public async Task CommitIfDue(CancellationToken cancellationToken)
    {
        if (TimeProvider.System.GetElapsedTime(_intervalStartedAt).TotalMilliseconds < options.AutoCommitIntervalMs)
            return;
        _intervalStartedAt = TimeProvider.System.GetTimestamp();
        var failure = await TryCommitPositions(withRetries: false, cancellationToken).ConfigureAwait(false);
        if (failure?.Code is ErrorCode.GroupAuthorizationFailed or ErrorCode.TopicAuthorizationFailed)
            throw failure;
    }

    /// <summary>Commits the positions that have changed.</summary>
    /// <returns>The failure, or null if the commit has succeeded or was not needed.</returns>
    public async Task<BrokerException?> TryCommitPositions(bool withRetries, CancellationToken cancellationToken)
    {
        if (!options.AutoCommit || options.GroupId is null || state.Consumer.HasLostPartitions)
            return null;
        var changedPositions = state
            .CollectPositions()
            .Where(position => _lastCommittedOffsets.GetValueOrDefault(position.Key, Offset.None) != position.Value)
            .ToDictionary();
        if (changedPositions.Count == 0)
            return null;
        try
        {
            var commit = withRetries
                ? CommitWithRetries(changedPositions, cancellationToken)
                : state.Consumer.CommitOnce(changedPositions, cancellationToken);
            await commit.ConfigureAwait(false);
            foreach (var (partition, offset) in changedPositions)
                _lastCommittedOffsets[partition] = offset;
            return null;
        }
        catch (Exception failed) when (failed is BrokerException or OperationCanceledException)
        {
            var failure =
                failed as BrokerException
                ?? new BrokerException(ErrorCode.RequestTimedOut, "The offset commit did not complete in time.");
            // A single attempt that was only cancelled is not logged.
            if (withRetries || failed is BrokerException)
                ClientLog.CommitFailed(log, options.GroupId, failure.Message);
            return failure;
        }
    }

    /// <summary>
    /// Commits with retries. STALE_MEMBER_EPOCH is retried too, because a heartbeat in flight may have raised the
    /// member epoch (KIP-848).
    /// </summary>
    /// <exception cref="BrokerException">The commit was rejected or timed out.</exception>
    public async Task CommitWithRetries(Dictionary<TopicPartition, Offset> offsets, CancellationToken cancellationToken)
    {
        for (var retries = 0; ; retries++)
        {
            try
            {
                await state.Consumer.Commit(offsets, cancellationToken).ConfigureAwait(false);
                return;
            }
            catch (BrokerException stale) when (stale.Code == ErrorCode.StaleMemberEpoch && retries < StaleEpochRetries)
            {
                await Task.Delay(StaleEpochBackoff, TimeProvider.System, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// Forgets the last commits of these partitions, because another consumer may commit them from now on.
    /// </summary>
    public void ForgetCommittedOffsets(IEnumerable<TopicPartition> partitions)
    {
        foreach (var partition in partitions)
            _lastCommittedOffsets.Remove(partition);
    }
}
