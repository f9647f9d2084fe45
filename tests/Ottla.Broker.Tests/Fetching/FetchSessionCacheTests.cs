using Microsoft.Extensions.Time.Testing;
using Ottla.Broker.Fetching;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Broker.Tests.Fetching;

public sealed class FetchSessionCacheTests
{
    private const short ByName = 12;
    private const short ById = 13;

    private readonly FakeTimeProvider _time = new();
    private readonly FetchSessionCache _sessions;

    public FetchSessionCacheTests() => _sessions = new FetchSessionCache(2, _time, new Random(1));

    [Fact]
    public void A_sessionless_fetch_covers_exactly_its_requested_partitions()
    {
        var plan = Begin(Request(0, -1, 0, 1));
        Assert.Equal((0, 2), (plan.SessionId, plan.Entries.Count));
        Assert.Equal(0, _sessions.SessionCount);
    }

    [Fact]
    public void A_session_keeps_updates_and_removes_partitions()
    {
        var id = Begin(Request(0, 0, 0, 1, 2)).SessionId;
        Assert.NotEqual(0, id);
        Assert.Equal([0, 1, 2], Partitions(Begin(Request(id, 1))));
        var change = Request(id, 2, 1, 5);
        change.Topics[0].Partitions[0].FetchOffset = 42;
        change.ForgottenTopicsData.Add(new() { Topic = "t", Partitions = [0] });
        var plan = Begin(change);
        Assert.Equal([1, 2, 5], Partitions(plan));
        Assert.Equal(42, plan.Entries[0].FetchOffset.Value);
    }

    [Fact]
    public void Epochs_must_follow_each_other()
    {
        var id = Begin(Request(0, 0, 0)).SessionId;
        Assert.Equal(ErrorCode.InvalidFetchSessionEpoch, ErrorOf(Request(id, 2)));
        Begin(Request(id, 1));
        Assert.Equal(ErrorCode.InvalidFetchSessionEpoch, ErrorOf(Request(id, 1)));
        Begin(Request(id, 2));
        Assert.Equal(ErrorCode.FetchSessionIdNotFound, ErrorOf(Request(id ^ 1, 3)));
    }

    [Fact]
    public void The_epoch_after_the_largest_is_1()
    {
        var session = Begin(Request(0, 0, 0)).Session!;
        // A client needs two billion requests to get there.
        typeof(FetchSession).GetProperty(nameof(FetchSession.NextEpoch))!.SetValue(session, int.MaxValue);
        Begin(Request(session.Id, int.MaxValue));
        Assert.Same(session, Begin(Request(session.Id, 1)).Session);
    }

    [Fact]
    public void The_final_epoch_closes_a_session_and_the_initial_epoch_replaces_it()
    {
        var id = Begin(Request(0, 0, 0)).SessionId;
        Assert.Equal(0, Begin(Request(id, -1, 0)).SessionId);
        Assert.Equal(0, _sessions.SessionCount);
        id = Begin(Request(0, 0, 0)).SessionId;
        var renewed = Begin(Request(id, 0, 0, 1)).SessionId;
        Assert.Equal(1, _sessions.SessionCount);
        Assert.Equal(ErrorCode.None, _sessions.PlanFetch(Request(renewed, 1), ByName, RequestArena.None, out _));
    }

    [Fact]
    public void A_session_that_forgets_its_last_partition_ends()
    {
        var id = Begin(Request(0, 0, 0)).SessionId;
        var last = Request(id, 1);
        last.ForgottenTopicsData.Add(new() { Topic = "t", Partitions = [0] });
        Assert.Empty(Begin(last).Entries);
        Assert.Equal(ErrorCode.FetchSessionIdNotFound, ErrorOf(Request(id, 2)));
    }

    [Fact]
    public void A_session_created_with_topic_names_rejects_topic_IDs()
    {
        var id = Begin(Request(0, 0, 0)).SessionId;
        Assert.Equal(
            ErrorCode.FetchSessionTopicIdError,
            _sessions.PlanFetch(Request(id, 1), ById, RequestArena.None, out _)
        );
    }

    [Fact]
    public void A_full_cache_evicts_only_an_old_session()
    {
        Begin(Request(0, 0, 0));
        var used = Begin(Request(0, 0, 0, 1)).SessionId;
        Assert.Equal(0, Begin(Request(0, 0, 0, 1, 2)).SessionId);
        _time.Advance(TimeSpan.FromSeconds(121));
        Begin(Request(used, 1));
        Assert.NotEqual(0, Begin(Request(0, 0, 5)).SessionId);
        Assert.Equal(ErrorCode.None, _sessions.PlanFetch(Request(used, 2), ByName, RequestArena.None, out _));
        Assert.Equal(2, _sessions.SessionCount);
    }

    [Fact]
    public void An_old_smaller_session_is_evicted_for_a_larger_one()
    {
        var one = Begin(Request(0, 0, 0)).SessionId;
        var two = Begin(Request(0, 0, 0, 1)).SessionId;
        _time.Advance(TimeSpan.FromSeconds(119));
        Begin(Request(one, 1));
        Begin(Request(two, 1));
        _time.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal(0, Begin(Request(0, 0, 7)).SessionId);
        Assert.NotEqual(0, Begin(Request(0, 0, 7, 8)).SessionId);
        Assert.Equal(ErrorCode.FetchSessionIdNotFound, ErrorOf(Request(one, 2)));
    }

