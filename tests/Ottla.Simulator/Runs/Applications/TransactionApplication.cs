using Ottla.Client;
using Ottla.Protocol.Primitives;
using Ottla.Simulator.World;

namespace Ottla.Simulator.Runs.Applications;

/// <summary>
/// Writes transactions without awaiting their sends, some of which the client refuses. In the end, the topic must have
/// all records of the committed transactions and no others.
/// </summary>
internal sealed class TransactionApplication(Simulation simulation, ClientMachine machine)
{
    public const string Topic = "transfers";
    public const int Partitions = 2;

    private const int RequestBytes = 2_000;

    private static readonly ApiKey[] _apis =
    [
        ApiKey.Produce,
        ApiKey.Metadata,
        ApiKey.FindCoordinator,
        ApiKey.InitProducerId,
        ApiKey.AddPartitionsToTxn,
        ApiKey.EndTxn,
    ];

    private readonly List<string> _committed = [];

    public int Count { get; private set; }

    public async Task Run(Task end)
    {
        await using var client = machine.NewClient();
        var producer = client.CreateProducer<string, string>(options =>
        {
            options.TransactionalId = Topic;
            options.MaxRequestSize = RequestBytes;
        });
        var faults = machine.Faults.Run(_apis, end);
        while (!end.IsCompleted)
            await Transact(producer);
        await faults;
        // The markers of the last transaction may still be on their way.
        await simulation.Delay(ClientMachine.ProgressMsMax);
        var visible = await machine.ReadAll(Topic);
        if (_committed.Except(visible).FirstOrDefault() is { } missing)
            simulation.ReportViolation($"a transaction was committed without its record {missing}");
        else if (visible.Count != _committed.Count)
            simulation.ReportViolation($"{Topic} has {visible.Count} records, but {_committed.Count} were committed");
    }

    private async Task Transact(IKafkaProducer<string, string> producer)
    {
        await using var transaction = await producer.BeginTransactionAsync();
        Count++;
        var values = Enumerable.Range(0, simulation.Random.Next(1, 5)).Select(index => $"{Count}.{index}").ToList();
        var sends = new List<Task>();
        foreach (var value in values)
        {
            sends.Add(Send(producer, value));
            await simulation.Delay(simulation.Random.Next(ClientMachine.RoundTripMs));
        }

        if (simulation.Random.Next(5) == 0)
        {
            await transaction.AbortAsync();
            return;
        }

        try
        {
            await transaction.CommitAsync();
            _committed.AddRange(values);
        }
        catch (BrokerException failed)
        {
            await Task.WhenAll(sends).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (sends.TrueForAll(send => send.IsCompletedSuccessfully))
                simulation.ReportViolation($"a commit fails although all of its sends have succeeded: {failed}");
            await transaction.AbortAsync();
        }
    }

    private Task<KafkaDelivery> Send(IKafkaProducer<string, string> producer, string value)
    {
        var message = new KafkaMessage<string, string>(Topic, null, value)
        {
            Partition = simulation.Random.Next(Partitions),
        };
        return simulation.Random.Next(24) switch
        {
            0 => producer.SendAsync(message with { Value = new string('x', RequestBytes) }),
            1 => producer.SendAsync(message with { Partition = Partitions }),
            2 => producer.SendAsync(message, new CancellationToken(canceled: true)),
            _ => producer.SendAsync(message),
        };
    }
}
