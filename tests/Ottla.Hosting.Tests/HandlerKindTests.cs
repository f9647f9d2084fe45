using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using Ottla.Client;
using Ottla.Extensions.Hosting;
using Ottla.Testing;

namespace Ottla.Hosting.Tests;

public sealed class HandlerKindTests : OwnHostTests
{
    [Fact]
    public async Task Only_the_bad_record_of_a_failed_batch_becomes_a_dead_letter()
    {
        Builder.AddBatchConsumer<string, string>(
            "g",
            "t",
            (records, _, _) => Handle(records),
            options =>
                (options.MaxBatchSize, options.MaxAttempts, options.RetryDelay, options.DeadLetterTopic) = (
                    3,
                    2,
                    TimeSpan.Zero,
                    "failed"
                )
        );
        await RunUntil(() => Kafka.WaitForGroupAsync("g", "t"));
        Assert.Equal(["a bad b", "a bad b", "a", "bad", "b"], Calls);
        Assert.Equal("bad", Assert.Single(await Kafka.ReadAllAsync("failed")).Value);
    }

    [Fact]
    public async Task Records_that_wait_for_retries_do_not_block_other_partitions_and_stay_uncommitted()
    {
        await Kafka.ProduceAsync("stuck", Enumerable.Repeat("bad", 100));
        await Kafka.CreateTopicAsync("healthy");
        Builder.AddConsumer<string, string>(
            "g",
            "stuck",
            (record, _, _) => Handle(record),
            options =>
            {
                options.Topics.Add("healthy");
                options.MaxConcurrency = 2;
                options.RetryDelay = options.MaxRetryDelay = TimeSpan.FromHours(1);
            }
        );
        await RunUntil(async () =>
        {
            await TestWait.Until(() => Calls.Count >= 2);
            await Kafka.ProduceAsync("healthy", "good");
            await Kafka.WaitForGroupAsync("g", "healthy");
        });
        Assert.Equal(["bad", "bad", "good"], Calls);
        Assert.Equal(100, await Kafka.GetLagAsync("g", "stuck"));
    }

    [Fact]
    public void Consumers_of_one_group_share_a_retry_topic_only_if_they_read_the_same_topics()
    {
        Add("g", "orders", "retry");
        Add("g", "orders", "retry");
        Add("other", "refunds", "retry");
        Add("g", "invoices", "invoices.retry");
        Assert.Contains(
            "retry topic retry",
            Assert.Throws<ArgumentException>(() => Add("g", "refunds", "retry")).Message
        );
        Assert.Throws<ArgumentException>(() => Add("g", "retry", "later"));
        Assert.Throws<ArgumentException>(() => Add("g", "refunds", "orders"));

        void Add(string group, string topic, string retry) =>
            Builder.AddConsumer<string, string>(
                group,
                topic,
                (record, _, _) => Handle(record),
                options => options.RetryTopics.Add(new(retry, TimeSpan.Zero))
            );
    }

    [Fact]
    public async Task A_failed_record_passes_through_the_retry_topics_and_keeps_its_origin()
    {
        var foreign = new Dictionary<string, string?> { [DeadLetterHeaders.Group] = "other" };
        foreach (var topic in (string[])["r1", "r2"])
            await Kafka.ProduceAsync(new EmbeddedRecord(topic) { Headers = foreign });
        Builder.AddConsumer<string, string>(
            "g",
            "t",
            (record, _, _) => Handle(record),
            options =>
            {
                (options.MaxConcurrency, options.MaxAttempts, options.DeadLetterTopic) = (4, 1, "failed");
                options.RetryTopics.Add(new("r1", TimeSpan.Zero));
                options.RetryTopics.Add(new("r2", TimeSpan.FromMilliseconds(300)));
            }
        );
        await RunUntil(() => Kafka.WaitForRecordsAsync("failed", 1));
        Assert.Equal(["a", "b", "bad", "bad", "bad"], Calls.Order());
        var headers = Assert.Single(await Kafka.ReadAllAsync("failed")).Headers;
        Assert.Equal(("t", "1"), (headers[DeadLetterHeaders.Topic], headers[DeadLetterHeaders.Offset]));
    }

