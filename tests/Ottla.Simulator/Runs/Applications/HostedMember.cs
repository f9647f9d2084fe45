using Ottla.Client;
using Ottla.Extensions.Hosting;
using Ottla.Simulator.World;

namespace Ottla.Simulator.Runs.Applications;

/// <summary>A service that starts and stops repeatedly, with a sequential, a parallel or a batch handler.</summary>
internal sealed class HostedMember(
    Simulation simulation,
    ClientMachine machine,
    MemberModel model,
    Action<KafkaClientOptions> configure
)
{
    private const int PhaseMsMax = 25_000;

    public async Task Run(string group, Task end)
    {
        while (await Task.WhenAny(end, simulation.Delay(simulation.Random.Next(PhaseMsMax))) != end)
        {
            await using var service = new HostedService(machine, kafka => AddConsumer(kafka, group), configure);
            var failure = await service.RunUntil(() =>
                Task.WhenAny(end, simulation.Delay(simulation.Random.Next(PhaseMsMax)))
            );
            if (failure is not null)
                simulation.ReportViolation($"a hosted consumer has failed: {failure}");
        }
    }

    private void AddConsumer(KafkaBuilder kafka, string group)
    {
        if (simulation.Random.Next(3) == 0)
        {
            kafka.AddBatchConsumer<string, string>(
                group,
                EventLog.Topic,
                (batch, _, _) => HandleBatch(batch),
                options =>
                {
                    options.ConfigureConsumer = model.Configure;
                    options.MaxBatchSize = 10;
                    options.MaxBatchWait = TimeSpan.FromMilliseconds(MemberModel.SlowHandlerMs);
                }
            );
        }
        else
        {
            kafka.AddConsumer<string, string>(
                group,
                EventLog.Topic,
                (record, _, _) => model.Handle(record),
                options =>
                {
                    options.ConfigureConsumer = model.Configure;
                    options.MaxConcurrency = simulation.Random.Next(2) == 0 ? 1 : 4;
                }
            );
        }
    }

    private async Task HandleBatch(IReadOnlyList<KafkaRecord<string, string>> batch)
    {
        foreach (var record in batch)
            await model.Handle(record);
    }
}
