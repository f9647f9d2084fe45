using Ottla.Client;
using Ottla.Extensions.Hosting;
using Ottla.Simulator.World;

namespace Ottla.Simulator.Runs.Applications;

/// <summary>
/// A queue worker without a dead-letter topic, whose handler fails like any other while its database is down. A
/// supervisor restarts the service whenever it stops. Every job must be handled in the end.
/// </summary>
internal sealed class JobApplication(Simulation simulation, ClientMachine machine)
{
    public const string Topic = "jobs";
    public const string Group = "workers";
    public const int Partitions = 2;

    private const int CatchUpMsMax = 120_000;

    private readonly Dependency _database = new(simulation);
    private readonly HashSet<string> _open = [];

    public async Task Run(Task end)
    {
        var done = WriteAndWait(end);
        while (!done.IsCompleted)
        {
            await using var service = new HostedService(machine, AddWorker);
            var failure = await service.RunUntil(() => done);
            if (failure is not (null or { InnerException: TimeoutException }))
                simulation.ReportViolation($"a queue worker has failed: {failure}");
        }

        await done;
        if (_open.Count > 0)
            simulation.ReportViolation($"{_open.Count} jobs were never handled, such as job {_open.First()}");
    }

    private async Task WriteAndWait(Task end)
    {
        var outages = _database.Run(end);
        await using var client = machine.NewClient();
        var producer = client.CreateProducer<string, string>();
        for (var id = 0; !end.IsCompleted; id++)
        {
            _open.Add($"{id}");
            await producer.SendAsync(Topic, $"{id}", $"{id}");
            await simulation.Delay(simulation.Random.Next(2_000));
        }

        await outages;
        var deadline = simulation.Delay(CatchUpMsMax);
        while (_open.Count > 0 && !deadline.IsCompleted)
            await simulation.Delay(ClientMachine.RoundTripMs);
    }

    private void AddWorker(KafkaBuilder kafka) =>
        kafka.AddQueueWorker<string, string>(
            Group,
            Topic,
            (job, _, _) => Handle(job),
            options =>
            {
                options.MaxConcurrency = simulation.Random.Next(1, 4);
                options.MaxAttempts = simulation.Random.Next(1, 3);
                options.RetryDelay = TimeSpan.FromMilliseconds(200);
            }
        );

    private async Task Handle(KafkaRecord<string, string> job)
    {
        await simulation.Delay(simulation.Random.Next(100));
        if (_database.IsDown)
            throw new TimeoutException("The database is down.");
        _open.Remove(job.Value);
    }
}
