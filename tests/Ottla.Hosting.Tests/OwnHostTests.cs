using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Ottla.Extensions.Hosting;
using Ottla.Testing;
using Ottla.TestSupport.Clients;

namespace Ottla.Hosting.Tests;

/// <summary>Gives each test a host, and a broker whose topic t has the values a, bad and b.</summary>
public abstract class OwnHostTests : IAsyncLifetime
{
    protected HostApplicationBuilder App { get; } = Host.CreateEmptyApplicationBuilder(null);

    protected ConcurrentQueue<string> Calls { get; } = new();

    protected RecordedLogs Logs { get; } = new();

    protected EmbeddedKafka Kafka { get; private set; } = null!;

    protected KafkaBuilder Builder { get; private set; } = null!;

    public async ValueTask InitializeAsync()
    {
        Kafka = await EmbeddedKafka.StartAsync(options => options.Timeout = TestWait.Timeout);
        await Kafka.ProduceAsync("t", ["a", "bad", "b"]);
        Builder = App
            .Services.AddSingleton<ILoggerFactory>(Logs)
            .AddKafka(Kafka.BootstrapServers, options =>
            {
                options.Consumer.AutoCommitInterval = options.Consumer.FetchMaxWait = TimeSpan.FromMilliseconds(20);
                options.Consumer.HeartbeatInterval = TimeSpan.FromMilliseconds(100);
            });
    }

    public async ValueTask DisposeAsync()
    {
        await Kafka.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    protected static async Task<HealthReportEntry> Health(IHost host) =>
        (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries.Values.Single();

    protected Task RecordCall(string call)
    {
        Calls.Enqueue(call);
        return Task.CompletedTask;
    }

    protected async Task RunUntil(Func<Task> done)
    {
        using var host = App.Build();
        await host.StartAsync();
        await done();
        await host.StopAsync();
    }
}
