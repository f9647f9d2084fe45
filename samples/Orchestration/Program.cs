using Ottla.Client;

// Starts a broker as an Aspire resource, and sends it a record. The program ottla must be on the PATH.
var builder = DistributedApplication.CreateBuilder(new DistributedApplicationOptions { DisableDashboard = true });
var kafka = builder.AddOttla("kafka");
await using var application = builder.Build();
using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(2));
await application.StartAsync(timeout.Token);
await application.ResourceNotifications.WaitForResourceHealthyAsync("kafka", timeout.Token);

var bootstrapServers = await kafka.Resource.ConnectionStringExpression.GetValueAsync(timeout.Token);
await using (var client = new KafkaClient(bootstrapServers!))
{
    var delivery = await client.CreateProducer<string, string>().SendAsync("orders", "tea", timeout.Token);
    Console.WriteLine($"The broker at {bootstrapServers} has stored the record at offset {delivery.Offset}.");
}

await application.StopAsync();
