using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Ottla.Broker.Access;
using Ottla.Broker.Net;
using Ottla.Broker.Tests.Net;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;
using Ottla.Security.Jaas;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Nodes;

/// <summary>A node with SASL and an authorizer, as a client sees it on the wire.</summary>
public sealed class SecuredNodeTests
{
    private const sbyte Topic = 2,
        Literal = 3,
        Read = 3,
        Allow = 3;

    private static readonly MetadataRequest _allTopics = new() { Topics = null };

    [Fact]
    public async Task Every_served_api_has_an_access_rule()
    {
        await using var node = await TestNode.Start();
        foreach (var atController in new[] { false, true })
        {
            using var client = await WireClient.Connect(atController ? node.ControllerPort : node.Port);
            var served = await client.Call<ApiVersionsResponse>(
                new ApiVersionsRequest { ClientSoftwareName = "test", ClientSoftwareVersion = "1" },
                4
            );
            Assert.DoesNotContain(served.ApiKeys.Select(api => (ApiKey)api.ApiKey), key =>
                AccessRules.Of(key, atController) is null
            );
        }
    }

    [Fact]
    public async Task Before_a_login_another_api_or_a_large_frame_closes_the_connection()
    {
        await using var node = await Start();
        using var unauthenticated = await node.Connect();
        await unauthenticated.Send(ApiKey.Metadata, _allTopics, 12);
        await unauthenticated.AssertClosed();
        using var large = await node.Connect();
        await large.SendRaw(new byte[] { 0, 0x10, 0, 0 });
        await large.AssertClosed();
    }

    [Fact]
    public async Task A_silent_peer_is_closed_at_the_deadline()
    {
        await using var node = await Start(("ottla.authentication.timeout.ms", "1000"));
        using var client = await node.Connect();
        await client.AssertClosed();
    }

    [Fact]
    public async Task A_request_sent_behind_a_failed_login_never_runs_and_the_password_is_not_logged()
    {
        await using var node = await Start();
        using var client = await node.Connect();
        await client.Call<SaslHandshakeResponse>(new SaslHandshakeRequest { Mechanism = "PLAIN" }, 1);
        await client.SendRaw(
            (byte[])
                [
                    .. WireClient.Frame(ApiKey.SaslAuthenticate, Login("admin", "mistyped-secret"), 2, 7),
                    .. WireClient.Frame(ApiKey.Metadata, _allTopics, 12, 8),
                ]
        );
        Assert.Equal(
            ErrorCode.SaslAuthenticationFailed,
            (await client.Receive<SaslAuthenticateResponse>(7, 2)).ErrorCode
        );
        await client.AssertClosed();
        Assert.Contains("admin", node.Logged());
        Assert.DoesNotContain("-secret", node.Logged());
    }

