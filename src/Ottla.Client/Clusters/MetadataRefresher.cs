using Ottla.Protocol.Primitives;

namespace Ottla.Client.Clusters;

/// <summary>
/// Refreshes the metadata of a consumer's topics in the background, so that a partition without a leader, a missing
/// topic or a slow response holds up no other partition. Only the polling thread uses it.
/// </summary>
/// <remarks>One request is in flight at a time. A retriable error is retried after a backoff.</remarks>
internal sealed class MetadataRefresher(Cluster cluster, bool autoCreate)
{
    /// <summary>The minimum time between two refreshes of the same topics.</summary>
    public const int BackoffMs = 100;

    /// <summary>How often metadata is refreshed while a topic does not exist.</summary>
    private const int MissingTopicsIntervalMs = 1_000;

    private readonly RetryNotifier _retryNotifier = new(cluster.Options.Waiting, cluster.Platform.Time);

    /// <summary>Whether the topics have changed since the last request was sent.</summary>
    private bool _haveTopicsChanged = true;
    private long _endedAt;

    /// <summary>The names of the topics, or null for all topics.</summary>
    public IReadOnlyList<string>? Topics { get; private set; } = [];

    /// <summary>Whether a refresh has succeeded since the topics last changed.</summary>
    public bool HasMetadata { get; private set; }

    public bool IsRequested { get; private set; }

    /// <summary>The refresh whose result <see cref="Update"/> has not collected yet, or null.</summary>
    public Task? InFlight { get; private set; }

    public void SetTopics(IReadOnlyList<string>? topics)
    {
        IsRequested = true;
        var isSame = topics is null || Topics is null ? topics == Topics : topics.ToHashSet().SetEquals(Topics);
        if (isSame)
            return;
        Topics = topics is null ? null : [.. topics];
        _haveTopicsChanged = true;
        HasMetadata = false;
    }

    public void Request() => IsRequested = true;

    /// <summary>Collects a refresh that has ended, or starts one that is due.</summary>
    /// <returns>Whether a refresh of the current topics has just succeeded.</returns>
    /// <exception cref="BrokerException">A refresh has failed with an error that is not retriable.</exception>
    public bool Update(CancellationToken closed)
    {
        var hasSucceeded = InFlight is { IsCompleted: true } ended && Collect(ended);
        if (InFlight is null && IsDue())
        {
            IsRequested = _haveTopicsChanged = false;
            InFlight = cluster.Refresh(Topics, autoCreate, closed);
        }

        return hasSucceeded;
    }

    private bool Collect(Task refresh)
    {
        InFlight = null;
        _endedAt = cluster.Platform.Time.GetTimestamp();
        IsRequested |= !refresh.IsCompletedSuccessfully;
        try
        {
            // This does not block, because the task has completed.
            refresh.GetAwaiter().GetResult();
        }
        catch (BrokerException failed) when (failed.IsRetriable || failed.Code == ErrorCode.BrokerNotAvailable)
        {
            _retryNotifier.OnFailure(failed);
            return false;
        }

        _retryNotifier.OnSuccess();
        HasMetadata = !_haveTopicsChanged;
        return HasMetadata;
    }

    private bool IsDue()
    {
        if (_haveTopicsChanged)
            return true;
        var idleMs = cluster.Platform.Time.GetElapsedTime(_endedAt).TotalMilliseconds;
        if (idleMs < BackoffMs)
            return false;
        if (IsRequested || cluster.IsMetadataStale)
            return true;
        return idleMs >= MissingTopicsIntervalMs && Topics is not null && Topics.Any(IsMissing);
    }

    private bool IsMissing(string topic) => cluster.Metadata.Topic(topic) is not { Partitions.Count: > 0 };
}
