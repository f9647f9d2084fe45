using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Ottla.Client;
using Ottla.Client.SchemaRegistry;
using Ottla.Extensions.Hosting;
using Ottla.Testing;

namespace Ottla.Hosting.Tests;

public sealed class EventConsumerTests : OwnHostTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_schema_chooses_the_handler_and_only_a_named_type_can_be_skipped(bool skips)
    {
        using var registry = new SchemaRegistryClient(Kafka.SchemaRegistryUrl);
        await using var client = Kafka.CreateClient();
        await Send(new Placed("7", 2));
        await Send(new Shipped("7"));
        await Send(new Cancelled("7"));
        await Kafka.ProduceAsync(new EmbeddedRecord("events") { Key = "7", ValueBytes = [0, 0, 0, 9, 9, (byte)'1'] });
        await Send(new Placed("7", 3));
        Builder.AddEventConsumer<string>(
            "g",
            "events",
            events =>
            {
                events.On(Serde<Placed>(registry), (record, _, _) => RecordCall($"placed {record.Value.Quantity}"));
                events.On(Serde<Cancelled>(registry), (record, _, _) => RecordCall($"cancelled {record.Value.Id}"));
                events.SkipUnknownTypes = skips;
            },
            options => (options.MaxConcurrency, options.DeadLetterTopic) = (4, "failed")
        );
        await RunUntil(() => Kafka.WaitForGroupAsync("g", "events"));
        Assert.Equal(["placed 2", "cancelled 7", "placed 3"], Calls);
        Assert.Equal(skips ? ["3"] : ["1", "3"], await DeadLetterOffsets());
        if (!skips)
            Assert.Contains(
                "Shipped has no handler",
                (await Kafka.ReadAllAsync("failed"))[0].Headers[DeadLetterHeaders.ExceptionMessage]
            );

        Task Send<T>(T value) =>
            client
                .CreateProducer<string, T>(options => options.ValueSerializer = Serde<T>(registry))
                .SendAsync("events", "7", value);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_header_chooses_the_handler_also_of_a_tombstone(bool skips)
    {
        await Kafka.ProduceAsync([
            Event("placed", """{"Id":"7","Quantity":2}"""),
            Event("shipped", "{}"),
            Event("cancelled", null),
            Event(null, "{}"),
            Event(null, null),
            Event("placed", "not JSON"),
        ]);
        Builder.AddEventConsumer<string>(
            "g",
            "events",
            events =>
            {
                (events.TypeHeader, events.SkipUnknownTypes) = ("ce_type", skips);
                events.On("placed", TypeOf<Placed>(), (record, _, _) => RecordCall($"placed {record.Value.Quantity}"));
                events.On("cancelled", TypeOf<Cancelled>(), (record, _, _) =>
                    RecordCall($"deleted {record.IsTombstone}")
                );
            },
            options => (options.MaxAttempts, options.DeadLetterTopic) = (1, "failed")
        );
        await RunUntil(() => Kafka.WaitForGroupAsync("g", "events"));
        Assert.Equal(["placed 2", "deleted True"], Calls);
        Assert.Equal(skips ? ["3", "5"] : ["1", "3", "4", "5"], await DeadLetterOffsets());

        static EmbeddedRecord Event(string? type, string? value) =>
            new("events")
            {
                Key = "7",
                Value = value,
                Headers = new Dictionary<string, string?> { [type is null ? "other" : "ce_type"] = type },
            };
    }

    [Fact]
    public void Each_type_needs_a_name_and_exactly_one_handler()
    {
        using var registry = new SchemaRegistryClient(Kafka.SchemaRegistryUrl);
        AssertRefused("needs a handler", _ => { });
        AssertRefused("names no type", events => events.On(KafkaSerializers.Json(TypeOf<Placed>()), Ignore));
        AssertRefused("Placed already has", events =>
            events.On(Serde<Placed>(registry), Ignore).On(Serde<Placed>(registry), Ignore)
        );
        AssertRefused("placed already has", events =>
            events.On("placed", TypeOf<Placed>(), Ignore).On("placed", TypeOf<Placed>(), Ignore)
        );

        void AssertRefused(string reason, Action<KafkaEventHandlers<string>> add) =>
            Assert.Contains(
                reason,
                Assert.Throws<ArgumentException>(() => Builder.AddEventConsumer("g", "t", add)).Message
            );

        static Task Ignore(KafkaRecord<string, Placed> record, IServiceProvider scope, CancellationToken token) =>
            Task.CompletedTask;
    }

    private static JsonTypeInfo<T> TypeOf<T>() => JsonSerializerOptions.Default.GetTypeInfo<T>();

    private static JsonSchemaSerde<T> Serde<T>(SchemaRegistryClient registry) =>
        new(registry, TypeOf<T>(), new() { SubjectNameStrategy = SubjectNameStrategy.TopicRecord });

    private async Task<string[]> DeadLetterOffsets() =>
        [.. (await Kafka.ReadAllAsync("failed")).Select(letter => letter.Headers[DeadLetterHeaders.Offset]!)];

    private sealed record Placed(string Id, int Quantity);

    private sealed record Shipped(string Id);

    private sealed record Cancelled(string Id);
}