    [Fact]
    public async Task A_user_gets_what_an_acl_gives_and_a_denial_is_logged()
    {
        await using var node = await Start();
        using var admin = await LogIn(node, "admin");
        using var alice = await LogIn(node, "alice");
        var (orders, payroll) = (await admin.CreateTopic("orders"), await admin.CreateTopic("payroll"));
        await admin.Produce(orders, Batch.Of("first"));
        Assert.Empty((await alice.Call<MetadataResponse>(_allTopics, 12)).Topics);

        var acl = new CreateAclsRequest
        {
            Creations =
            [
                new()
                {
                    ResourceType = Topic,
                    ResourceName = "orders",
                    ResourcePatternType = Literal,
                    Principal = "User:alice",
                    Host = "*",
                    Operation = Read,
                    PermissionType = Allow,
                },
            ],
        };
        Assert.Equal(
            ErrorCode.ClusterAuthorizationFailed,
            (await alice.Call<CreateAclsResponse>(acl, 3)).Results[0].ErrorCode
        );
        Assert.Equal(ErrorCode.None, (await admin.Call<CreateAclsResponse>(acl, 3)).Results[0].ErrorCode);
        await TestWait.Until(
            () => alice.Call<MetadataResponse>(_allTopics, 12),
            response => response.Topics is [{ Name: "orders" }]
        );
        Assert.Equal(["first"], await alice.Values(orders));
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, (await alice.Produce(orders, Batch.Of("second"))).ErrorCode);
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, (await alice.Fetch(payroll, 0)).ErrorCode);
        Assert.Equal(["first"], await admin.Values(orders));
        Assert.Matches("User:alice.*payroll", node.Logged());
        Assert.DoesNotContain("ERROR", node.Logged());
    }

    [Fact]
    public async Task Connections_that_never_log_in_make_room_for_a_user()
    {
        await using var node = await Start(("listener.name.plaintext.max.connections", "3"));
        using WireClient oldest = await node.Connect(),
            second = await node.Connect(),
            third = await node.Connect();
        using var alice = await LogIn(node, "alice");
        await oldest.AssertClosed();
    }

    [Fact]
    public async Task A_user_who_holds_all_request_memory_does_not_make_another_wait()
    {
        using var memory = new RequestMemory(1 << 20, Ledgers.Unlimited(), TimeProvider.System, NullLogger.Instance);
        Assert.NotNull(memory.GrowingBuffers.TryTake(1 << 19));
        byte[] frame = [0, 0, 0x80, 0, .. new byte[0x8000]];
        var held = Enumerable.Range(0, 50).Select(_ => Read("alice")).ToList();
        Assert.Equal(6, held.Count(reading => reading.IsCompleted));
        Assert.True(await Read("bob").WaitAsync(TestWait.Timeout));

        Task<bool> Read(string user) =>
            new FrameReader(new ScriptedStream(frame), memory, 1 << 20) { User = user }
                .ReadNextFrame()
                .AsTask();
    }

    [Fact]
    public async Task A_second_login_cannot_change_the_user()
    {
        await using var node = await Start(("connections.max.reauth.ms", "600000"));
        using var client = await LogIn(node, "alice");
        await client.Call<SaslHandshakeResponse>(new SaslHandshakeRequest { Mechanism = "PLAIN" }, 1);
        Assert.Equal(
            ErrorCode.SaslAuthenticationFailed,
            (await client.Call<SaslAuthenticateResponse>(Login("admin", "admin-secret"), 2)).ErrorCode
        );
        await client.AssertClosed();
    }

    [Theory]
    [InlineData("sasl.enabled.mechanisms", "PLAIN,DIGEST-MD5", "sasl.enabled.mechanisms")]
    [InlineData("listener.name.plaintext.plain.sasl.jaas.config", "", "sasl.jaas.config")]
    [InlineData("listener.security.protocol.map", "PLAINTEXT:SASL_SSL,CONTROLLER:PLAINTEXT", "ssl.keystore.location")]
    public async Task An_invalid_setting_stops_startup_and_is_named(string name, string value, string named) =>
        Assert.Contains(named, (await Assert.ThrowsAsync<BrokerStartException>(() => Start((name, value)))).Message);

    internal static Task<TestNode> Start(params (string, string)[] more) => Start(new MemoryFileSystem(), more);

    internal static Task<TestNode> Start(IFileSystem files, params (string, string)[] more) =>
        TestNode.Start(
            files,
            [
                ("listener.security.protocol.map", "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"),
                ("inter.broker.listener.name", "PLAINTEXT"),
                ("sasl.enabled.mechanisms", "PLAIN"),
                ("sasl.mechanism.inter.broker.protocol", "PLAIN"),
                (
                    "listener.name.plaintext.plain.sasl.jaas.config",
                    JaasModule.Format(
                        JaasModule.Plain,
                        ("username", "admin"),
                        ("password", "admin-secret"),
                        ("user_admin", "admin-secret"),
                        ("user_alice", "alice-secret")
                    )
                ),
                ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
                ("super.users", "User:admin;User:ANONYMOUS"),
                .. more,
            ]
        );

    private static SaslAuthenticateRequest Login(string user, string password) =>
        new() { AuthBytes = Encoding.UTF8.GetBytes($"\0{user}\0{password}") };

    internal static async Task<WireClient> LogIn(TestNode node, string user)
    {
        var client = await node.Connect();
        await client.Call<SaslHandshakeResponse>(new SaslHandshakeRequest { Mechanism = "PLAIN" }, 1);
        Assert.Equal(
            ErrorCode.None,
            (await client.Call<SaslAuthenticateResponse>(Login(user, $"{user}-secret"), 2)).ErrorCode
        );
        return client;
    }
}
