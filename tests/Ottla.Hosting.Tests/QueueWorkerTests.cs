using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Ottla.Client;
using Ottla.Extensions.Hosting;

namespace Ottla.Hosting.Tests;

/// <summary>A queue worker without a dead-letter topic drops no job that its application has not rejected.</summary>
[Collection(nameof(Environment.ExitCode))]
public sealed class QueueWorkerTests : OwnHostTests
{
    private volatile bool _isFixed;
    private Exception _error = new IOException("The database is down.");

    [Theory]
    [InlineData(1, null, 4)]
    [InlineData(4, null, 4)]
    [InlineData(1, "3", 2)]
    public async Task The_host_stops_before_the_last_delivery(int members, string? limit, int deliveries)
    {
        await AddWorker(options => options.MaxConcurrency = members, ("share.delivery.count.limit", limit));
        Assert.Contains($"t-0@1 in delivery {deliveries}", await RunUntilFailure());
        Assert.Equal(deliveries + 1, await NextDeliveryOfBadJob());
    }

    [Fact]
    public async Task A_worker_that_may_not_read_the_limit_stops_at_the_first_failed_delivery()
    {
        await AddWorker(_ => { });
        Kafka.Faults.FailNext("DescribeConfigs", "GROUP_AUTHORIZATION_FAILED", count: 100);
        Assert.Contains("t-0@1 in delivery 1", await RunUntilFailure());
    }

    [Fact]
    public async Task A_job_that_cannot_be_deserialized_stops_the_host_and_is_kept()
    {
        await AddWorker(options =>
            options.ConfigureConsumer = consumer => consumer.ValueDeserializer = new RefusesBad()
        );
        Assert.Contains("t-0@1 in delivery 1", await RunUntilFailure());
        Assert.Equal(2, await NextDeliveryOfBadJob());
    }

    [Fact]
    public async Task A_job_in_its_last_delivery_is_retried_until_it_succeeds()
    {
        await AddWorker(_ => { }, ("share.delivery.count.limit", "2"));
        Assert.Equal(1, await NextDeliveryOfBadJob());
        using var host = App.Build();
        await host.StartAsync();
        await TestWait.Until(() => Calls.Count(call => call == "bad") >= 3);
        var health = await Health(host);
        Assert.Equal(HealthStatus.Degraded, health.Status);
        Assert.Contains("t-0@1", health.Description);
        _isFixed = true;
        await Kafka.WaitForGroupAsync("g", "t");
        await host.StopAsync();
        Assert.Contains("fixed", Calls);
    }

    [Fact]
    public async Task A_stop_during_the_last_delivery_appends_the_job_to_its_partition_again()
    {
        await AddWorker(_ => { }, ("share.delivery.count.limit", "2"));
        await StopDuringSecondDelivery();
        Assert.Equal(1, await NextDeliveryOfBadJob());
        var jobs = await Kafka.ReadAllAsync("t");
        Assert.Equal(["a", "bad", "b", "bad"], jobs.Select(job => job.Value));
        Assert.Equal("1", jobs[^1].Headers[DeadLetterHeaders.Offset]);
    }

    [Fact]
    public async Task A_stop_during_an_outage_writes_a_job_in_its_last_delivery_to_the_dead_letter_topic()
    {
        await Kafka.CreateTopicAsync("failed");
        _error = new DependencyUnavailableException("The database is down.");
        await AddWorker(options => options.DeadLetterTopic = "failed", ("share.delivery.count.limit", "2"));
        await StopDuringSecondDelivery();
        Assert.Equal("bad", Assert.Single(await Kafka.ReadAllAsync("failed")).Value);
        Assert.Equal(3, (await Kafka.ReadAllAsync("t")).Count);
    }

    [Fact]
    public async Task A_stop_copies_no_job_that_has_another_delivery()
    {
        _error = new DependencyUnavailableException("The database is down.");
        await AddWorker(_ => { }, ("share.delivery.count.limit", "3"));
        await StopDuringSecondDelivery();
        Assert.Equal(3, await NextDeliveryOfBadJob());
        Assert.Equal(3, (await Kafka.ReadAllAsync("t")).Count);
    }