    [Fact]
    public async Task A_record_that_waits_in_a_retry_topic_is_neither_handled_nor_committed_at_a_stop()
    {
        await Kafka.CreateTopicAsync("retry");
        Builder.AddConsumer<string, string>(
            "g",
            "t",
            (record, _, _) => Handle(record),
            options =>
            {
                options.MaxAttempts = 1;
                options.RetryTopics.Add(new("retry", TimeSpan.FromHours(1)));
            }
        );
        await using var client = Kafka.CreateClient();
        await RunUntil(() =>
            TestWait.Until(() => client.Admin.GetCommittedOffsetsAsync("g"), all => all.Count == 2 && Calls.Count >= 3)
        );
        Assert.Equal(["a", "bad", "b"], Calls);
        Assert.Equal(1, await Kafka.GetLagAsync("g", "retry"));
    }

    [Theory]
    [InlineData(2000)]
    [InlineData(2100)]
    public async Task The_delay_of_a_retry_topic_follows_the_registered_clock(int year)
    {
        var time = new FakeTimeProvider(new DateTimeOffset(year, 1, 1, 0, 0, 0, TimeSpan.Zero));
        var due = time.GetUtcNow().AddHours(1);
        App.Services.AddSingleton<TimeProvider>(time);
        await Kafka.CreateTopicAsync("retry");
        Builder.AddConsumer<string, string>(
            "g",
            "t",
            (record, _, _) =>
                record.Topic == "retry" ? RecordCall($"is due: {time.GetUtcNow() >= due}") : Handle(record),
            options =>
            {
                options.MaxAttempts = 1;
                options.RetryTopics.Add(new("retry", TimeSpan.FromHours(1)));
            }
        );
        await using var client = Kafka.CreateClient();
        await RunUntil(async () =>
        {
            await Kafka.WaitForGroupAsync("g", "t");
            await TestWait.Until(() => client.Admin.GetCommittedOffsetsAsync("g"), all => all.Count == 2);
            await TestWait.Until(() =>
            {
                time.Advance(TimeSpan.FromMinutes(5));
                return Calls.Count == 4;
            });
        });
        Assert.Equal(["a", "bad", "b", "is due: True"], Calls);
    }

    [Fact]
    public async Task Middleware_runs_in_order_and_can_skip_the_handler()
    {
        Builder
            .AddConsumer<string, string>("g", "t", (record, _, _) => Handle(record))
            .Use(
                async (_, next) =>
                {
                    Calls.Enqueue("(");
                    await next();
                    Calls.Enqueue(")");
                }
            )
            .Use<SkipBad>();
        await RunUntil(() => Kafka.WaitForGroupAsync("g", "t"));
        Assert.Equal("(a)()(b)", string.Concat(Calls));
    }

    [Fact]
    public async Task A_property_cannot_turn_off_the_commits_of_a_hosted_consumer()
    {
        App.Services.AddKafka(options => options.Properties["enable.auto.commit"] = "false");
        Builder.AddConsumer<string, string>("g", "t", (_, _, _) => Task.CompletedTask);
        await RunUntil(() => Kafka.WaitForGroupAsync("g", "t"));
        Assert.Contains("enable.auto.commit=false have no effect", Logs.Text);
    }

    private Task Handle(params IEnumerable<KafkaRecord<string, string>> records)
    {
        var values = string.Join(' ', records.Select(record => record.Value));
        Calls.Enqueue(values);
        return values.Contains("bad") ? throw new FormatException() : Task.CompletedTask;
    }

    private sealed class SkipBad : IKafkaMiddleware
    {
        public Task InvokeAsync(KafkaHandlerContext context, Func<Task> next) =>
            context.Records[0].Value is "bad" ? Task.CompletedTask : next();
    }
}
