using Ottla.Client;
using Ottla.Protocol.Primitives;
using Ottla.Simulator.World;

namespace Ottla.Simulator.Runs.Applications;

/// <summary>
/// A group that reads an <see cref="EventLog"/>. One member is a loop whose application commits, seeks, pauses and
/// changes its subscription. The other is a <see cref="HostedMember"/>. The seed chooses the group's protocol.
/// </summary>
internal sealed class GroupApplication
{
    /// <summary>A topic without records. In some runs, its only replica is on a stopped broker.</summary>
    public const string Spare = "spare";

    private const string Group = "readers";
    private const int HeartbeatMs = 2 * ClientMachine.ProgressMsMax;

    /// <summary>The only partition whose committed offset may decrease.</summary>
    private const int SeekedPartition = 1;

    /// <summary>Covers a session timeout, a rebalance and the backlog that the faults have left.</summary>
    private const int DrainMsMax = 120_000;

    /// <summary>A commit waits for these, directly or for the generation that they carry.</summary>
    private static readonly ApiKey[] _commitApis =
    [
        ApiKey.OffsetCommit,
        ApiKey.OffsetFetch,
        ApiKey.FindCoordinator,
        ApiKey.Metadata,
        ApiKey.JoinGroup,
        ApiKey.SyncGroup,
        ApiKey.Heartbeat,
    ];

    private readonly Simulation _simulation;
    private readonly EventLog _log;
    private readonly ClientMachine _loopMachine;
    private readonly ClientMachine _hostMachine;
    private readonly ClientMachine _healthyMachine;
    private readonly MemberModel _loopModel;
    private readonly MemberModel _hostModel;
    private readonly Rebalancing _protocol;

    public GroupApplication(Simulation simulation, Func<string, ClientMachine> newMachine)
    {
        _simulation = simulation;
        _log = new EventLog(simulation);
        _loopMachine = newMachine("loop");
        _hostMachine = newMachine("host");
        _healthyMachine = newMachine("writer");
        _loopModel = new MemberModel(simulation, _log, _loopMachine.Faults, "the loop");
        _hostModel = new MemberModel(simulation, _log, _hostMachine.Faults, "the hosted consumer");
        _protocol = (Rebalancing)simulation.Random.Next(Enum.GetValues<Rebalancing>().Length);
    }

    private enum Rebalancing
    {
        Eager,
        Cooperative,
        Consumer,
    }

    public long Read => _loopModel.Read + _hostModel.Read;

    private ApiKey[] Apis =>
        [
            ApiKey.Fetch,
            ApiKey.Metadata,
            ApiKey.ListOffsets,
            ApiKey.FindCoordinator,
            ApiKey.OffsetFetch,
            ApiKey.OffsetCommit,
            ApiKey.OffsetCommit,
            .. _protocol == Rebalancing.Consumer
                ? (ApiKey[])[ApiKey.ConsumerGroupHeartbeat]
                : [ApiKey.JoinGroup, ApiKey.SyncGroup, ApiKey.Heartbeat, ApiKey.LeaveGroup],
        ];

    public async Task Run(Task end)
    {
        _simulation.Trace.Add(_simulation.Now, "uses the protocol", Group, $"{_protocol}");
        await using var observer = _healthyMachine.NewClient();
        await using var client = _loopMachine.NewClient(Configure);
        var consumer = client.CreateConsumer<string, string>(Group, _loopModel.Configure);
        consumer.Subscribe(EventLog.Topic, Spare);
        var reading = ReadInLoop(consumer);
        await Task.WhenAll(
            _log.Write(_healthyMachine, end),
            _loopMachine.Faults.Run(Apis, end),
            _hostMachine.Faults.Run(Apis, end),
            new HostedMember(_simulation, _hostMachine, _hostModel, Configure).Run(Group, end),
            Interfere(consumer, end),
            CommitRepeatedly(consumer, end),
            WatchCommits(observer.Admin, end)
        );

        await WaitForLastRecords(consumer, reading);
        await consumer.CloseAsync();
        await reading;
        var committed = await ReadCommitted(observer.Admin);
        if (!committed.SequenceEqual(_log.Ends))
            _simulation.ReportViolation($"the group has committed {Join(committed)} instead of {Join(_log.Ends)}");
    }

    private static string Join(IEnumerable<long> offsets) => $"[{string.Join(',', offsets)}]";

    private static async Task<long[]> ReadCommitted(IKafkaAdmin admin)
    {
        var offsets = await admin.GetCommittedOffsetsAsync(Group);
        return
        [
            .. Enumerable
                .Range(0, EventLog.Partitions)
                .Select(index => offsets.GetValueOrDefault(new(EventLog.Topic, index))),
        ];
    }

