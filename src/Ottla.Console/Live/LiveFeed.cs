using System.Runtime.CompilerServices;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Clusters;
using Ottla.Console.Clusters;
using Ottla.Console.Groups;
using Ottla.Console.Http;
using Ottla.Protocol.Primitives;

namespace Ottla.Console.Live;

internal sealed record LivePartition(
    string Topic,
    int Index,
    int Leader,
    IReadOnlyList<int> Replicas,
    IReadOnlyList<int> Isr,
    long? End
)
{
    /// <summary>The replicas that a reassignment is adding, which are outside the ISR without being at fault.</summary>
    public int[] Adding { get; init; } = [];
}

/// <param name="Lag">Its lag in the shown partitions, or null while one of their leaders does not respond.</param>
internal sealed record LiveGroup(string Id, string State, long? Lag);

/// <param name="At">The Unix time in milliseconds.</param>
/// <param name="Groups">The groups that consume the shown partitions.</param>
/// <param name="Left">The number of partitions omitted because of the limit.</param>
/// <param name="Problem">Why sampling failed. The other values then come from the previous sample.</param>
/// <param name="AreGroupsMissing">A coordinator did not respond, so there may be more groups.</param>
internal sealed record LiveResponse(
    long At,
    int Controller,
    int[] Brokers,
    LivePartition[] Partitions,
    LiveGroup[] Groups,
    int Left,
    string? Problem,
    bool AreGroupsMissing
)
{
    /// <summary>The latest changes in the cluster.</summary>
    public ClusterEvent[] Events { get; init; } = [];
}

