using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using Ottla.Client.Admin;
using Ottla.Client.Settings;
using Ottla.Console.Records;
using Ottla.Console.Tests.Connectors;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Platform;
using Ottla.Testing;
using Ottla.Web;

namespace Ottla.Console.Tests;

/// <summary>Calls every route that changes something, after its target has changed and without a broker.</summary>
[Long]
public sealed class ChangeRouteTests
{
    private const string Acl =
        "{'type':'Topic','name':'t','pattern':'Literal','principal':'User:u','host':'*',"
        + "'operation':'Read','permission':'Allow'}";

    private static readonly string[] _queries =
    [
        "topic/plan",
        "topic/trim/preview",
        "group/preview",
        "subject/check",
        "records/search",
        "record",
    ];

    /// <summary>
    /// Requests from pages that are out of date: `gone` no longer exists, topic `t` has another ID and other replicas,
    /// and group `g` has committed since.
    /// </summary>
    private static readonly Change[] _outdated =
    [
        new("topics", "{'name':'t','partitions':1,'replicas':1}", "already exists"),
        new("topic/partitions", "{'name':'t','partitions':2}", "INVALID_PARTITIONS"),
        new("topic/purge", "{'name':'gone'}", "does not exist"),
        new("topic/trim", "{'name':'t','topicId':'old','rows':[{'partition':0,'newStart':0}]}", "created again"),
        new("topic/delete", "{'name':'gone'}", "UNKNOWN_TOPIC"),
        new("topic/elect", "{'name':'t'}", "already have"),
        new("topic/move", "{'name':'t','targets':[{'partition':0,'from':[2],'replicas':[1]}]}", "have changed"),
        new("topic/stay", "{'name':'t'}", "No reassignment"),
        new("configs", "{'kind':'topic','of':'gone','name':'segment.ms','value':'1 day'}", "UNKNOWN_TOPIC"),
        new("records", "{'topic':'gone','records':[{'value':'v'}]}", "does not exist"),
        new("records/resend", "{'topic':'gone','target':'t','records':[{'partition':0,'offset':0,'time':0}]}", "gone"),
        new("group/reset", "{'id':'g','to':'latest','shown':[{'topic':'t','partition':0,'from':9,'to':0}]}", "changed"),
        new("group/forget", "{'id':'gone','topic':'t','partition':0}", "GROUP_ID_NOT_FOUND"),
        new("group/delete", "{'name':'gone'}", "GROUP_ID_NOT_FOUND"),
        new("group/redrive", "{'name':'gone'}", "gone"),
        new("transaction/abort", "{'name':'gone','producer':1,'epoch':0}", "TRANSACTIONAL_ID_NOT_FOUND"),
        new("transactions/hanging/abort", "{'topic':'t','partition':0,'producer':1,'start':0}", "transaction"),
        new("broker/unregister", "{'id':9}", "9"),
        new("voters/add", "{'id':9,'directory':'AAAAAAAAAAAAAAAAAAAACQ','endpoint':'C://127.0.0.1:1'}"),
        new("voters/remove", "{'id':9,'directory':'AAAAAAAAAAAAAAAAAAAACQ'}"),
        new("user/delete", "{'name':'gone'}", "gone"),
        new("subject/delete", "{'subject':'gone'}", "gone"),
    ];

    /// <summary>Requests that depend on no earlier state, or need a service that this cluster lacks.</summary>
    private static readonly Change[] _others =
    [
        new("quotas", "{'entity':[{'type':'user','name':'u'}],'limits':{'producer_byte_rate':1}}"),
        new("users", "{'name':'u','mechanism':'SCRAM-SHA-256','password':'p'}"),
        new("acls", Acl),
        new("acl/delete", Acl),
        new("subscriptions", "{'name':'s','metrics':'','match':''}"),
        new("subscription/delete", "{'name':'s'}"),
        new("subject/register", "{'subject':'s','type':'JSON','text':'{}','references':[]}"),
        new("subject/compatibility", "{'subject':'s','level':'NONE'}"),
        new("connector/restart", "{'name':'c'}"),
        new("connector/pause", "{'name':'c'}"),
        new("connector/resume", "{'name':'c'}"),
        new("lab", "{'token':'','action':'kill','node':1}"),
    ];

    [Fact]
    public async Task No_route_reports_a_change_of_an_outdated_target_or_without_a_broker()
    {
        await using var kafka = await EmbeddedKafka.StartAsync();
        using var transport = new OsTransport();
        var servers = BootstrapServers.Parse(kafka.BootstrapServers);
        var registry = new Uri(kafka.SchemaRegistryUrl);
        var options = new ConsoleOptions(() => servers, new(transport, TimeProvider.System, new Random(1)))
        {
            Registry = new(() => new(registry)),
        };
        Change[] all = [.. _outdated, .. _others];
        Assert.Equal(ChangeRoutesOf(options).Order(), all.Select(change => change.Route).Order());

        using var admin = new AdminClient(new() { BootstrapServers = servers }, options.Platform);
        await kafka.CreateTopicAsync("t", partitions: 2);
        await admin.Groups.AlterOffsets("g", new Dictionary<TopicPartition, Offset> { [new("t", 0)] = Offset.Zero });
        await using var web = WebServer.Listen(
            transport,
            "127.0.0.1",
            0,
            TimeProvider.System,
            NullLoggerFactory.Instance
        );
        web.Begin(() => new Routes().AddConsole(options, NullLoggerFactory.Instance));
        var caller = new JsonCaller(web.Port);

        await AssertRefused(caller, _outdated);
        await kafka.Brokers[0].KillAsync();
        await AssertRefused(caller, all.Select(change => change with { Reason = "" }));
    }

    private static List<string> ChangeRoutesOf(ConsoleOptions options)
    {
        var table = ConsoleApi.Create(options, new SearchLimits(), NullLogger.Instance);
        var posts = table
            .Routes.Where(route => route.Method == "POST")
            .Select(route => route.Path["/api/".Length..])
            .ToList();
        table.Close();
        return [.. posts.Except(_queries)];
    }

    private static async Task AssertRefused(JsonCaller caller, IEnumerable<Change> changes)
    {
        var sent = changes.Select(async change =>
        {
            var body = JsonNode.Parse(change.Json.Replace('\'', '"'));
            var response = await caller.Send(HttpMethod.Post, $"/api/{change.Route}", body);
            var isRefusal = response.Text.StartsWith("{\"error\":", StringComparison.Ordinal);
            var isAboutRequest = response.Text.Contains("The request is missing");
            return isRefusal && !isAboutRequest && response.Text.Contains(change.Reason)
                ? null
                : $"{change.Route}: {response}";
        });
        var wrong = (await Task.WhenAll(sent)).OfType<string>().ToList();
        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
    }

    /// <param name="Json">It has `'` for `"`.</param>
    /// <param name="Reason">A part of the refusal.</param>
    private sealed record Change(string Route, string Json, string Reason = "");
}