    private void Configure(KafkaClientOptions options)
    {
        // A classic member learns of a rebalance so late that the other's join outlasts the bound on progress.
        if (_protocol == Rebalancing.Consumer)
            options.Consumer.GroupProtocol = KafkaGroupProtocol.Consumer;
        else
            options.Consumer.HeartbeatInterval = TimeSpan.FromMilliseconds(HeartbeatMs);
        if (_protocol == Rebalancing.Cooperative)
            options.Properties["partition.assignment.strategy"] = "cooperative-sticky";
    }

    private async Task ReadInLoop(IKafkaConsumer<string, string> consumer)
    {
        await foreach (var record in consumer.ConsumeAsync())
            await _loopModel.Handle(record);
    }

    private async Task WaitForLastRecords(IKafkaConsumer<string, string> consumer, Task reading)
    {
        for (var waitedMs = 0; waitedMs < DrainMsMax && !reading.IsCompleted; waitedMs += ClientMachine.ProgressMsMax)
        {
            await _simulation.Delay(ClientMachine.ProgressMsMax);
            var positions = await consumer.GetPositionsAsync();
            var isAtEnd = _log
                .Ends.Index()
                .All(end => positions.GetValueOrDefault(new(EventLog.Topic, end.Index), -1) == end.Item);
            if (isAtEnd && _log.ProcessedEnds.SequenceEqual(_log.Ends))
                return;
        }

        _simulation.ReportViolation(
            $"the group stays at {Join(_log.ProcessedEnds)} of {Join(_log.Ends)} {reading.Exception}"
        );
    }

    /// <summary>Calls the consumer from outside its loop.</summary>
    private async Task Interfere(IKafkaConsumer<string, string> consumer, Task end)
    {
        while (!end.IsCompleted)
        {
            await _simulation.Delay(_simulation.Random.Next(8_000));
            var partition = new KafkaPartition(EventLog.Topic, _simulation.Random.Next(EventLog.Partitions));
            switch (_simulation.Random.Next(3))
            {
                case 0:
                    consumer.Subscribe(_simulation.Random.Next(2) == 0 ? [EventLog.Topic] : [EventLog.Topic, Spare]);
                    break;
                case 1 when _loopModel.IsReading(SeekedPartition):
                    Seek(consumer);
                    break;
                default:
                    _loopModel.OnPause(partition.Partition);
                    consumer.Pause(partition);
                    await _simulation.Delay(_simulation.Random.Next(4_000));
                    _loopModel.OnResume(partition.Partition);
                    consumer.Resume(partition);
                    break;
            }
        }
    }

    private void Seek(IKafkaConsumer<string, string> consumer)
    {
        var partition = new KafkaPartition(EventLog.Topic, SeekedPartition);
        var offset = _simulation.Random.NextInt64(_log.ProcessedEnds[SeekedPartition]);
        _loopModel.OnSeek(SeekedPartition, offset);
        if (offset == 0)
            consumer.SeekToBeginning(partition);
        else
            consumer.Seek(partition, offset);
    }

    /// <summary>A commit may be refused in a rebalance, but must not wait for the other member to join.</summary>
    private async Task CommitRepeatedly(IKafkaConsumer<string, string> consumer, Task end)
    {
        while (!end.IsCompleted)
        {
            await _simulation.Delay(_simulation.Random.Next(4_000));
            var startedAt = _simulation.Now;
            await consumer.CommitAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var disturbedUntil = Math.Max(
                _loopMachine.Faults.DisturbedUntil(_commitApis),
                _hostMachine.Faults.DisturbedUntil(_commitApis)
            );
            // A member that has missed its generation gets the next one only after the other's next heartbeat.
            var missedGenerationAt = _loopMachine.Faults.DisturbedUntil(ApiKey.JoinGroup, ApiKey.SyncGroup);
            disturbedUntil = Math.Max(disturbedUntil, missedGenerationAt + (HeartbeatMs * Simulation.TicksPerMs));
            var waitedMs = (_simulation.Now - Math.Max(startedAt, disturbedUntil)) / Simulation.TicksPerMs;
            if (waitedMs > ClientMachine.ProgressMsMax)
                _simulation.ReportViolation($"a commit has waited for {waitedMs} ms");
        }
    }

    private async Task WatchCommits(IKafkaAdmin admin, Task end)
    {
        var previous = new long[EventLog.Partitions];
        while (!end.IsCompleted)
        {
            var committed = await ReadCommitted(admin);
            foreach (var (partition, offset) in committed.Index())
            {
                if (offset > _log.ProcessedEnds[partition])
                    _simulation.ReportViolation(
                        $"offset {offset} of partition {partition} is committed but not processed"
                    );
                if (offset < previous[partition] && partition != SeekedPartition)
                    _simulation.ReportViolation(
                        $"the commit of partition {partition} went back from {previous[partition]} to {offset}"
                    );
            }

            previous = committed;
        }
    }
}
