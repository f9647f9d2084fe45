using Ottla.Client.Producing;
using Ottla.Diagnosis.Findings;
using Ottla.TestSupport.Clients;

namespace Ottla.Cli.Tests.Incidents;

/// <summary>An observation is advice until records have waited for longer than their application allows.</summary>
public sealed class WarningRuleTests : IAsyncLifetime
{
    private const int Partitions = 12;

    private Incident _incident = null!;
    private RawClient _producer = null!;
    private RawClient _consumer = null!;

    public async ValueTask InitializeAsync()
    {
        _incident = await Incident.Start();
        _incident.StepTime = TimeSpan.FromSeconds(20);
        await _incident.Create("orders", Partitions);
        _producer = _incident.Connect("shop");
        _consumer = _incident.Connect("worker");
    }

    public ValueTask DisposeAsync() => _incident.DisposeAsync();

    [Theory]
    [InlineData("classic", 300_000)]
    [InlineData("classic", 600_000)]
    [InlineData("consumer", 180_000)]
    public async Task A_stuck_member_gets_a_warning_only_after_its_own_poll_interval(string protocol, int pollMs)
    {
        _consumer.PollIntervalMs = pollMs;
        await (protocol == "classic" ? _consumer.Join(partitions: Partitions) : _consumer.Heartbeat());
        await _consumer.Commit(0);
        _incident.Step = () => protocol == "classic" ? _consumer.Commit(0) : _consumer.Heartbeat();

        await AssertAdviceBecomesWarning("group-stuck", pollMs);
    }

    [Theory]
    [InlineData(true, 150_000)]
    [InlineData(false, 300_000)]
    public async Task A_member_that_has_left_keeps_its_poll_interval_while_it_is_connected(
        bool isConnected,
        int allowedMs
    )
    {
        _consumer.PollIntervalMs = 150_000;
        await _consumer.Join(partitions: Partitions);
        await _consumer.Commit(0);
        await _consumer.Leave();
        if (!isConnected)
            _consumer.Dispose();

        await AssertAdviceBecomesWarning("group-abandoned", allowedMs);
    }

    [Fact]
    public async Task An_unassigned_partition_gets_a_warning_once_its_records_are_late()
    {
        _consumer.PollIntervalMs = 200_000;
        await _consumer.Join(partitions: 1);

        await AssertAdviceBecomesWarning("group-unassigned", 200_000, partition: 7);
    }

    [Fact]
    public async Task A_new_member_is_not_blamed_for_the_backlog_that_it_has_found()
    {
        await _incident.Admin.Groups.Offsets(RawClient.Group);
        await _consumer.Commit(0);
        await _producer.Produce("orders");
        await _incident.Kafka.Clock.AdvanceAsync(TimeSpan.FromHours(1));
        _consumer.PollIntervalMs = 200_000;
        await _consumer.Join(partitions: Partitions);

        Assert.Equal(Harm.Advice, (await _incident.Finds("group-stuck")).Harm);
    }

    [Fact]
    public async Task The_wait_counts_from_the_record_in_every_partition()
    {
        await _consumer.Join(partitions: Partitions);
        for (var partition = 0; partition < Partitions; partition++)
            await _consumer.Commit(0, partition);
        await _incident.Kafka.Clock.AdvanceAsync(TimeSpan.FromMinutes(10));
        for (var partition = 0; partition < Partitions - 1; partition++)
            await _producer.Produce("orders", count: 50, partition: partition);
        _incident.StepTime = TimeSpan.FromSeconds(6);
        await _incident.StaysHealthy(steps: 2);

        await _producer.Produce("orders", count: 2, partition: Partitions - 1, ageMs: 240_000);
        await _incident.Finds("group-stuck", "stuck for 4 min at offset 0 of orders-11", "not committed 2 records");
    }

    [Fact]
    public async Task A_large_aborted_transaction_is_no_wait_and_hides_no_later_record()
    {
        await _consumer.Join(partitions: Partitions);
        await _consumer.Commit(0);
        var producer = new Producer(
            _incident.Options,
            new() { TransactionalId = "import" },
            AdministeredCluster.Platform
        );
        await producer.InitTransactions();
        producer.BeginTransaction();
        for (var count = 0; count < 20; count++)
            await await producer.Enqueue(new ProducerRecord("orders") { Partition = 0, Value = new byte[100_000] });
        await producer.AbortTransaction();
        await producer.Close(new CancellationToken(canceled: true));
        await TestWait.Until(() => _incident.OffsetAt(new("orders", 0), -1), end => end == 21);
        await _incident.StaysHealthy(steps: 6);

        await _producer.Produce("orders");
        await _incident.Finds("group-stuck", "at offset 21");
    }

    private async Task AssertAdviceBecomesWarning(string rule, int allowedMs, int partition = 0)
    {
        var beforeWriteMs = _incident.NowMs;
        await _producer.Produce("orders", count: 1_000, partition: partition);
        var afterWriteMs = _incident.NowMs;

        var finding = await _incident.Finds(rule);
        while (finding.Harm == Harm.Advice && _incident.NowMs - afterWriteMs <= allowedMs)
            finding = await _incident.Finds(rule);

        Assert.True(_incident.NowMs - beforeWriteMs > allowedMs, Incident.TextOf(finding));
        Assert.Equal(Harm.Stall, (await _incident.Finds(rule)).Harm);
    }
}
