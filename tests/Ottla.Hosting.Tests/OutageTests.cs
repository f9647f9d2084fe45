using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Time.Testing;
using Ottla.Client;
using Ottla.Extensions.Hosting;

namespace Ottla.Hosting.Tests;

public sealed class OutageTests : OwnHostTests
{
    private const int MaxAttempts = 2;

    private volatile bool _isDown;
    private int _failedCalls;

    public static TheoryData<string> Kinds => ["plain", "parallel", "batch", "queue"];

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task An_outage_makes_no_dead_letter_and_degrades_the_health_check(string kind)
    {
        var time = new FakeTimeProvider();
        App.Services.AddSingleton<TimeProvider>(time);
        await Add(kind);
        _isDown = true;
        using var host = App.Build();
        await host.StartAsync();
        await AdvanceUntil(() => Volatile.Read(ref _failedCalls) > 10 * MaxAttempts);
        var health = await Health(host);
        Assert.Equal(HealthStatus.Degraded, health.Status);
        Assert.Contains("The database is down.", health.Description);
        Assert.Contains("retrying in 00:00:30", Logs.Text);

        _isDown = false;
        await AdvanceUntil(() => Calls.Count == 3);
        await Kafka.WaitForGroupAsync("g", "t");
        Assert.Equal(HealthStatus.Healthy, (await Health(host)).Status);
        await host.StopAsync();
        Assert.Equal(["a", "b", "bad"], Calls.Order());
        Assert.Empty(await Kafka.ReadAllAsync("failed"));

        Task AdvanceUntil(Func<bool> isDone) =>
            TestWait.Until(() =>
            {
                time.Advance(TimeSpan.FromSeconds(30));
                return isDone();
            });
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task A_paused_consumer_handles_and_commits_nothing_until_it_is_resumed(string kind)
    {
        await Add(kind);
        using var host = App.Build();
        var control = host.Services.GetRequiredService<IKafkaConsumerControl>();
        Assert.Contains("groups are: g", Assert.Throws<ArgumentException>(() => control.Pause("typo")).Message);
        await host.StartAsync();
        await Kafka.WaitForGroupAsync("g", "t");
        control.Pause("g");
        await Kafka.ProduceAsync("t", "later");
        var health = await Health(host);
        Assert.Equal(
            (HealthStatus.Degraded, "The application has paused group g."),
            (health.Status, health.Description)
        );
        Assert.Equal((true, 1, 3), (control.IsPaused("g"), await Kafka.GetLagAsync("g", "t"), Calls.Count));

        control.Resume("g");
        await Kafka.WaitForGroupAsync("g", "t");
        Assert.Equal(HealthStatus.Healthy, (await Health(host)).Status);

        control.Pause("g");
        await Kafka.ProduceAsync("t", "never");
        await host.StopAsync();
        Assert.Equal(["a", "b", "bad", "later"], Calls.Order());
        Assert.Equal(1, await Kafka.GetLagAsync("g", "t"));
    }

    private async Task Add(string kind)
    {
        await Kafka.CreateTopicAsync("failed");
        await using var client = Kafka.CreateClient();
        await client.Admin.SetGroupConfigAsync("g", "share.auto.offset.reset", "earliest");
        App.Services.AddHealthChecks().AddKafka();
        if (kind == "batch")
            Builder.AddBatchConsumer<string, string>("g", "t", (batch, _, _) => Handle(batch), Configure);
        else if (kind == "queue")
            Builder.AddQueueWorker<string, string>("g", "t", (job, _, _) => Handle([job]), Configure);
        else
            Builder.AddConsumer<string, string>("g", "t", (record, _, _) => Handle([record]), Configure);

        void Configure(KafkaHandlerOptions<string, string> options)
        {
            (options.MaxAttempts, options.DeadLetterTopic) = (MaxAttempts, "failed");
            options.MaxConcurrency = kind == "parallel" ? 2 : 1;
            options.MaxBatchWait = kind == "batch" ? TimeSpan.Zero : null;
        }
    }

    private Task Handle(IReadOnlyList<KafkaRecord<string, string>> records)
    {
        if (!_isDown)
            return Task.WhenAll(records.Select(record => RecordCall(record.Value)));
        var outage = new DependencyUnavailableException("The database is down.");
        throw Interlocked.Increment(ref _failedCalls) % 2 == 0 ? new AggregateException(outage) : outage;
    }
}
