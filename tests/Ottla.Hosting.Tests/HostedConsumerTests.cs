using System.Collections.Concurrent;
using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Ottla.Client;
using Ottla.Extensions.Hosting;
using Ottla.Testing;

namespace Ottla.Hosting.Tests;

[Collection(nameof(Environment.ExitCode))]
public sealed class HostedConsumerTests : IAsyncLifetime
{
    private readonly HostApplicationBuilder _builder = Host.CreateEmptyApplicationBuilder(null);
    private EmbeddedKafka _kafka = null!;

    public async ValueTask InitializeAsync() =>
        _kafka = await EmbeddedKafka.StartAsync(options => options.Timeout = TestWait.Timeout);

    public ValueTask DisposeAsync() => _kafka.DisposeAsync();

    [Fact]
    public async Task Options_bind_from_JSON_and_a_connection_string_wins()
    {
        const string Json = """
            { "Kafka": { "BootstrapServers": "127.0.0.1:9", "RequestTimeout": "00:00:20", "Producer": { "Compression": "zstd" },
                         "Consumer": { "AutoOffsetReset": "Latest" }, "Properties": { "client.rack": "a" } } }
            """;
        _builder.Configuration.AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes(Json)));
        using (var services = new ServiceCollection().AddKafka(_builder.Configuration).Services.BuildServiceProvider())
        {
            var options = services.GetRequiredService<IOptions<KafkaClientOptions>>().Value;
            Assert.Equal(
                ("127.0.0.1:9", TimeSpan.FromSeconds(20), KafkaCompression.Zstd, KafkaOffsetReset.Latest, "a"),
                (
                    options.BootstrapServers,
                    options.RequestTimeout,
                    options.Producer.Compression,
                    options.Consumer.AutoOffsetReset,
                    options.Properties["client.rack"]
                )
            );
        }

        _builder.Configuration["ConnectionStrings:events"] = _kafka.BootstrapServers;
        _builder.AddKafkaClient("events").AddProducer<string, string>();
        using (var host = _builder.Build())
            await host.Services.GetRequiredService<IKafkaProducer<string, string>>().EnqueueAsync("orders", "a", "tea");
        Assert.Equal("tea", Assert.Single(await _kafka.ReadAllAsync("orders")).Value);
    }

    [Fact]
    public async Task Missing_servers_fail_the_start()
    {
        _builder.Services.AddKafka(_builder.Configuration.GetSection("Kafka"));
        using var host = _builder.Build();
        Assert.Contains(
            "BootstrapServers",
            (await Assert.ThrowsAsync<OptionsValidationException>(() => host.StartAsync())).Message
        );
    }

    [Fact]
    public async Task Each_attempt_has_a_scope_and_failed_records_go_to_the_dead_letter_topic()
    {
        await _kafka.ProduceAsync("orders", ["good", "flaky", "bad", "fatal"]);
        await _kafka.ProduceAsync(
            new EmbeddedRecord("orders")
            {
                Key = "k",
                ValueBytes = [0xFF],
                Headers = new Dictionary<string, string?> { ["own"] = "kept" },
            }
        );
        var attempts = new ConcurrentQueue<(string Value, Handler Handler)>();
        _builder
            .Services.AddSingleton(attempts)
            .AddKafka(_kafka.BootstrapServers)
            .AddConsumer<string, string, Handler>("billing", "orders", options =>
            {
                (options.RetryDelay, options.DeadLetterTopic) = (TimeSpan.FromMilliseconds(1), "failed");
                options.ShouldRetry = error => error is IOException;
            });
        using var host = _builder.Build();
        await host.StartAsync();
        await _kafka.WaitForGroupAsync("billing", "orders");
        await host.StopAsync();

        Assert.Equal(
            ["good", "flaky", "flaky", "bad", "bad", "bad", "fatal"],
            attempts.Select(attempt => attempt.Value)
        );
        Assert.Distinct(attempts.Select(attempt => attempt.Handler));
        Assert.All(attempts, attempt => Assert.True(attempt.Handler.IsDisposed));
        var failed = await _kafka.ReadAllAsync("failed");
        Assert.Equal(
            [
                ("2", "System.IO.IOException"),
                ("3", "System.FormatException"),
                ("4", "Ottla.Client.KafkaDeserializationException"),
            ],
            failed.Select(record =>
                (record.Headers[DeadLetterHeaders.Offset], record.Headers[DeadLetterHeaders.ExceptionType])
            )
        );
        Assert.Equal(
            ("k", "FF", "kept"),
            (failed[2].Key, Convert.ToHexString(failed[2].ValueBytes!), failed[2].Headers["own"])
        );
    }

    [Theory]
    [InlineData(null)]
    [InlineData("failed")]
    public async Task A_failed_record_that_cannot_be_dead_lettered_stops_the_consumer_uncommitted(
        string? deadLetterTopic
    )
    {
        await _kafka.ProduceAsync("orders", ["good", "fatal", "later"]);
        _kafka.Faults.FailNext("Produce", "TOPIC_AUTHORIZATION_FAILED");
        _builder
            .Services.AddSingleton(new ConcurrentQueue<(string, Handler)>())
            .AddKafka(_kafka.BootstrapServers)
            .AddConsumer<string, string, Handler>("billing", "orders", options =>
                (options.MaxAttempts, options.DeadLetterTopic) = (1, deadLetterTopic)
            );
        _builder.Services.AddHealthChecks().AddKafka();
        using var host = _builder.Build();
        await host.StartAsync();
        await TestWait.Until(() =>
            host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping.IsCancellationRequested
        );
        Assert.Equal(2, await _kafka.GetLagAsync("billing"));
        Assert.Equal(1, Environment.ExitCode);
        Environment.ExitCode = 0;
        Assert.Contains("The consumer of group billing has stopped", (await Health(host)).Description);
    }

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 2)]
    public async Task Stopping_waits_for_the_current_record_until_the_host_gives_up(bool finishes, long lag)
    {
        await _kafka.ProduceAsync("orders", ["slow", "later"]);
        var started = new TaskCompletionSource<CancellationToken>(TaskCreationOptions.RunContinuationsAsynchronously);
        var finish = new TaskCompletionSource();
        _builder
            .Services.AddKafka(_kafka.BootstrapServers)
            .AddConsumer<string, string>(
                "billing",
                "orders",
                async (_, _, token) =>
                {
                    started.SetResult(token);
                    await finish.Task.WaitAsync(token);
                },
                options => options.DeadLetterTopic = "failed"
            );
        using var host = _builder.Build();
        await host.StartAsync();
        var handlerToken = await started.Task.WaitAsync(TestWait.Timeout);

        var service = host.Services.GetServices<IHostedService>().OfType<BackgroundService>().Single();
        using var giveUp = new CancellationTokenSource();
        var stopping = service.StopAsync(giveUp.Token);
        Assert.False(handlerToken.IsCancellationRequested);
        if (finishes)
            finish.SetResult();
        else
            await giveUp.CancelAsync();
        await Task.WhenAll(stopping, service.ExecuteTask!).WaitAsync(TestWait.Timeout);
        Assert.Equal(lag, await _kafka.GetLagAsync("billing", "orders"));
        Assert.DoesNotContain("failed", await host.Services.GetRequiredService<IKafkaAdmin>().ListTopicsAsync());
    }

    [Fact]
    public async Task The_health_check_follows_the_broker()
    {
        _builder.Services.AddKafka(_kafka.BootstrapServers);
        _builder.Services.AddHealthChecks().AddKafka(timeout: TimeSpan.FromMilliseconds(300));
        using var host = _builder.Build();
        await TestWait.Until(async () => (await Health(host)).Status, status => status == HealthStatus.Healthy);
        await _kafka.GetBroker(1).KillAsync();
        Assert.Equal(HealthStatus.Unhealthy, (await Health(host)).Status);
    }

    private static async Task<HealthReportEntry> Health(IHost host) =>
        (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries["kafka"];

    private sealed class Handler(ConcurrentQueue<(string Value, Handler Handler)> attempts)
        : IKafkaHandler<string, string>,
            IDisposable
    {
        public bool IsDisposed { get; private set; }

        public Task HandleAsync(KafkaRecord<string, string> record, CancellationToken cancellationToken)
        {
            attempts.Enqueue((record.Value, this));
            if (record.Value == "bad" || (record.Value == "flaky" && attempts.Count == 2))
                throw new IOException("The database is down.");
            return record.Value == "fatal" ? throw new FormatException() : Task.CompletedTask;
        }

        public void Dispose() => IsDisposed = true;
    }
}