    [Fact]
    public void An_old_session_is_evicted_by_its_current_size()
    {
        var growing = Begin(Request(0, 0, 0, 1)).SessionId;
        var shrinking = Begin(Request(0, 0, 0, 1, 2)).SessionId;
        _time.Advance(TimeSpan.FromSeconds(121));
        Begin(Request(growing, 1));
        Begin(Request(shrinking, 1));
        Assert.Equal(0, Begin(Request(0, 0, 0, 1)).SessionId);

        Begin(Request(growing, 2, 2, 3));
        Assert.Equal(0, Begin(Request(0, 0, 0, 1, 2)).SessionId);

        var forgetting = Request(shrinking, 2);
        forgetting.ForgottenTopicsData.Add(new() { Topic = "t", Partitions = [1, 2] });
        Begin(forgetting);
        Assert.NotEqual(0, Begin(Request(0, 0, 0, 1)).SessionId);
        Assert.Equal(ErrorCode.FetchSessionIdNotFound, ErrorOf(Request(shrinking, 3)));
    }

    [Fact]
    public void A_follower_evicts_the_least_recently_used_consumer()
    {
        var busy = Begin(Request(0, 0, 0)).SessionId;
        _time.Advance(TimeSpan.FromSeconds(1));
        var quiet = Begin(Request(0, 0, 0)).SessionId;
        _time.Advance(TimeSpan.FromSeconds(1));
        Begin(Request(busy, 1));

        var fromFollower = Request(0, 0, 0);
        fromFollower.ReplicaId = 2;
        Assert.NotEqual(0, Begin(fromFollower).SessionId);
        Assert.Equal(ErrorCode.FetchSessionIdNotFound, ErrorOf(Request(quiet, 1)));
        Begin(Request(busy, 2));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void Refusing_a_session_costs_no_more_in_a_large_cache(bool lacksMemory, bool isFollower)
    {
        Assert.InRange(BytesOfRefusal(sessionCount: 1_000), 0, BytesOfRefusal(sessionCount: 10));

        long BytesOfRefusal(int sessionCount)
        {
            var sessions = new FetchSessionCache(lacksMemory ? int.MaxValue : sessionCount, _time, new Random(1))
            {
                Memory = lacksMemory ? Ledgers.OfHeap(16L * sessionCount * FetchSessionCache.BytesPerPartition) : null,
            };
            var clients = 0;
            int[] ids = [.. Enumerable.Range(0, sessionCount).Select(_ => Open())];
            _time.Advance(TimeSpan.FromSeconds(121));
            foreach (var id in ids)
                Assert.Equal(ErrorCode.None, sessions.PlanFetch(Request(id, 1), ByName, RequestArena.None, out _));
            return Allocations.OfRepeated(() => Assert.Equal(0, Open()));

            int Open()
            {
                var request = Request(0, 0, 0);
                request.ReplicaId = isFollower ? clients++ : -1;
                sessions.PlanFetch(request, ByName, RequestArena.None, out var plan);
                return plan.SessionId;
            }
        }
    }

    [Fact]
    public void The_session_that_a_follower_has_left_behind_is_removed_before_the_cache_is_full()
    {
        var sessions = new FetchSessionCache(100, _time, new Random(1));
        var fromFollower = Request(0, 0, 0);
        fromFollower.ReplicaId = 2;
        sessions.PlanFetch(Request(0, 0, 0), ByName, RequestArena.None, out _);
        for (var restart = 0; restart < 10; restart++)
        {
            _time.Advance(TimeSpan.FromSeconds(70));
            sessions.PlanFetch(fromFollower, ByName, RequestArena.None, out var plan);
            sessions.PlanFetch(Request(plan.SessionId, 1), ByName, RequestArena.None, out _);
        }

        // The consumer's session stays, and so do the two that were used within two minutes.
        Assert.Equal(3, sessions.SessionCount);
    }

    [Fact]
    public void A_follower_that_abandons_its_full_fetches_keeps_one_session_for_each_fetcher()
    {
        var sessions = new FetchSessionCache(100, _time, new Random(1));
        int[] others = [Open(replicaId: -1, 0), Open(replicaId: 3, 0), Open(replicaId: 2, 100)];
        for (var partitionCount = 1; partitionCount <= 20; partitionCount++)
            Open(replicaId: 2, [.. Enumerable.Range(0, partitionCount)]);

        Assert.Equal((4, 23), (sessions.SessionCount, sessions.PartitionCount));
        foreach (var id in others)
            Assert.Equal(ErrorCode.None, sessions.PlanFetch(Request(id, 1), ByName, RequestArena.None, out _));

        int Open(int replicaId, params int[] partitions)
        {
            var request = Request(0, 0, partitions);
            request.ReplicaId = replicaId;
            sessions.PlanFetch(request, ByName, RequestArena.None, out var plan);
            return plan.SessionId;
        }
    }

    [Fact]
    public void The_sessions_of_consumers_stay_within_their_memory()
    {
        var sessions = new FetchSessionCache(100, _time, new Random(1))
        {
            Memory = Ledgers.OfHeap(16 * 4 * FetchSessionCache.BytesPerPartition),
        };
        Assert.NotEqual(0, Plan(Request(0, 0, 0, 1, 2)).SessionId);
        Assert.Equal((ErrorCode.None, 0), Plan(Request(0, 0, 0, 1)));

        var growing = Plan(Request(0, 0, 0)).SessionId;
        Assert.Equal(ErrorCode.FetchSessionIdNotFound, Plan(Request(growing, 1, 1)).Error);
        Assert.Equal(3, sessions.PartitionCount);

        var fromFollower = Request(0, 0, 0, 1);
        fromFollower.ReplicaId = 2;
        Assert.NotEqual(0, Plan(fromFollower).SessionId);

        _time.Advance(TimeSpan.FromSeconds(121));
        Assert.NotEqual(0, Plan(Request(0, 0, 0, 1, 2, 3)).SessionId);

        (ErrorCode Error, int SessionId) Plan(FetchRequest request) =>
            (sessions.PlanFetch(request, ByName, RequestArena.None, out var plan), plan.SessionId);
    }

    [Fact]
    public void Partitions_that_returned_data_move_to_the_end()
    {
        var plan = Begin(Request(0, 0, 0, 1, 2));
        Assert.True(plan.RecordAndCheckIfIncluded(plan.Entries[0], PartitionResponse(records: 5)));
        Assert.Equal([1, 2, 0], Partitions(Begin(Request(plan.SessionId, 1))));
    }

    [Fact]
    public void The_first_response_is_full_and_later_ones_are_incremental()
    {
        var plan = Begin(Request(0, 0, 0));
        Assert.True(plan.RecordAndCheckIfIncluded(plan.Entries[0], PartitionResponse()));
        plan = Begin(Request(plan.SessionId, 1));
        Assert.False(plan.RecordAndCheckIfIncluded(plan.Entries[0], PartitionResponse()));
        Assert.True(plan.RecordAndCheckIfIncluded(plan.Entries[0], PartitionResponse(highWatermark: 2)));
        Assert.False(plan.RecordAndCheckIfIncluded(plan.Entries[0], PartitionResponse(highWatermark: 2)));
        Assert.True(plan.RecordAndCheckIfIncluded(plan.Entries[0], PartitionResponse(highWatermark: 2, logStart: 1)));
        Assert.True(
            plan.RecordAndCheckIfIncluded(plan.Entries[0], PartitionResponse(highWatermark: 2, logStart: 1, records: 3))
        );
        Assert.True(
            plan.RecordAndCheckIfIncluded(plan.Entries[0], PartitionResponse(error: ErrorCode.NotLeaderOrFollower))
        );
        Assert.True(
            plan.RecordAndCheckIfIncluded(plan.Entries[0], PartitionResponse(error: ErrorCode.NotLeaderOrFollower))
        );
        Assert.True(plan.RecordAndCheckIfIncluded(plan.Entries[0], PartitionResponse(highWatermark: 2, logStart: 1)));
        Assert.False(plan.RecordAndCheckIfIncluded(plan.Entries[0], PartitionResponse(highWatermark: 2, logStart: 1)));
    }

    [Fact]
    public void An_idle_partition_that_changes_twice_during_a_fetch_is_planned_once()
    {
        var full = Begin(Request(0, 0, 0, 1));
        var idle = full.Entries[0];
        full.Session!.MarkIdle(idle);
        var plan = Begin(Request(full.SessionId, 1));
        plan.GetOrAddIndex(idle);
        plan.GetOrAddIndex(idle);
        Assert.Equal([1, 0], Partitions(plan));
    }

    private static IEnumerable<int> Partitions(FetchPlan plan) => plan.Entries.Select(entry => entry.Key.Partition);

    private static FetchResponse.PartitionData PartitionResponse(
        long highWatermark = 0,
        long logStart = 0,
        int records = 0,
        ErrorCode error = ErrorCode.None
    ) =>
        new()
        {
            HighWatermark = highWatermark,
            LogStartOffset = logStart,
            ErrorCode = error,
            Records = new Records(new byte[records]),
        };

    private static FetchRequest Request(int sessionId, int epoch, params int[] partitions)
    {
        var request = new FetchRequest { SessionId = sessionId, SessionEpoch = epoch };
        if (partitions.Length == 0)
            return request;
        request.Topics.Add(
            new()
            {
                Topic = "t",
                Partitions =
                [
                    .. partitions.Select(p => new FetchRequest.FetchPartition { Partition = p, PartitionMaxBytes = 1 }),
                ],
            }
        );
        return request;
    }

    private FetchPlan Begin(FetchRequest request)
    {
        Assert.Equal(ErrorCode.None, _sessions.PlanFetch(request, ByName, RequestArena.None, out var plan));
        return plan;
    }

    private ErrorCode ErrorOf(FetchRequest request) => _sessions.PlanFetch(request, ByName, RequestArena.None, out _);
}
