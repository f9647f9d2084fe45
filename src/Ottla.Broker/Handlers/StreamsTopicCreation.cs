using Ottla.Broker.Net;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Loops;

namespace Ottla.Broker.Handlers;

/// <summary>
/// Creates the internal topics of streams groups in the background, and remembers why a creation failed.
/// </summary>
/// <remarks>
/// Any thread. Every heartbeat of a group reports its missing topics again, so a failed creation is retried only after
/// a backoff.
/// </remarks>
/// <param name="create">Creates a topic on behalf of a client.</param>
/// <param name="time">The clock.</param>
/// <param name="fault">Ends the process after a bug.</param>
internal sealed class StreamsTopicCreation(
    Func<CreateTopicsRequest.CreatableTopic, RequestContext, Task<CreateTopicsResponse.CreatableTopicResult>> create,
    TimeProvider time,
    Action<Exception> fault
)
{
    /// <summary>
    /// The most running or failed creations that are tracked. At the limit, further topics wait for a later heartbeat.
    /// </summary>
    private const int TrackedTopicsMax = 1_000;

    private const int FailuresListedMax = 3;

    private static readonly TimeSpan _retryBackoff = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, Attempt> _lastAttemptByTopic = [];

    /// <summary>Starts the creation of topics.</summary>
    /// <returns>Why earlier attempts failed, as an addition to the heartbeat's status; null if none did.</returns>
    public string? StartCreating(IReadOnlyList<CreateTopicsRequest.CreatableTopic> topics, RequestContext client)
    {
        List<string> failures = [];
        List<(CreateTopicsRequest.CreatableTopic Topic, Attempt Attempt)> toStart = [];
        lock (_gate)
        {
            if (_lastAttemptByTopic.Count >= TrackedTopicsMax)
            {
                foreach (var (name, _) in _lastAttemptByTopic.Where(pair => HasBackoffElapsed(pair.Value)).ToList())
                    _lastAttemptByTopic.Remove(name);
            }

            foreach (var topic in topics)
            {
                var last = _lastAttemptByTopic.GetValueOrDefault(topic.Name);
                if (last?.Failure is { } failure)
                    failures.Add($"{topic.Name} ({failure})");
                var canStart = last is null ? _lastAttemptByTopic.Count < TrackedTopicsMax : HasBackoffElapsed(last);
                if (!canStart)
                    continue;
                // Keep reporting the last failure while the retry runs.
                var next = new Attempt { Failure = last?.Failure };
                _lastAttemptByTopic[topic.Name] = next;
                toStart.Add((topic, next));
            }
        }

        foreach (var (topic, attempt) in toStart)
            // The heartbeat does not wait for the creation. An unexpected exception is passed to the fault handler.
            Unawaited.Watch(Create(topic, attempt, client), fault);
        return failures.Count == 0
            ? null
            : $"; Creation failed: {string.Join(", ", failures.Take(FailuresListedMax))}.";
    }

    private bool HasBackoffElapsed(Attempt attempt) =>
        attempt.EndedAt is { } ended && time.GetElapsedTime(ended) >= _retryBackoff;

    private async Task Create(CreateTopicsRequest.CreatableTopic topic, Attempt attempt, RequestContext client)
    {
        var result = await create(topic, client).ConfigureAwait(false);
        lock (_gate)
        {
            attempt.EndedAt = time.GetTimestamp();
            if (result.ErrorCode is ErrorCode.None or ErrorCode.TopicAlreadyExists)
                _lastAttemptByTopic.Remove(topic.Name);
            else
                attempt.Failure = result.ErrorMessage ?? result.ErrorCode.ProtocolName();
        }
    }

    private sealed class Attempt
    {
        /// <summary>The timestamp at which the creation ended, or null while it runs.</summary>
        public long? EndedAt { get; set; }

        public string? Failure { get; set; }
    }
}
