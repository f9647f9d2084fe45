using System.Net;
using Ottla.Testing;
using Ottla.TestSupport.Clients;

namespace Ottla.Client.SchemaRegistry.Tests;

public sealed class LookupTests : SerdeTests
{
    [Fact]
    public async Task Concurrent_records_share_one_request_and_a_dead_URL_is_skipped()
    {
        using var http = new Interceptor();
        var urls = $"http://127.0.0.1:{ReservedPort.Next()},{Broker.SchemaRegistryUrl}";
        await Registry.RegisterAsync("warm-up", new(SchemaFormat.Avro, "\"int\""));
        using var registry = new SchemaRegistryClient(new SchemaRegistryOptions { Url = urls, HttpHandler = http });
        var serde = new AvroSerde<int>(registry);
        var values = await Task.WhenAll(
            Enumerable.Range(0, 50).Select(async value => await Read(serde, await Write(serde, value)))
        );
        Assert.Equal(Enumerable.Range(0, 50), values);
        Assert.Equal(3, http.Requests);
    }

    [Theory]
    [InlineData(HttpStatusCode.ServiceUnavailable)]
    [InlineData(HttpStatusCode.Unauthorized)]
    [InlineData(HttpStatusCode.NotFound)]
    public async Task A_broken_registry_ends_the_loop_and_only_bad_records_get_an_error(HttpStatusCode status)
    {
        var json = await Write(
            new JsonSchemaSerde<Order>(Registry, OrderJson.Default.Order),
            new Order("a", 1),
            isKey: true
        );
        byte[][] values =
        [
            await Write(new AvroSerde<int>(Registry), 5),
            [],
            [9, 9, 9, 9, 9],
            [0, 0, 0, 9, 9, 2],
            [0, 0, 0, 0, 0],
            json,
        ];
        await Broker.ProduceAsync(values.Select(value => new EmbeddedRecord("t") { ValueBytes = value }));
        using var http = new Interceptor { Failure = status };
        var options = new SchemaRegistryOptions
        {
            Url = Broker.SchemaRegistryUrl,
            HttpHandler = http,
            RetryTimeout = TimeSpan.Zero,
        };
        using var registry = new SchemaRegistryClient(options);
        await using var kafka = Broker.CreateClient();
        var consumer = kafka.CreateConsumer<string, int>("g", o => o.ValueDeserializer = new AvroSerde<int>(registry));
        await Assert.ThrowsAsync<SchemaRegistryException>(async () =>
            await consumer.ConsumeToEndAsync("t").CountAsync()
        );
        http.Failure = null;
        var records = await consumer.ConsumeToEndAsync("t").ToListAsync();
        Assert.Equal(
            [5, null, null, null, null, null],
            records.Select(record => record.Error is null ? record.Value : (int?)null)
        );
    }

    [Fact]
    public async Task A_secured_registry_needs_the_authority_and_the_password()
    {
        await using var secured = await EmbeddedKafka.StartAsync(o => o.Security = EmbeddedSecurity.SaslSsl);
        var options = new SchemaRegistryOptions { Url = secured.SchemaRegistryUrl };
        Assert.Contains("certificate", (await Assert.ThrowsAsync<SchemaRegistryException>(Register)).Message);
        options.CaCertificatePem = secured.CaCertificatePem;
        Assert.Equal(401, (await Assert.ThrowsAsync<SchemaRegistryException>(Register)).StatusCode);
        (options.Username, options.Password) = ("admin", "admin-secret");
        Assert.Equal(1, await Register());

        async Task<int> Register()
        {
            using var registry = new SchemaRegistryClient(options);
            return await registry.RegisterAsync("s", new(SchemaFormat.Avro, "\"int\""));
        }
    }

    [Fact]
    public async Task An_expired_result_outlasts_an_outage_but_not_a_refusal()
    {
        var (next, time) = (Task.FromResult("old"), new HeldTimers(_ => true));
        var cache = new LookupCache<int, string>(_ => next, _ => TimeSpan.Zero, time)
        {
            KeepsExpiredValueAfter = failure => failure is IOException,
        };
        await cache.Get(1);
        next = Task.FromException<string>(new IOException());
        Assert.Equal("old", await cache.Get(1));
        next = Task.FromException<string>(new FormatException());
        await Assert.ThrowsAsync<FormatException>(() => cache.Get(1));

        var hanging = new TaskCompletionSource<string>();
        next = hanging.Task;
        time.Release();
        Assert.Equal("old", await cache.Get(1).WaitAsync(TestWait.Timeout));
        hanging.SetResult("new");
        await TestWait.Until(() => cache.Get(1), value => value == "new");
    }
}