    [Theory]
    [InlineData("cleanup.policy", "compact", "is compacted")]
    [InlineData("max.message.bytes", "100", "too large")]
    public async Task A_stop_fails_if_it_cannot_save_a_job(string config, string value, string reason)
    {
        await AddWorker(_ => { }, ("share.delivery.count.limit", "2"));
        await using var client = Kafka.CreateClient();
        await client.Admin.SetTopicConfigAsync("t", config, value);
        await StopDuringSecondDelivery();
        var exitCode = Environment.ExitCode;
        Environment.ExitCode = 0;
        Assert.Equal(1, exitCode);
        Assert.Matches($"t-0@1 .*{reason}", Logs.Text);
        Assert.Equal(3, (await Kafka.ReadAllAsync("t")).Count);
    }

    [Fact]
    public async Task A_job_is_rejected_if_it_is_not_to_be_retried()
    {
        await AddWorker(options => options.ShouldRetry = _ => false);
        await RunUntil(() => Kafka.WaitForGroupAsync("g", "t"));
        Assert.Equal(["a", "b", "bad"], Calls.Order());
    }

    [Fact]
    public async Task A_job_uses_all_deliveries_if_the_group_has_a_dead_letter_topic()
    {
        await Kafka.CreateTopicAsync(
            "dlq.t",
            config: new Dictionary<string, string> { ["errors.deadletterqueue.group.enable"] = "true" }
        );
        await AddWorker(_ => { }, ("errors.deadletterqueue.topic.name", "dlq.t"));
        await RunUntil(() => Kafka.WaitForRecordsAsync("dlq.t", 1));
        Assert.Equal(5, Calls.Count(call => call == "bad"));
    }

    private async Task AddWorker(
        Action<KafkaHandlerOptions<string, string>> configure,
        params (string Name, string? Value)[] configs
    )
    {
        await using var client = Kafka.CreateClient();
        foreach (var (name, value) in configs.Append(("share.auto.offset.reset", "earliest")))
            await client.Admin.SetGroupConfigAsync("g", name, value);
        App.Services.AddHealthChecks().AddKafka();
        Builder.AddQueueWorker<string, string>(
            "g",
            "t",
            (job, _, _) => Handle(job.Value),
            options =>
            {
                (options.MaxAttempts, options.RetryDelay) = (1, TimeSpan.Zero);
                configure(options);
            }
        );
    }

    private Task Handle(string job)
    {
        if (job == "bad" && _isFixed)
            return RecordCall("fixed");
        Calls.Enqueue(job);
        return job == "bad" ? throw _error : Task.CompletedTask;
    }

    private async Task StopDuringSecondDelivery()
    {
        Assert.Equal(1, await NextDeliveryOfBadJob());
        await RunUntil(() => TestWait.Until(() => Calls.Count(call => call == "bad") >= 2));
    }

    private async Task<string> RunUntilFailure()
    {
        using var host = App.Build();
        var service = host.Services.GetServices<IHostedService>().OfType<BackgroundService>().Single();
        await service.StartAsync(CancellationToken.None);
        var failure = await Assert.ThrowsAsync<InvalidOperationException>(() =>
            service.ExecuteTask!.WaitAsync(TestWait.Timeout)
        );
        Assert.Equal(1, Environment.ExitCode);
        Environment.ExitCode = 0;
        return failure.Message;
    }

    private async Task<int?> NextDeliveryOfBadJob()
    {
        await using var client = Kafka.CreateClient();
        using var timeout = new CancellationTokenSource(TestWait.Timeout);
        var jobs = client
            .CreateShareConsumer<string, string>("g", options => options.MaxPollRecords = 1)
            .ConsumeAsync("t", timeout.Token);
        return (await jobs.FirstAsync(job => job.Value == "bad")).DeliveryCount;
    }

    private sealed class RefusesBad : IKafkaDeserializer<string>
    {
        public string Deserialize(ReadOnlyMemory<byte> data, KafkaSerializationContext context) =>
            data.Span.SequenceEqual("bad"u8) ? throw new FormatException() : "good";
    }
}
