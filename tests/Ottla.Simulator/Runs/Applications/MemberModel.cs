using Ottla.Client;
using Ottla.Protocol.Primitives;
using Ottla.Simulator.World;

namespace Ottla.Simulator.Runs.Applications;

/// <summary>Judges the records that a group member receives, by what its application has called and seen.</summary>
/// <remarks>
/// The bound on progress applies to a partition from its first record after an assignment, a seek, a pause or a
/// revocation, each of which may have to wait for the coordinator. Only a fault of a fetch excuses a later wait.
/// </remarks>
internal sealed class MemberModel(Simulation simulation, EventLog log, ResponseFaults faults, string name)
{
    public const int SlowHandlerMs = 10;

    /// <summary>The time for each record of a backlog: its handler, and its part of two round trips.</summary>
    private const int RecordMsMax = 30;

    /// <summary>A slow handler fills the buffer of a backlog. With a fast one, every fetch has that backlog.</summary>
    private readonly int _handlerMs = simulation.Random.Next(2) == 0 ? SlowHandlerMs : 1;
    private readonly Dictionary<int, Progress> _assigned = [];
    private readonly HashSet<int> _paused = [];

    public long Read { get; private set; }

    /// <summary>Sets the options that all members share, and the callbacks that report rebalances.</summary>
    public void Configure(KafkaConsumerOptions<string, string> options)
    {
        // With these, one long poll, or a backoff in each poll, exceeds the bound on progress.
        options.FetchMaxWait = TimeSpan.FromMilliseconds(2 * ClientMachine.ProgressMsMax);
        options.MaxPartitionFetchSize = EventLog.FetchBytes;
        options.MaxPollRecords = 2;
        options.OnPartitionsAssigned = (_, partitions) =>
        {
            foreach (var partition in partitions.Where(partition => partition.Topic == EventLog.Topic))
                _assigned[partition.Partition] = new Progress();
            return default;
        };
        options.OnPartitionsRevoked = (_, partitions) =>
        {
            foreach (var partition in partitions.Where(partition => partition.Topic == EventLog.Topic))
                _assigned.Remove(partition.Partition);
            foreach (var kept in _assigned.Values)
                kept.DeliveredAt = null;
            return default;
        };
    }

    public bool IsReading(int partition) => _assigned.GetValueOrDefault(partition)?.DeliveredAt is not null;

    public void OnSeek(int partition, long offset) => _assigned[partition] = new Progress { Next = offset };

    public void OnPause(int partition)
    {
        _paused.Add(partition);
        _assigned.GetValueOrDefault(partition)?.DeliveredAt = null;
    }

    public void OnResume(int partition) => _paused.Remove(partition);

    public async Task Handle(KafkaRecord<string, string> record)
    {
        Read++;
        if (FindViolation(record) is { } violation)
            simulation.ReportViolation($"{name} receives {record} {violation}");
        await simulation.Delay(_handlerMs);
        log.ProcessedEnds[record.Partition] = Math.Max(log.ProcessedEnds[record.Partition], record.Offset + 1);
    }

    private string? FindViolation(KafkaRecord<string, string> record)
    {
        if (!_assigned.TryGetValue(record.Partition, out var progress))
            return "from a partition that it does not own";
        if (_paused.Contains(record.Partition))
            return "from a paused partition";
        if (record.Offset > log.ProcessedEnds[record.Partition])
            return $"although nobody has processed offset {log.ProcessedEnds[record.Partition]}";
        if (progress.Next is { } next && record.Offset != next)
            return $"instead of offset {next}";
        progress.Next = record.Offset + 1;

        var dueAt = Math.Max(log.AcknowledgedAt(record.Partition, record.Offset), faults.DisturbedUntil(ApiKey.Fetch));
        progress.OnDelivery(dueAt, simulation.Now);
        return progress.LateMs > ClientMachine.ProgressMsMax ? $"{progress.LateMs:0} ms late" : null;
    }

    private sealed class Progress
    {
        /// <summary>Null until the first record after an assignment.</summary>
        public long? Next { get; set; }

        /// <summary>The time of the last record, or null while the bound on progress does not apply.</summary>
        public long? DeliveredAt { get; set; }

        /// <summary>Adds up during a backlog, so that many short waits count like a long one.</summary>
        public double LateMs { get; private set; }

        public void OnDelivery(long dueAt, long now)
        {
            var previous = DeliveredAt ?? now;
            var hasBacklog = DeliveredAt is not null && dueAt <= previous;
            var waitedMs = (double)(now - Math.Max(dueAt, previous)) / Simulation.TicksPerMs;
            LateMs = Math.Max(0, (hasBacklog ? LateMs : 0) + waitedMs - RecordMsMax);
            DeliveredAt = now;
        }
    }
}
