using Microsoft.Extensions.Logging.Abstractions;
using Ottla.Broker.Quotas;
using Ottla.Log;
using Ottla.Metadata.Image;
using Ottla.Runtime.Capacity;
using Ottla.Runtime.Network;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Quotas;

public sealed class ConnectionAdmissionTests
{
    private const int Bytes = ConnectionMemory.PlaintextBytes;

    private readonly ManualTime _time = new();
    private readonly FakeResolver _resolver = new();
    private MemoryLedger _memory = Ledgers.Unlimited();

    [Fact]
    public void Connections_of_clients_are_limited_by_their_memory()
    {
        _memory = Ledgers.OfHeap(3 * (ConnectionMemory.TlsBytes + Bytes));
        var admission = CreateAdmission();
        Assert.Null(admission.Admit("SSL", "a", ConnectionMemory.TlsBytes).Refusal);
        Assert.Contains("a third of the heap", admission.Admit("SSL", "a", ConnectionMemory.TlsBytes).Refusal);
        Assert.Null(admission.Admit("PLAINTEXT", "a", Bytes).Refusal);
        Assert.True(admission.Admit("PLAINTEXT", "a", Bytes).LacksMemory);

        // Clients often use the inter-broker listener too. A controller's listener counts no memory.
        Assert.True(admission.Admit("NODES", "a", Bytes).LacksMemory);
        Assert.Null(admission.Admit("NODES", "a", bytes: 0).Refusal);
        admission.Release("SSL", "a", ConnectionMemory.TlsBytes);
        Assert.Null(admission.Admit("PLAINTEXT", "a", Bytes).Refusal);
    }

    [Fact]
    public void Connections_are_limited_in_total_and_per_host()
    {
        var admission = CreateAdmission(
            ("max.connections", "3"),
            ("max.connections.per.ip", "2"),
            ("max.connections.per.ip.overrides", "b:1")
        );
        Assert.Null(admission.Admit("PLAINTEXT", "a", Bytes).Refusal);
        Assert.Null(admission.Admit("PLAINTEXT", "a", Bytes).Refusal);
        Assert.Contains("max.connections.per.ip", admission.Admit("PLAINTEXT", "a", Bytes).Refusal);
        Assert.Null(admission.Admit("PLAINTEXT", "b", Bytes).Refusal);
        Assert.Contains("(max.connections)", admission.Admit("PLAINTEXT", "c", Bytes).Refusal);
        admission.Release("PLAINTEXT", "a", Bytes);
        Assert.Contains("max.connections.per.ip", admission.Admit("PLAINTEXT", "b", Bytes).Refusal);
        Assert.Null(admission.Admit("PLAINTEXT", "c", Bytes).Refusal);
    }

    [Fact]
    public void A_limit_for_a_name_holds_at_each_of_its_addresses_and_follows_it_to_new_ones()
    {
        _resolver.Known["batch.example"] = ["10.0.0.1", "fd00::1"];
        var admission = CreateAdmission(
            ("max.connections.per.ip", "1"),
            ("max.connections.per.ip.overrides", "batch.example:2,gone.example:5")
        );
        Assert.Equal([2, 2, 1], AdmittedCounts("10.0.0.1", "fd00::1", "10.0.0.2"));
        _resolver.Known["batch.example"] = ["10.0.0.3"];
        Assert.Equal([1], AdmittedCounts("10.0.0.4"));
        _time.Advance(TimeSpan.FromMinutes(2));
        Assert.Equal([2, 1], AdmittedCounts("10.0.0.3", "10.0.0.5"));

        IEnumerable<int> AdmittedCounts(params string[] addresses) =>
            addresses.Select(address =>
                Enumerable.Range(0, 9).Count(_ => admission.Admit("PLAINTEXT", address, Bytes).Refusal is null)
            );
    }

