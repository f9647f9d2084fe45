using System.Runtime.CompilerServices;
using System.Text;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Nodes;

/// <summary>
/// A broker advertises the same APIs and versions as Apache Kafka 4.4.0, except for those listed here. The table in the
/// docs must match.
/// </summary>
public sealed class AdvertisedVersionsTests
{
    /// <summary>Key and versions of a stock broker.</summary>
    private const string KafkaVersions = """
        0:0-13 1:4-18 2:1-11 3:0-13 8:2-10 9:1-10 10:0-6 11:0-9 12:0-4 13:0-5 14:0-5 15:0-6 16:0-5 17:0-1 18:0-5 19:2-7 20:1-6 21:0-2 22:0-5 23:2-4
        24:0-5 25:0-4 26:0-5 27:1-2 28:0-6 29:1-3 30:1-3 31:1-3 32:1-4 33:0-2 34:1-2 35:1-5 36:0-2 37:0-3 38:1-3 39:1-2 40:1-2 41:1-3 42:0-3 43:0-2
        44:0-1 45:0-1 46:0-0 47:0-0 48:0-1 49:0-1 50:0-0 51:0-0 55:0-2 57:0-2 60:0-2 61:0-0 64:0-0 65:0-0 66:0-2 68:0-1 69:0-1 74:0-1 75:0-0 76:1-1
        77:1-1 78:1-2 79:1-2 80:0-1 81:0-0 83:0-0 84:0-0 85:0-1 86:0-0 87:0-1 88:0-1 89:0-1 90:0-1 91:0-0 92:0-0 93:0-0 94:0-0
        """;

    private const string Telemetry =
        "only while a client-metrics subscription exists and the node exports metrics; Kafka needs a plug-in";

    private static readonly Dictionary<ApiKey, string> _reasons = new()
    {
        [ApiKey.GetTelemetrySubscriptions] = Telemetry,
        [ApiKey.PushTelemetry] = Telemetry,
    };

    [Fact]
    public async Task Each_difference_to_Kafka_has_its_reason()
    {
        var ottla = await Advertised();
        var kafka = KafkaVersions
            .Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries)
            .Select(api => api.Split(':'))
            .ToDictionary(api => (ApiKey)short.Parse(api[0]), api => api[1]);
        var differing = ottla
            .Keys.Union(kafka.Keys)
            .Where(key => ottla.GetValueOrDefault(key) != kafka.GetValueOrDefault(key));
        Assert.Equal(_reasons.Keys.Order(), differing.Order());
    }

    [Fact]
    public async Task The_table_in_the_docs_is_what_the_broker_advertises()
    {
        var table = new StringBuilder("| Key | API | Versions |\n|---|---|---|\n");
        foreach (var (key, versions) in (await Advertised()).OrderBy(api => api.Key))
            table.Append($"| {(short)key} | {key} | {versions.Replace("-", " to ")} |\n");
        foreach (var reason in _reasons.GroupBy(api => api.Value, api => api.Key))
            table.Append($"| {string.Join(", ", reason.Order().Select(key => (short)key))} | | {reason.Key} |\n");
        Assert.True(
            Page().Contains(table.ToString(), StringComparison.Ordinal),
            $"docs/reference/apis.md must have this table:\n{table}"
        );
    }

    [Fact]
    public async Task Telemetry_is_not_advertised_without_a_subscription() =>
        Assert.Equal(
            [ApiKey.GetTelemetrySubscriptions, ApiKey.PushTelemetry],
            (await Advertised()).Keys.Except((await Advertised(subscribes: false)).Keys)
        );

    [Fact]
    public async Task Features_whose_range_starts_at_zero_are_listed_only_from_version_4()
    {
        await using var node = await TestNode.Start();
        using var broker = await node.Connect();
        using var controller = await WireClient.Connect(node.ControllerPort);
        var request = new ApiVersionsRequest { ClientSoftwareName = "test", ClientSoftwareVersion = "1" };
        foreach (var client in new[] { broker, controller })
        {
            var older = await client.Call<ApiVersionsResponse>(request, 3);
            var newer = await client.Call<ApiVersionsResponse>(request, 4);
            Assert.Equal("metadata.version", Assert.Single(older.SupportedFeatures).Name);
            Assert.Contains(newer.SupportedFeatures, feature => feature is { Name: "group.version", MinVersion: 0 });
        }
    }

    private static async Task<Dictionary<ApiKey, string>> Advertised(bool subscribes = true)
    {
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        if (subscribes)
            await client.SubscribeToClientMetrics();
        var response = await client.Call<ApiVersionsResponse>(
            new ApiVersionsRequest { ClientSoftwareName = "test", ClientSoftwareVersion = "1" },
            4
        );
        return response.ApiKeys.ToDictionary(api => (ApiKey)api.ApiKey, api => $"{api.MinVersion}-{api.MaxVersion}");
    }

    private static string Page([CallerFilePath] string here = "") =>
        File.ReadAllText(Path.Combine(Path.GetDirectoryName(here)!, "..", "..", "..", "docs", "reference", "apis.md"))
            .ReplaceLineEndings("\n");
}
