namespace Ottla.Client.Consuming;

/// <summary>Decides when a consumer commits automatically. It is not thread-safe.</summary>
internal sealed class AutoCommitTimer(ConsumerOptions options, TimeProvider time)
{
    /// <summary>Half of the shortest <c>offsets.retention.minutes</c> that a broker allows.</summary>
    private static readonly TimeSpan RenewalInterval = TimeSpan.FromSeconds(30);

    private long _intervalStartedAt = time.GetTimestamp();
    private long _renewedAt = time.GetTimestamp();

    public bool IsEnabled => options.AutoCommit && options.GroupId is not null;

    /// <summary>Returns whether a commit is due, and if so, starts the next interval.</summary>
    public bool TryBeginCommit()
    {
        if (!IsEnabled || time.GetElapsedTime(_intervalStartedAt).TotalMilliseconds < options.AutoCommitIntervalMs)
            return false;
        _intervalStartedAt = time.GetTimestamp();
        return true;
    }

    /// <summary>
    /// Returns whether the stored offsets must be committed again. A consumer that assigns its own partitions
    /// needs that, because the offsets of a group without members expire some time after their last commit.
    /// </summary>
    public bool TryBeginRenewal()
    {
        if (time.GetElapsedTime(_renewedAt) < RenewalInterval)
            return false;
        _renewedAt = time.GetTimestamp();
        return true;
    }
}
