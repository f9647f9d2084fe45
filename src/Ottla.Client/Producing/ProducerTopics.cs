using Ottla.Client.Clusters;
using Ottla.Network.Links;
using Ottla.Protocol.Primitives;
using Ottla.Runtime;

namespace Ottla.Client.Producing;

/// <summary>
/// The topics that a producer sends to: fetches their metadata and refreshes it every <c>metadata.max.age.ms</c>.
/// </summary>
/// <remarks>
/// It is thread-safe. The refresh runs in the background, so a send waits only for a topic that is new or was idle for
/// <c>metadata.max.idle.ms</c>. Idle topics are dropped, which bounds the table and the size of the refresh.
/// </remarks>
internal sealed class ProducerTopics(Cluster cluster, ProducerOptions options, CancellationToken closed)
{
    private readonly SharedTable<string, Usage> _activeTopics = new();
    private readonly TimeProvider _time = cluster.Platform.Time;
    private int _refreshLoopStarted;

    /// <summary>
    /// Marks a topic as used and returns its cached metadata, or null if <see cref="FetchMetadata"/> is needed.
    /// </summary>
    public TopicMetadata? GetCachedMetadata(string name)
    {
        if (!_activeTopics.TryGetValue(name, out var usage))
            return null;
        usage.WasUsedSinceLastCheck = true;
        var metadata = cluster.Metadata;
        var lookup = usage.LastLookup;
        if (lookup is null || !ReferenceEquals(lookup.Metadata, metadata))
        {
            lookup = new TopicLookup(metadata, metadata.Topic(name));
            usage.LastLookup = lookup;
        }

        return lookup.Topic;
    }

    /// <summary>Requests the metadata of a topic until it exists.</summary>
    /// <exception cref="BrokerException">
    /// The topic is invalid or not authorized, or the deadline has passed.
    /// </exception>
    public async Task<TopicMetadata> FetchMetadata(string name, Deadline deadline, CancellationToken cancellation)
    {
        // If the wait is long, the notice reports its reason to the application.
        using var notice = cluster.StartWaitNotice(deadline);
        BrokerException? lastFailure = null;
        for (var failures = 1; ; failures++)
        {
            try
            {
                var metadata = await cluster
                    .Refresh([name], autoCreate: true, cancellation)
                    .WaitAsync(deadline.Left, _time, cancellation)
                    .ConfigureAwait(false);
                if (metadata.Topic(name) is not { Partitions.Count: > 0 } topic)
                    throw MissingTopicError(name, metadata);
                _activeTopics[name] = new Usage { LastUsedAt = _time.GetTimestamp() };
                var isFirstTopic = Interlocked.Exchange(ref _refreshLoopStarted, 1) == 0;
                if (isFirstTopic)
                    _ = RefreshPeriodically();
                return topic;
            }
            catch (BrokerException failed) when (failed.Code.IsRetriable())
            {
                lastFailure = failed;
                notice?.RecordFailure(failed);
            }
            catch (TimeoutException)
            {
                // The deadline check below reports the timeout.
            }

            if (deadline.Passed)
            {
                var reason = lastFailure?.Message
                    ?? $"No response from {string.Join(", ", cluster.Options.BootstrapServers)}.";
                var message = $"Topic {name} not present in metadata after {options.MaxBlockMs} ms. {reason}";
                throw new BrokerException(ErrorCode.RequestTimedOut, message, lastFailure);
            }

            await deadline.Pause(cluster.RetryBackoff(failures), cancellation).ConfigureAwait(false);
        }
    }

    private static BrokerException MissingTopicError(string name, ClusterMetadata metadata)
    {
        var error = metadata.Topics.GetValueOrDefault(name)?.Error ?? ErrorCode.UnknownTopicOrPartition;
        return error switch
        {
            ErrorCode.InvalidTopicException => new(error, $"Invalid topics: [{name}]"),
            ErrorCode.UnknownTopicOrPartition => new(
                error,
                $"Topic {name} does not exist and the broker has not created it yet. "
                    + "If this continues, create the topic, or set auto.create.topics.enable=true."
            ),
            ErrorCode.None => new(ErrorCode.LeaderNotAvailable, $"Topic {name} has no partitions yet."),
            _ => new(error, $"Topic {name}: {error.ProtocolName()}"),
        };
    }

    private async Task RefreshPeriodically()
    {
        // The lower bounds prevent a busy loop if metadata.max.age.ms is 0.
        var refreshInterval = TimeSpan.FromMilliseconds(
            Math.Max(1, Math.Max(cluster.Options.MetadataMaxAgeMs, cluster.Options.RetryBackoffMs))
        );
        var failures = 0;
        while (true)
        {
            try
            {
                var delay = failures == 0 ? refreshInterval : cluster.RetryBackoff(failures);
                await Task.Delay(delay, _time, closed).ConfigureAwait(false);
                // The refresh does not auto-create topics, because only a send may recreate a deleted one.
                var activeTopics = DropIdleTopics();
                if (activeTopics.Count > 0)
                    await cluster.Refresh(activeTopics, autoCreate: false, closed).ConfigureAwait(false);
                failures = 0;
            }
            catch (BrokerException)
            {
                failures++;
            }
            catch (Exception ended) when (ended is OperationCanceledException or ObjectDisposedException)
            {
                return;
            }
        }
    }

    /// <summary>Removes the topics without a send for <c>metadata.max.idle.ms</c>.</summary>
    /// <returns>The topics that remain.</returns>
    private List<string> DropIdleTopics()
    {
        foreach (var (name, usage) in _activeTopics)
        {
            if (usage.WasUsedSinceLastCheck)
            {
                usage.WasUsedSinceLastCheck = false;
                usage.LastUsedAt = _time.GetTimestamp();
            }
            else if (_time.GetElapsedTime(usage.LastUsedAt).TotalMilliseconds > options.MetadataMaxIdleMs)
            {
                _activeTopics.TryRemove(name, out _);
            }
        }

        return [.. _activeTopics.Keys.Order(StringComparer.Ordinal)];
    }

    private sealed record TopicLookup(ClusterMetadata Metadata, TopicMetadata? Topic);

    /// <summary>
    /// Tracks when a topic was last used. A send only sets a flag, so that it does not read the clock.
    /// </summary>
    private sealed class Usage
    {
        /// <summary>The result of the last lookup, which is valid until the cluster's metadata is replaced.</summary>
        public TopicLookup? LastLookup { get; set; }

        public bool WasUsedSinceLastCheck { get; set; }

        public long LastUsedAt { get; set; }
    }
}