    [Fact]
    public void Client_connections_cannot_lock_out_other_nodes()
    {
        var admission = CreateAdmission(
            ("max.connections", "1"),
            ("max.connections.per.ip", "1"),
            ("max.connection.creation.rate", "1")
        );
        Assert.Null(admission.Admit("PLAINTEXT", "a", Bytes).Refusal);
        Assert.NotNull(admission.Admit("PLAINTEXT", "b", Bytes).Refusal);
        for (var i = 0; i < 5; i++)
            Assert.Equal(new Admission(null, 0), admission.Admit("NODES", "a", Bytes));
    }

    [Fact]
    public void A_listener_has_limits_of_its_own()
    {
        var admission = CreateAdmission(("listener.name.slow.max.connections", "1"));
        Assert.Null(admission.Admit("SLOW", "a", Bytes).Refusal);
        Assert.Contains("listener.name.slow.max.connections", admission.Admit("SLOW", "a", Bytes).Refusal);
        Assert.Null(admission.Admit("PLAINTEXT", "a", Bytes).Refusal);
        admission.Release("SLOW", "a", Bytes);
        Assert.Null(admission.Admit("SLOW", "a", Bytes).Refusal);
    }

    [Fact]
    public void Connections_above_the_creation_rate_are_delayed_until_the_window_has_passed()
    {
        var admission = CreateAdmission(
            ("max.connection.creation.rate", "1"),
            ("quota.window.num", "2"),
            ("quota.window.size.seconds", "1")
        );
        Assert.Equal(0, admission.Admit("PLAINTEXT", "a", Bytes).DelayMs);
        Assert.Equal(1_000, admission.Admit("PLAINTEXT", "a", Bytes).DelayMs);
        _time.Advance(TimeSpan.FromSeconds(3));
        Assert.Equal(0, admission.Admit("PLAINTEXT", "a", Bytes).DelayMs);
    }

    [Fact]
    public void An_address_that_connects_more_often_than_its_quota_is_refused_and_others_are_not()
    {
        var quotas = new ClientQuotas(_time, QuotaWindow.Of(2, 1));
        quotas.Apply(
            new(
                ClientQuotasImage.Empty.ByEntity.SetItem(
                    new QuotaEntity([("ip", "a")]),
                    new Dictionary<string, double> { ["connection_creation_rate"] = 1 }
                )
            )
        );
        var admission = CreateAdmission(quotas);
        Assert.Null(admission.Admit("PLAINTEXT", "a", Bytes).Refusal);
        var refused = admission.Admit("PLAINTEXT", "a", Bytes);
        Assert.Contains("connection_creation_rate", refused.Refusal);
        Assert.Equal(1_000, refused.DelayMs);
        for (var i = 0; i < 5; i++)
            Assert.Null(admission.Admit("PLAINTEXT", "b", Bytes).Refusal);
        _time.Advance(TimeSpan.FromSeconds(3));
        Assert.Null(admission.Admit("PLAINTEXT", "a", Bytes).Refusal);
    }

    private ConnectionAdmission CreateAdmission(params (string, string)[] configs) => CreateAdmission(null, configs);

    private ConnectionAdmission CreateAdmission(ClientQuotas? quotas, params (string, string)[] configs)
    {
        var network = TestNode.Settings(configs).Network;
        return new ConnectionAdmission(
            () => network,
            1_000,
            _memory,
            ["NODES"],
            Hosts(_resolver, _time),
            quotas,
            _time
        );
    }

    /// <summary>Creates per-host limits that resolve names through this transport.</summary>
    internal static HostLimits Hosts(ITransport transport, TimeProvider? time = null) =>
        new(transport, time ?? TimeProvider.System, NullLogger.Instance, static fault => Assert.Fail(fault.ToString()));

    /// <summary>Resolves the host names in <see cref="Known"/>.</summary>
    private sealed class FakeResolver : ITransport
    {
        public Dictionary<string, IReadOnlyList<string>> Known { get; } = [];

        public IServerSocket Listen(string host, int port, int backlog) => throw new NotSupportedException();

        public ValueTask<IByteStream> Connect(string host, int port, CancellationToken cancellation) =>
            throw new NotSupportedException();

        public ValueTask<IReadOnlyList<string>> AddressesOf(string host) => new(Known.GetValueOrDefault(host, []));
    }
}
