using Ottla.Client.Consuming;
using Ottla.Histories.Checkers;
using Ottla.Histories.Clients.Transfers;
using Ottla.Protocol.Primitives;

namespace Ottla.Histories.Clients;

/// <summary>
/// The clients of a run. Each partition has a producer and a consumer, and the last has a second producer. There is
/// also a consumer group, exactly-once copying to another topic, and an abandoned transaction.
/// </summary>
internal sealed class Workload
{
    /// <summary>
    /// The number of copied partitions. The first uses transaction version 2, and the second an old client.
    /// </summary>
    public const int Copied = 2;

    private const int MembersOfGroup = 2;

    private static readonly IReadOnlyList<GroupProtocol>[] _protocolsOfGroup =
    [
        [GroupProtocol.Classic],
        [GroupProtocol.Consumer],
        [GroupProtocol.Classic, GroupProtocol.Consumer],
    ];

    private readonly History _history;
    private readonly string _topic;
    private readonly string _copies;
    private readonly List<Writer> _writers;
    private readonly OvertakingWriter _overtaking;
    private readonly CheckpointingSink _sink;
    private readonly List<Reader> _readers;
    private readonly List<Member> _members;
    private readonly List<ExactlyOnceCopier> _copiers;
    private readonly List<Reader> _readersOfCopies;
    private readonly AbandonedTransaction _abandoned;
    private List<Task> _writing = [];
    private List<Task> _reading = [];

    public Workload(
        ITestEnvironment environment,
        History history,
        string topic,
        int partitions,
        string copies,
        TransactionKind newest = TransactionKind.Newest
    )
    {
        (_history, _topic, _copies) = (history, topic, copies);
        var numbers = Enumerable.Range(0, partitions).ToList();
        _writers =
        [
            .. numbers.Select(partition => new Writer(environment, history, topic, partition, partition)),
            new Writer(environment, history, topic, partitions - 1, partitions),
        ];
        _overtaking = new(environment, history, new(topic, 0));
        _sink = new(environment, new(copies, 0));
        _readers = [.. numbers.Select(partition => new Reader(environment, topic, partition))];
        _copiers =
        [
            .. numbers
                .Take(Copied)
                .Select(partition => new ExactlyOnceCopier(
                    environment,
                    new(topic, partition),
                    new(copies, partition),
                    partition % 2 == 1 ? TransactionKind.Old : newest
                )),
        ];
        _readersOfCopies =
        [
            .. numbers
                .Take(Copied)
                .Select(partition => new Reader(environment, copies, partition, IsolationLevel.ReadCommitted)),
        ];
        _abandoned = new AbandonedTransaction(
            environment,
            new(copies, environment.Random.Next(Copied)),
            !environment.HasKafka4Protocols || environment.Random.Next(2) == 0
                ? TransactionKind.Old
                : TransactionKind.Newest
        );
        var protocols = environment.HasKafka4Protocols
            ? _protocolsOfGroup[environment.Random.Next(_protocolsOfGroup.Length)]
            : [GroupProtocol.Classic];
        _members =
        [
            .. Enumerable
                .Range(0, MembersOfGroup)
                .Select(member => new Member(environment, Group, topic, member, protocols)),
        ];
    }

    /// <summary>All partitions that the clients use.</summary>
    public IEnumerable<TopicPartition> Partitions =>
        Enumerable
            .Range(0, _readers.Count)
            .Select(partition => new TopicPartition(_topic, partition))
            .Concat(Enumerable.Range(0, Copied).Select(partition => new TopicPartition(_copies, partition)));

    /// <summary>
    /// Adds an <see cref="OvertakingWriter"/> and a <see cref="CheckpointingSink"/> to the first partitions. Apache
    /// Kafka can refuse their retries.
    /// </summary>
    public bool HasOvertakingWriter { get; init; }

    public GroupHistory Group { get; } = new("accounting");

    /// <summary>Records that were acknowledged in each partition.</summary>
    public IReadOnlyList<long> Progress =>
        [.. _readers.Select((_, partition) => (long)_history.Of(_topic, partition).Count)];

    public bool HasWritten => _writing.TrueForAll(task => task.IsCompleted);

    public bool HasRead => _reading.TrueForAll(task => task.IsCompleted);

    public void Begin()
    {
        _writing = [.. _writers.Select(writer => writer.Run())];
        if (HasOvertakingWriter)
            _writing.AddRange([_overtaking.Run(), _sink.Run()]);
        _reading =
        [
            .. _readers.Select(reader => reader.Run()),
            .. _members.Select(member => member.Run()),
            .. _copiers.Select(copier => copier.Run()),
            .. _readersOfCopies.Select(reader => reader.Run()),
            _abandoned.Run(),
        ];
    }

    /// <summary>Starts or ends a burst, in which the producers hardly pause.</summary>
    public void SetBurst(bool isBurst) => _writers.ForEach(writer => writer.IsInBurst = isBurst);

    public void StopWriting()
    {
        _writers.ForEach(writer => writer.ShouldStop = true);
        _overtaking.ShouldStop = true;
        _sink.ShouldStop = true;
    }

    public void StopReading()
    {
        _readers.ForEach(reader => reader.ShouldStop = true);
        _members.ForEach(member => member.ShouldStop = true);
        _copiers.ForEach(copier => copier.ShouldStop = true);
        _readersOfCopies.ForEach(reader => reader.ShouldStop = true);
    }

    public int Transactions => _copiers.Sum(copier => copier.Committed);

    /// <summary>Describes a client that has not caught up, or returns null.</summary>
    public string? FindLaggingClient(IReadOnlyList<long> ends)
    {
        for (var partition = 0; partition < ends.Count; partition++)
        {
            var end = ends[partition];
            if (_readers[partition].Next != end)
                return $"the reader of {_topic}-{partition} is at {_readers[partition].Next} of {end}";
            if (Group.Committed(partition) != end)
                return $"group {Group.Id} committed {Group.Committed(partition)} of {end} in {_topic}-{partition}";
            if (partition >= Copied)
                continue;
            if (_copiers[partition].Next != end)
                return $"{_topic}-{partition} is copied up to {_copiers[partition].Next} of {end}";
            if (_readersOfCopies[partition].Count != end)
                return $"the reader of {_copies}-{partition} has {_readersOfCopies[partition].Count} records of {end}";
        }

        return null;
    }

    /// <summary>
    /// Checks what was written to and read from a partition against its final replicas. Returns the violation, or null.
    /// </summary>
    public string? Verify(int partition, IReadOnlyList<StoredLog> replicas) =>
        RecordChecker.Verify(replicas, _history.Of(_topic, partition))
        ?? RecordChecker.FindMissing(replicas[0], _history.WithoutOffset(_topic, partition))
        ?? _readers[partition].Verify(replicas[0])
        ?? (partition < Copied ? _readersOfCopies[partition].VerifyCopy(replicas[0]) : null);
}
