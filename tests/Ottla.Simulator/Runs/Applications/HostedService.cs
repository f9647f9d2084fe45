using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Ottla.Client;
using Ottla.Extensions.Hosting;

namespace Ottla.Simulator.Runs.Applications;

/// <summary>One start of an application with one hosted consumer.</summary>
internal sealed class HostedService : IAsyncDisposable
{
    private readonly ServiceProvider _provider;
    private readonly BackgroundService _service;

    public HostedService(ClientMachine machine, Action<KafkaBuilder> add, Action<KafkaClientOptions>? configure = null)
    {
        var services = new ServiceCollection();
        services.AddSingleton(machine.Platform);
        services.AddSingleton<ILoggerFactory>(NullLoggerFactory.Instance);
        add(services.AddKafka(machine.BootstrapServers, configure));
        _provider = services.BuildServiceProvider();
        _service = (BackgroundService)_provider.GetRequiredService<IHostedService>();
    }

    public IKafkaConsumerControl Control => _provider.GetRequiredService<IKafkaConsumerControl>();

    /// <summary>Runs until a task has completed or the consumer has failed. Returns that failure, or null.</summary>
    public async Task<Exception?> RunUntil(Func<Task> end)
    {
        await _service.StartAsync(CancellationToken.None);
        await Task.WhenAny(_service.ExecuteTask!, end());
        await _service.StopAsync(CancellationToken.None);
        return _service.ExecuteTask!.Exception?.InnerException;
    }

    public ValueTask DisposeAsync() => _provider.DisposeAsync();
}
