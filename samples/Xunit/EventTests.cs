using System.Text.Json.Serialization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Ottla.Client;
using Ottla.Client.SchemaRegistry;
using Ottla.Extensions.Hosting;
using Ottla.Testing;

public class EventTests
{
    [Fact]
    public async Task Each_event_reaches_its_handler_after_an_outage()
    {
        await using var broker = await EmbeddedKafka.StartAsync();
        using var registry = new SchemaRegistryClient(broker.SchemaRegistryUrl);
        var builder = Host.CreateEmptyApplicationBuilder(null);
        var ledger = new Ledger();
        var kafka = builder.Services.AddSingleton(ledger).AddKafka(broker.BootstrapServers);

        var perType = new SchemaSerdeOptions { SubjectNameStrategy = SubjectNameStrategy.TopicRecord };
        var placed = new JsonSchemaSerde<Placed>(registry, EventJson.Default.Placed, perType);
        kafka.AddEventConsumer<string>("billing", "orders", events =>
        {
            events.On<Placed, PlacedHandler>(placed);
            events.On<Cancelled, CancelledHandler>("cancelled", EventJson.Default.Cancelled);
        });

        kafka.Use(
            async (_, next) =>
            {
                try
                {
                    await next();
                }
                catch (TimeoutException failed)
                {
                    throw new DependencyUnavailableException("The ledger does not respond.", failed);
                }
            }
        );

        await using var client = broker.CreateClient();
        await client
            .CreateProducer<string, Placed>(o => o.ValueSerializer = placed)
            .SendAsync("orders", "7", new("7", 2));
        await client
            .CreateProducer<string, Cancelled>(EventJson.Default.Cancelled)
            .SendAsync(new("orders", "7", new("7")) { Headers = new() { ["type"] = "cancelled" } });
        using var host = builder.Build();
        await host.StartAsync();
        await broker.WaitForGroupAsync("billing", "orders");
        await host.StopAsync();
        Assert.Equal(["2 for 7", "nothing for 7"], ledger.Entries);
    }
}

public record Placed(string Id, int Quantity);

public record Cancelled(string Id);

[JsonSerializable(typeof(Placed))]
[JsonSerializable(typeof(Cancelled))]
public partial class EventJson : JsonSerializerContext;

/// <summary>Simulates a database whose first call times out.</summary>
public class Ledger
{
    private int _calls;

    public List<string> Entries { get; } = [];

    public Task Add(string entry)
    {
        if (++_calls == 1)
            throw new TimeoutException();
        Entries.Add(entry);
        return Task.CompletedTask;
    }
}

public class PlacedHandler(Ledger ledger) : IKafkaHandler<string, Placed>
{
    public Task HandleAsync(KafkaRecord<string, Placed> record, CancellationToken cancellationToken) =>
        ledger.Add($"{record.Value.Quantity} for {record.Value.Id}");
}

public class CancelledHandler(Ledger ledger) : IKafkaHandler<string, Cancelled>
{
    public Task HandleAsync(KafkaRecord<string, Cancelled> record, CancellationToken cancellationToken) =>
        ledger.Add($"nothing for {record.Value.Id}");
}
