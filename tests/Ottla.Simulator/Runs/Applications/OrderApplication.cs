using System.Globalization;
using Ottla.Client;
using Ottla.Extensions.Hosting;
using Ottla.Protocol.Primitives;
using Ottla.Simulator.World;

namespace Ottla.Simulator.Runs.Applications;

/// <summary>
/// A service with a handler for each of two event types, on a topic that also has a third. Its database has outages, an
/// operator pauses it, and it is restarted. Only the events without a handler may become dead letters.
/// </summary>
internal sealed class OrderApplication(Simulation simulation, ClientMachine writer, ClientMachine machine)
{
    public const string Topic = "orders";
    public const string DeadLetterTopic = "orders.failed";
    public const int Partitions = 2;

    private const string Group = "orders";
    private const string UnknownType = "shipped";
    private const int Keys = 5;
    private const int PhaseMsMax = 40_000;
    private const int CatchUpMsMax = 120_000;

    private static readonly string[] _types = ["placed", "cancelled", UnknownType];
    private static readonly ApiKey[] _faultyApis = [ApiKey.Fetch, ApiKey.OffsetCommit, ApiKey.Produce];

    private readonly Dependency _database = new(simulation);
    private readonly bool _skipsUnknownTypes = simulation.Random.Next(2) == 0;

    /// <summary>
    /// The type of each event. An event's value is its index here, and its key is that modulo the keys.
    /// </summary>
    private readonly List<string> _sent = [];
    private readonly HashSet<int> _handled = [];
    private bool _isPaused;

    public async Task Run(Task end)
    {
        var writing = Write(end);
        await Task.WhenAll(writing, _database.Run(end), machine.Faults.Run(_faultyApis, end), RestartRepeatedly(end));
        await RunService(_ => WaitUntilCommitted());

        var unknown = Enumerable.Range(0, _sent.Count).Where(id => _sent[id] == UnknownType).ToHashSet();
        if (_handled.Count + unknown.Count != _sent.Count)
            simulation.ReportViolation($"only {_handled.Count} of {_sent.Count - unknown.Count} events were handled");
        var letters = (await machine.ReadAll(DeadLetterTopic)).Select(IdOf).ToHashSet();
        if (!letters.SetEquals(_skipsUnknownTypes ? [] : unknown))
            simulation.ReportViolation($"{letters.Count} events are dead letters, and {unknown.Count} have no handler");
    }

    private static int IdOf(string value) => int.Parse(value, CultureInfo.InvariantCulture);

    private async Task Write(Task end)
    {
        await using var client = writer.NewClient();
        var producer = client.CreateProducer<string, string>();
        while (!end.IsCompleted)
        {
            var id = _sent.Count;
            _sent.Add(_types[simulation.Random.Next(_types.Length)]);
            await producer.SendAsync(
                new KafkaMessage<string, string>(Topic, $"{id % Keys}", $"{id}")
                {
                    Headers = new() { ["type"] = _sent[id] },
                }
            );
        }
    }

    private async Task RestartRepeatedly(Task end)
    {
        while (!end.IsCompleted)
            await RunService(control => PauseOnce(control, end));
    }

    /// <summary>The service is stopped either while it is paused, or some time after it was resumed.</summary>
    private async Task PauseOnce(IKafkaConsumerControl control, Task end)
    {
        await Task.WhenAny(end, simulation.Delay(simulation.Random.Next(PhaseMsMax / 2)));
        control.Pause(Group);
        _isPaused = true;
        await Task.WhenAny(end, simulation.Delay(simulation.Random.Next(PhaseMsMax / 4)));
        if (simulation.Random.Next(3) == 0)
            return;
        _isPaused = false;
        control.Resume(Group);
        await Task.WhenAny(end, simulation.Delay(simulation.Random.Next(PhaseMsMax)));
    }

    private async Task RunService(Func<IKafkaConsumerControl, Task> operate)
    {
        _isPaused = false;
        await using var service = new HostedService(machine, AddConsumer);
        if (await service.RunUntil(() => operate(service.Control)) is { } failure)
            simulation.ReportViolation($"an event consumer has failed: {failure}");
    }

    private async Task WaitUntilCommitted()
    {
        await using var client = writer.NewClient();
        var deadline = simulation.Delay(CatchUpMsMax);
        while ((await client.Admin.GetCommittedOffsetsAsync(Group)).Values.Sum() < _sent.Count && !deadline.IsCompleted)
            await simulation.Delay(ClientMachine.ProgressMsMax);
    }

    private void AddConsumer(KafkaBuilder kafka) =>
        kafka.AddEventConsumer<string>(
            Group,
            Topic,
            events =>
            {
                events.SkipUnknownTypes = _skipsUnknownTypes;
                foreach (var type in _types.Except([UnknownType]))
                    events.On(type, KafkaSerializers.String, (record, _, _) => Handle(type, IdOf(record.Value)));
            },
            options =>
            {
                options.DeadLetterTopic = DeadLetterTopic;
                options.MaxConcurrency = simulation.Random.Next(2) == 0 ? 1 : 4;
                options.ConfigureConsumer = ExpectToKeepPartitions;
            }
        );

    /// <summary>An outage can be longer than this poll interval.</summary>
    private void ExpectToKeepPartitions(KafkaConsumerOptions<string, object?> consumer)
    {
        consumer.MaxPollInterval = TimeSpan.FromSeconds(20);
        consumer.OnPartitionsLost = (_, _) =>
        {
            simulation.ReportViolation("an event consumer has lost its partitions");
            return default;
        };
    }

    private async Task Handle(string type, int id)
    {
        if (_isPaused)
            simulation.ReportViolation($"event {id} is handled while its consumer is paused");
        if (_sent[id] != type)
            simulation.ReportViolation($"event {id} is {_sent[id]}, and has reached the handler of {type}");
        var previous = id - Keys;
        while (previous >= 0 && _sent[previous] == UnknownType)
            previous -= Keys;
        if (previous >= 0 && !_handled.Contains(previous))
            simulation.ReportViolation($"event {id} has overtaken event {previous}, which has the same key");

        await simulation.Delay(simulation.Random.Next(50));
        if (_database.IsDown)
            throw new DependencyUnavailableException("The database is down.");
        _handled.Add(id);
    }
}