/// <summary>Streams the cluster's state to the Live page as server-sent events.</summary>
/// <remarks>
/// All viewers share one sampler, which reads the metadata, end offsets and group offsets once a second and stops when
/// the last viewer leaves. A lock guards the viewers and the sampler's state.
/// </remarks>
internal sealed class LiveFeed(
    ConsoleCluster cluster,
    QuorumOutageMonitor outageMonitor,
    ClusterEventDetector events,
    AddingReplicaReader addingReplicas
)
{
    private const int PartitionsMax = 200;
    private const int GroupsMax = 20;
    private static readonly TimeSpan SampleInterval = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long a sample waits for the groups and the quorum leader. Without a leader, that request takes seconds.
    /// </summary>
    private static readonly TimeSpan OptionalDataTimeout = TimeSpan.FromMilliseconds(200);

    /// <summary>Limits the open event streams. Each browser counts once, because its pages share one stream.</summary>
    private readonly ConcurrencyLimit _viewerLimit = new(
        256,
        "The Live page has reached its limit of 256 viewers. Try again later."
    );

    private readonly GroupLookup _groupLookup = new(cluster);
    private readonly Lock _lock = new();

    /// <summary>One entry for each viewer: its topic filter. An empty one means all topics.</summary>
    private readonly List<string> _topicFilters = [];
    private bool _isSampling;

    /// <summary>
    /// Completes with the next encoded event, and is then replaced. A slow viewer skips samples instead of queuing
    /// them.
    /// </summary>
    private TaskCompletionSource<byte[]> _nextSample = NewSignal();

    /// <summary>Sent again, with the problem, if taking a sample fails.</summary>
    private LiveResponse _lastSample = new(
        At: 0,
        Controller: -1,
        Brokers: [],
        Partitions: [],
        Groups: [],
        Left: 0,
        Problem: null,
        AreGroupsMissing: true
    );

    // A slow request keeps running across samples, and a new one starts only after it has ended. Only the sampler uses
    // these fields.
    private Task<int> _controllerRequest = Task.FromResult(-1);
    private Task<GroupWithPositions[]>? _groupsRequest;

    /// <summary>
    /// Serves one viewer. Only some partitions are shown, so topics that match any viewer's `topic=` filter come first.
    /// </summary>
    public async Task Stream(HttpContext context)
    {
        var topicFilter = context.Request.Query["topic"].ToString();
        using var slot = _viewerLimit.Acquire(context.User.Identity?.Name);
        context.Response.ContentType = "text/event-stream; charset=utf-8";
        Task<byte[]> next;
        lock (_lock)
        {
            _topicFilters.Add(topicFilter);
            next = _nextSample.Task;
            if (!_isSampling)
                _ = RunSampler();
            _isSampling = true;
        }

        try
        {
            while (true)
            {
                var sample = await next.WaitAsync(context.RequestAborted).ConfigureAwait(false);
                lock (_lock)
                    next = _nextSample.Task;
                await context.Response.Body.WriteAsync(sample, context.RequestAborted).ConfigureAwait(false);
                await context.Response.Body.FlushAsync(context.RequestAborted).ConfigureAwait(false);
            }
        }
        finally
        {
            RemoveViewer(topicFilter);
        }
    }

    private void RemoveViewer(string topicFilter)
    {
        lock (_lock)
            _topicFilters.Remove(topicFilter);
    }

    private static TaskCompletionSource<byte[]> NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private async Task RunSampler()
    {
        try
        {
            await SampleWhileWatched().ConfigureAwait(false);
        }
#pragma warning disable CA1031 // The exception goes to all viewers, and the next viewer restarts the sampler.
        catch (Exception fault)
#pragma warning restore CA1031
        {
            lock (_lock)
            {
                _isSampling = false;
                _nextSample.SetException(fault);
                _nextSample = NewSignal();
            }
        }
    }

    private async Task SampleWhileWatched()
    {
        while (true)
        {
            var sample = await TakeSample().ConfigureAwait(false);
            var bytes = ToServerSentEvent(sample);
            lock (_lock)
            {
                _lastSample = sample;
                _nextSample.SetResult(bytes);
                _nextSample = NewSignal();
            }

            await Task.Delay(SampleInterval, cluster.Time).ConfigureAwait(false);
            lock (_lock)
            {
                if (_topicFilters.Count > 0)
                    continue;
                _isSampling = false;
                return;
            }
        }
    }

    private static byte[] ToServerSentEvent(LiveResponse sample) =>
        [.. "data: "u8, .. JsonSerializer.SerializeToUtf8Bytes(sample, LiveJson.Default.LiveResponse), .. "\n\n"u8];

    private async Task<LiveResponse> TakeSample()
    {
        var now = cluster.Time.GetUtcNow().ToUnixTimeMilliseconds();
        try
        {
            var metadata = await cluster.GetMetadata(CancellationToken.None).ConfigureAwait(false);
            var allPartitions = PartitionsInDisplayOrder(metadata);
            var shown = allPartitions.Take(PartitionsMax).ToList();
            var partitionsByLeader = shown
                .Where(entry => entry.State.HasLeader)
                .ToLookup(entry => entry.State.Leader, entry => entry.Id);
            // Read the group offsets first, so that they cannot be ahead of the end offsets.
            var groupPositions = await ReadGroupPositions().ConfigureAwait(false);
            var endOffsets = await cluster
                .ListOffsetsByLeader(partitionsByLeader, ListOffsetsTimestamp.Latest, CancellationToken.None)
                .ConfigureAwait(false);
            var controller = await FindActiveController(metadata).ConfigureAwait(false);

            var adding = await addingReplicas.Read(metadata, CancellationToken.None).ConfigureAwait(false);

            LivePartition[] partitions =
            [
                .. shown.Select(entry => BuildPartitionRow(entry.Id, entry.State, endOffsets, adding)),
            ];
            HashSet<TopicPartition> shownPartitions = [.. shown.Select(entry => entry.Id)];
            LiveGroup[] groups = [.. BuildGroupRows(groupPositions ?? [], shownPartitions, endOffsets)];
            var areGroupsMissing =
                groupPositions is null || Array.Exists(groupPositions, entry => entry.Positions is null);
            return new LiveResponse(
                now,
                controller,
                [.. metadata.Brokers.Keys.Order()],
                partitions,
                groups,
                Left: allPartitions.Count - shown.Count,
                Problem: null,
                areGroupsMissing
            )
            {
                Events = events.Latest(),
            };
        }
        catch (Exception failed)
            when (failed
                    is BrokerException
                        or IOException
                        or TimeoutException
                        or OperationCanceledException
                        or RefusedException
            )
        {
            return _lastSample with { At = now, Problem = failed.Message };
        }
    }

    private List<(TopicPartition Id, PartitionMetadata State)> PartitionsInDisplayOrder(ClusterMetadata metadata)
    {
        List<(TopicPartition Id, PartitionMetadata State)> partitions = [];
        foreach (var topic in TopicsInDisplayOrder(metadata))
        {
            foreach (var partition in topic.Partitions)
                partitions.Add((new TopicPartition(topic.Name, partition.Index), partition));
        }

        return partitions;
    }

    /// <summary>
    /// Returns the non-internal topics that match a viewer's filter, then the busy ones, then the rest by name.
    /// </summary>
    private IOrderedEnumerable<TopicMetadata> TopicsInDisplayOrder(ClusterMetadata metadata)
    {
        // The latest run of the `ottla doctor` checks, if any, has measured how fast each partition grows.
        var snapshot = cluster.Diagnosis.GetLatestWithoutWaiting()?.Snapshot;
        string[] topicFilters;
        lock (_lock)
            topicFilters = [.. _topicFilters.Where(text => text.Length > 0).Distinct()];
        return metadata
            .Topics.Values.Where(topic => !InternalTopic.Is(topic.Name, topic.IsInternal))
            .OrderByDescending(MatchesFilter)
            .ThenByDescending(TrafficRank)
            .ThenBy(topic => topic.Name, StringComparer.Ordinal);

        // Only the order of magnitude counts, so that the rows do not keep changing places.
        double TrafficRank(TopicMetadata topic)
        {
            var records = topic.Partitions.Sum(partition =>
                snapshot?.GrowthOf(new TopicPartition(topic.Name, partition.Index)) ?? 0
            );
            return records > 0 ? Math.Floor(Math.Log10(records)) : -1;
        }

        bool MatchesFilter(TopicMetadata topic) =>
            topicFilters.Any(text => topic.Name.Contains(text, StringComparison.OrdinalIgnoreCase));
    }

    private static LivePartition BuildPartitionRow(
        TopicPartition id,
        PartitionMetadata state,
        Dictionary<TopicPartition, Offset> endOffsets,
        AddingReplicas adding
    )
    {
        long? endOffset = endOffsets.TryGetValue(id, out var end) ? end.Value : null;
        return new LivePartition(id.Topic, state.Index, state.Leader, state.Replicas, state.InSyncReplicas, endOffset)
        {
            Adding = [.. state.Replicas.Except(state.InSyncReplicas).Except(adding.BrokersOutOfSync(id.Topic, state))],
        };
    }

    private static IEnumerable<LiveGroup> BuildGroupRows(
        GroupWithPositions[] groupPositions,
        HashSet<TopicPartition> shown,
        Dictionary<TopicPartition, Offset> endOffsets
    )
    {
        foreach (var (group, positions) in groupPositions)
        {
            var offsets = positions?.Where(offset => shown.Contains(offset.Key)).ToList();
            if (offsets is null || offsets.Count == 0)
                continue;
            var hasAllEnds = offsets.TrueForAll(offset => endOffsets.ContainsKey(offset.Key));
            long? lag = hasAllEnds ? offsets.Sum(offset => offset.Value.LagTo(endOffsets[offset.Key].Value)) : null;
            yield return new LiveGroup(group.Id, group.State, lag);
        }
    }

    /// <summary>
    /// Returns up to <see cref="GroupsMax"/> groups with their offsets. If the request is slow, returns the result of
    /// the previous request, or null if that has not succeeded either.
    /// </summary>
    private async Task<GroupWithPositions[]?> ReadGroupPositions()
    {
        var previousResult = _groupsRequest is { IsCompletedSuccessfully: true }
            ? await _groupsRequest.ConfigureAwait(false)
            : null;
        if (_groupsRequest is null or { IsCompleted: true })
            _groupsRequest = FetchGroupPositions();
        await WaitForOptionalData(_groupsRequest);
        return _groupsRequest.IsCompletedSuccessfully ? await _groupsRequest.ConfigureAwait(false) : previousResult;

        async Task<GroupWithPositions[]> FetchGroupPositions()
        {
            var groups = await cluster.Admin.Groups.List(states: [], types: []).ConfigureAwait(false);
            var requests = groups
                .Take(GroupsMax)
                .Select(async group =>
                {
                    var positions = await _groupLookup
                        .GetPositions(group, CancellationToken.None)
                        .ConfigureAwait(false);
                    return new GroupWithPositions(group, positions);
                });
            return await Task.WhenAll(requests).ConfigureAwait(false);
        }
    }

    /// <summary>Returns the quorum leader, or -1 while it is unknown.</summary>
    private async Task<int> FindActiveController(ClusterMetadata metadata)
    {
        // Without a quorum, the broker would hold the request, which blocks the shared connection.
        if (outageMonitor.Outage is not null)
            return -1;
        if (_controllerRequest.IsCompleted)
            _controllerRequest = cluster.FindActiveController(metadata, CancellationToken.None);
        await WaitForOptionalData(_controllerRequest);
        return _controllerRequest.IsCompleted ? await _controllerRequest.ConfigureAwait(false) : -1;
    }

    private ConfiguredTaskAwaitable WaitForOptionalData(Task request) =>
        request.WaitAsync(OptionalDataTimeout, cluster.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    /// <param name="Positions">The group's committed offsets, or null if they could not be read.</param>
    private sealed record GroupWithPositions(
        GroupListing Group,
        IReadOnlyDictionary<TopicPartition, GroupPosition>? Positions
    );
}
