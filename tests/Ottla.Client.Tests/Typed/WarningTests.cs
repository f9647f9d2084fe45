namespace Ottla.Client.Tests.Typed;

public sealed class WarningTests : OwnClusterTests
{
    [Fact]
    public async Task A_missing_topic_or_partition_is_logged()
    {
        await Broker.CreateTopicAsync("t");
        var assigned = Kafka.CreateConsumer<string, string>(null);
        assigned.Assign(new KafkaPartition("t", 7));
        var reading = Task.WhenAll(
            assigned.ConsumeAsync().CountAsync().AsTask(),
            Kafka.CreateConsumer<string, string>("g").ConsumeAsync("ordrs").CountAsync().AsTask(),
            Kafka.CreateShareConsumer<string, string>("s").ConsumeAsync("jbs").CountAsync().AsTask()
        );
        foreach (var name in (string[])["Topic ordrs", "Topic jbs", "Partition t-7"])
            await Logs.WaitFor($"{name} does not exist");
        await Kafka.DisposeAsync();
        Assert.Equal(0, (await reading).Sum());
    }

    [Theory]
    [InlineData(KafkaOffsetReset.Earliest, 1, "continues at offset 3 (auto.offset.reset). It has skipped 2 offset(s)")]
    [InlineData(KafkaOffsetReset.Latest, 1, "continues at offset 5 (auto.offset.reset). It has skipped 4 offset(s)")]
    [InlineData(KafkaOffsetReset.Earliest, 9, "continues at offset 3 (auto.offset.reset). It may read records again")]
    public async Task An_offset_reset_is_logged(KafkaOffsetReset reset, long committed, string effect)
    {
        var partition = new KafkaPartition("t", 0);
        await Broker.CreateTopicAsync("t");
        foreach (var value in Numbers(5))
            await Broker.ProduceAsync("t", value);
        await Kafka.Admin.DeleteRecordsAsync(partition, 3);
        await Kafka.Admin.SetCommittedOffsetsAsync(
            "g",
            new Dictionary<KafkaPartition, long> { [partition] = committed }
        );
        var consumer = Kafka.CreateConsumer<string, string>("g", options => options.AutoOffsetReset = reset);
        var reading = consumer.ConsumeAsync("t").CountAsync();
        await Logs.WaitFor($"Offset {committed} of t-0 is out of range, so the consumer {effect}");
        await consumer.CloseAsync();
        await reading;
    }

    [Fact]
    public void Settings_without_effect_are_logged_with_a_suggestion_and_defaults_are_not()
    {
        Kafka.CreateShareConsumer<string, string>("s");
        Kafka.CreateConsumer<string, string>("g");
        Assert.Empty(Logs.Text);
        using var client = NewClient(options =>
        {
            options.Properties["lingr.ms"] = options.Properties["acks"] = "1";
            options.Properties["ssl.key.password"] = options.Properties["sasl.password"] = "secret";
        });
        client.CreateProducer<string, string>(options => options.Acks = KafkaAcks.None);
        client.CreateShareConsumer<string, string>("s", options =>
            (options.AutoOffsetReset, options.IsolationLevel) = (
                KafkaOffsetReset.Earliest,
                KafkaIsolationLevel.ReadUncommitted
            )
        );
        string[] expected =
        [
            "mean linger.ms?",
            "Ssl or SaslSsl",
            "Security.Password",
            "acks to 0",
            "share.auto.offset.reset",
            "share.isolation.level",
        ];
        Assert.All(expected, part => Assert.Contains(part, Logs.Text));
        Assert.DoesNotContain("secret", Logs.Text);
    }
}
