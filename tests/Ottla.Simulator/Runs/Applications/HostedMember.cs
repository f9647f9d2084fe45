using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Ottla.Client;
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
            await using var provider = BuildServices(group);
            var service = (BackgroundService)provider.GetRequiredService<IHostedService>();
            await service.StartAsync(CancellationToken.None);
            await Task.WhenAny(end, service.ExecuteTask!, simulation.Delay(simulation.Random.Next(PhaseMsMax)));
            await service.StopAsync(CancellationToken.None);
            if (service.ExecuteTask!.Exception is { } failure)
                simulation.ReportViolation($"a hosted consumer has failed: {failure}");
        }
    }

    private ServiceProvider BuildServices(string group)
    {
        var services = new ServiceCollection();
        services.AddSingleton(machine.Platform);
        services.AddSingleton<ILoggerFactory>(NullLoggerFactory.Instance);
        var kafka = services.AddKafka(machine.BootstrapServers, configure);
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

        return services.BuildServiceProvider();
    }

    private async Task HandleBatch(IReadOnlyList<KafkaRecord<string, string>> batch)
    {
        foreach (var record in batch)
            await model.Handle(record);
    }
}
