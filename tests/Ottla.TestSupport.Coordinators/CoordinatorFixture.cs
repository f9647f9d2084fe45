using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Ottla.Coordination;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Loops;
using Ottla.Runtime.Platform;

namespace Ottla.TestSupport.Coordinators;

/// <summary>A group coordinator with one in-memory partition, a manual clock and a recording logger.</summary>
internal sealed class CoordinatorFixture : IAsyncDisposable
{
    public static readonly Caller V8 = new("app", "/10.0.0.1", 8, ApiKey.OffsetCommit);

    private readonly List<GroupCoordinator> _coordinators = [];

    public CoordinatorFixture()
    {
        Topics.Add("orders", 100);
        Topics.Add(GroupCoordinator.OffsetsTopic, 1);
        First = CreateCoordinator();
    }

    public MemoryCoordinatorLog Log { get; } = new();

    public Topics Topics { get; } = new();

    public Func<Task<bool>> CatchUpWithController { get; set; } = () => Task.FromResult(true);

    public ManualTime Time { get; } = new();

    public RecordingLogger Logged { get; } = new();

    /// <summary>Exceptions that would have terminated the process. A test that causes one must dequeue it.</summary>
    public ConcurrentQueue<Exception> Faults { get; } = new();

    public GroupCoordinator First { get; }

    /// <param name="stopsOnDispose">
    /// Whether disposing the fixture stops the coordinator. That is impossible after its loop has faulted.
    /// </param>
    public GroupCoordinator CreateCoordinator(
        ITopicCatalog? topics = null,
        bool stopsOnDispose = true,
        ILoopScheduler? loops = null
    )
    {
        var settings = new GroupSettings { InitialRebalanceDelayMs = 0 };
        var coordinator = new GroupCoordinator(
            settings,
            Log,
            topics ?? Topics,
            Time,
            new Random(_coordinators.Count + 1),
            Logged,
            Faults.Enqueue,
            loops ?? PoolScheduler.Shared
        )
        {
            StateLimits = Unlimited.Limits(),
            CatchUpWithController = () => CatchUpWithController(),
        };
        if (stopsOnDispose)
            _coordinators.Add(coordinator);
        return coordinator;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var coordinator in _coordinators)
            await coordinator.Stop();
        Assert.Empty(Faults);
    }

    public static OffsetCommitRequest CommitOf(
        string group,
        long offset,
        int partition = 0,
        string topic = "orders",
        string metadata = ""
    ) =>
        new()
        {
            GroupId = group,
            GenerationIdOrMemberEpoch = -1,
            Topics =
            [
                new()
                {
                    Name = topic,
                    Partitions =
                    [
                        new()
                        {
                            PartitionIndex = partition,
                            CommittedOffset = offset,
                            CommittedMetadata = metadata,
                        },
                    ],
                },
            ],
        };

    public static async Task<ErrorCode> Commit(
        GroupCoordinator coordinator,
        string group,
        long offset,
        int partition = 0,
        string topic = "orders"
    ) =>
        (await coordinator.Offsets.Commit(CommitOf(group, offset, partition, topic), V8).WaitAsync(TestWait.Timeout))
            .Topics[0]
            .Partitions[0]
            .ErrorCode;

    /// <summary>Returns the committed offset, or the negated error code.</summary>
    public static async Task<long> Committed(GroupCoordinator coordinator, string group, int partition = 0)
    {
        var request = new OffsetFetchRequest
        {
            Groups = [new() { GroupId = group, Topics = [new() { Name = "orders", PartitionIndexes = [partition] }] }],
        };
        var response = (await coordinator.Offsets.Fetch(request, V8).WaitAsync(TestWait.Timeout)).Groups[0];
        return response.ErrorCode == ErrorCode.None
            ? response.Topics[0].Partitions[0].CommittedOffset
            : -(long)response.ErrorCode;
    }

    public static JoinGroupRequest JoinOf(string group, string member = "") =>
        new()
        {
            GroupId = group,
            MemberId = member,
            SessionTimeoutMs = 60_000,
            RebalanceTimeoutMs = 60_000,
            ProtocolType = "consumer",
            Protocols = [new() { Name = "range", Metadata = new byte[] { 0, 0, 0, 0, 0, 0 } }],
        };

    /// <summary>Creates a group with one member in generation 1, and returns the member ID.</summary>
    public async Task<string> StableGroup(GroupCoordinator coordinator, string group)
    {
        var joining = coordinator.Classic.Join(JoinOf(group), V8 with { ApiVersion = 3 });
        await TestWait.Until(() =>
        {
            Time.Advance(TimeSpan.Zero);
            return joining.IsCompleted;
        });
        var joined = await joining;
        Assert.Equal(ErrorCode.None, joined.ErrorCode);
        Assert.Equal(
            ErrorCode.None,
            (
                await coordinator.Classic.Sync(
                    new()
                    {
                        GroupId = group,
                        MemberId = joined.MemberId,
                        GenerationId = 1,
                    },
                    V8
                )
            ).ErrorCode
        );
        return joined.MemberId;
    }

    internal sealed class RecordingLogger : ILogger
    {
        private readonly ConcurrentQueue<string> _lines = new();

        public string Text => string.Join('\n', _lines);

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        ) => _lines.Enqueue(formatter(state, exception));
    }
}
