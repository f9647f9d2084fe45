using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using Ottla.Client.Admin;
using Ottla.Client.Producing;
using Ottla.Client.Settings;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Platform;
using Ottla.TestSupport.Clients;
using Ottla.Web;

namespace Ottla.Console.Tests;

/// <summary>Calls the console's routes on a real node, without a browser.</summary>
public sealed class ConsoleApiTests : IClassFixture<SharedNode>, IAsyncDisposable
{
    private readonly OsTransport _transport = new();
    private readonly SharedNode _node;
    private readonly ConsoleOptions _options;
    private readonly WebServer _web;
    private readonly HttpClient _http;

    public ConsoleApiTests(SharedNode node)
    {
        _node = node;
        _options = new ConsoleOptions(() => BootstrapServers.Parse(node.Address), node.Platform);
        _web = WebServer.Listen(_transport, "127.0.0.1", 0, TimeProvider.System, NullLoggerFactory.Instance);
        _web.Begin(() => new Routes().AddConsole(_options, NullLoggerFactory.Instance));
        _http = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{_web.Port}/api/") };
    }

    [Fact]
    public async Task Numbers_are_produced_filtered_and_exported_exactly()
    {
        await CreateTopic("counts");
        await Produce("counts", "long", "9007199254740992", "9007199254740993", null);
        await Produce("counts", format: null, "odd");
        Assert.Contains("message 2 must be a signed 64-bit integer", await Produce("counts", "long", "1", "x"));

        var all = await Search("topic=counts&valueFormat=long");
        Assert.Equal(["9007199254740992", "9007199254740993", null, "odd"], all.Select(ValueOf));
        Assert.Equal([null, null, null, true], all.Select(line => (bool?)line["isUnfit"]));
        var exported = await Search("topic=counts&valueFormat=long&as=json&filter=value > 9007199254740992");
        Assert.Equal("9007199254740993", (string?)Assert.Single(exported)["value"]);
    }

    [Fact]
    public async Task The_text_search_covers_the_names_and_values_of_headers()
    {
        await CreateTopic("traced");
        await using var producer = new Producer(_node.Options(), new ProducerOptions(), _node.Platform);
        await producer.Send(new ProducerRecord("traced") { Headers = [new("trace", "abc-4711"u8.ToArray())] });
        await producer.Send(new ProducerRecord("traced") { Headers = [new("retry", null)] });

        Assert.Equal(0, (int?)Assert.Single(await Search("topic=traced&filter=4711"))["offset"]);
        Assert.Equal(1, (int?)Assert.Single(await Search("topic=traced&filter=retry"))["offset"]);
    }

    [Fact]
    public async Task The_topics_of_the_coordinators_are_decoded()
    {
        await CreateTopic("consumed");
        await Commit("billing", "consumed", 42);
        await using var producer = new Producer(_node.Options(), new() { TransactionalId = "bank" }, _node.Platform);
        await producer.InitTransactions();

        var commits = await Search("topic=__consumer_offsets&filter=key.data.group = billing");
        Assert.Contains("\"offset\":42", ValueOf(Assert.Single(commits)));
        var states = await Search("topic=__transaction_state&filter=key.data.transactionalId = bank");
        Assert.Contains("\"producerId\":", ValueOf(states[0]));
    }

    [Fact]
    public async Task The_topic_of_the_registry_is_internal()
    {
        await CreateTopic("_schemas");
        Assert.Contains("\"name\":\"_schemas\",\"internal\":true", await Get("topics"));
    }

    [Fact]
    public async Task An_invalid_number_is_refused_without_the_name_of_a_type()
    {
        var refusal = await Post("topic/partitions", new { name = "any", partitions = 1.5 });
        Assert.Contains("invalid value at $.partitions", refusal);
        Assert.DoesNotContain("Ottla.", refusal);
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await _web.DisposeAsync();
        _transport.Dispose();
    }

    private static string? ValueOf(JsonNode line) => (string?)line["value"]?["text"];

    private Task<string> CreateTopic(string name) =>
        Post(
            "topics",
            new
            {
                name,
                partitions = 1,
                replicas = 1,
            }
        );

    private Task<string> Produce(string topic, string? format, params string?[] values) =>
        Post(
            "records",
            new
            {
                topic,
                valueFormat = format,
                records = values.Select(value => new { value }),
            }
        );

    private async Task Commit(string group, string topic, long offset)
    {
        using var admin = new AdminClient(_node.Options(), _node.Platform);
        await admin.Groups.AlterOffsets(
            group,
            new Dictionary<TopicPartition, Offset> { [new(topic, 0)] = new(offset) }
        );
    }

    private async Task<List<JsonNode>> Search(string query)
    {
        var lines = (await Get($"records?from=earliest&{query}")).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        return [.. lines.Select(line => JsonNode.Parse(line)!).Where(line => line["offset"] is not null)];
    }

    private Task<string> Get(string path) => _http.GetStringAsync(new Uri(path, UriKind.Relative));

    private async Task<string> Post(string path, object body)
    {
        using var response = await _http.PostAsJsonAsync(path, body);
        return await response.Content.ReadAsStringAsync();
    }
}
