using Ottla.Client.Producing;
using Ottla.Diagnosis.Findings;
using Ottla.Protocol.Primitives;
using Ottla.TestSupport.Clients;

namespace Ottla.Cli.Tests.Incidents;

/// <summary>Each test causes an incident, follows the remedy, and sees the finding go.</summary>
public sealed class GroupIncidentTests : IAsyncLifetime
{
    private Incident _incident = null!;
    private RawClient _producer = null!;
    private RawClient _consumer = null!;

    public async ValueTask InitializeAsync()
    {
        _incident = await Incident.Start();
        await _incident.Create("orders");
        _producer = _incident.Connect("shop");
        _consumer = _incident.Connect("worker");
        await _producer.Produce("orders", count: 501);
    }

    public ValueTask DisposeAsync() => _incident.DisposeAsync();

    [Fact]
    public async Task A_stuck_group_is_named_with_its_offset_and_its_command_skips_nothing()
    {
        await _consumer.Join();
        _incident.Step = () => _consumer.Commit(500);
        var finding = await _incident.Finds("group-stuck", "at offset 500 of orders-0", "worker at 127.0.0.1");
        Assert.Contains(Subject.Record(new("orders", 0), 500), finding.Subjects);

        _incident.Step = () => Task.CompletedTask;
        await _consumer.Leave();
        await _incident.Follow(finding);
        Assert.Equal(1, await _incident.Kafka.GetLagAsync(RawClient.Group));
    }

    [Fact, Long]
    public async Task The_tool_watches_a_suspect_group_and_explains_it_in_full_with_status_0()
    {
        await _consumer.Join();
        await _consumer.Commit(500);
        await _incident.Finds("group-stuck");

        var run = await TestWait.Until(
            () => _incident.Run("doctor", "--group billing"),
            run => run.Out.Contains("advice  group billing is stuck")
        );
        Assert.Equal(0, run.Status);
        Assert.Contains("orders-0: committed offset 500", run.Out);
        Assert.Contains("worker at 127.0.0.1 joined", run.Out);

        var mistyped = await _incident.Run("doctor", "--topic odrers --output json");
        Assert.Equal(1, mistyped.Status);
        Assert.Contains("A similar one is orders", mistyped.Out);
    }

    [Fact, Long]
    public async Task A_slow_group_recovers_when_it_gets_faster()
    {
        await _consumer.Join();
        var offset = 0;
        _incident.Step = () => Task.WhenAll(_producer.Produce("orders", count: 100), _consumer.Commit(offset += 10));
        await _incident.Finds("group-slow", "more consumers need more partitions");
        _incident.Step = () => Task.WhenAll(_producer.Produce("orders", count: 100), _consumer.Commit(offset += 110));
        await _incident.Recovers();
    }

    [Fact, Long]
    public async Task A_group_that_commits_rarely_is_healthy()
    {
        await _consumer.Join();
        var committedAtMs = 0L;
        _incident.Step = async () =>
        {
            await _producer.Produce("orders", count: 100);
            if (_incident.NowMs - committedAtMs < 40_000)
                return;
            committedAtMs = _incident.NowMs;
            await _consumer.Commit(await _incident.OffsetAt(new("orders", 0), -1));
        };
        await _incident.StaysHealthy(steps: 50);
    }

    [Fact, Long]
    public async Task A_consumer_that_assigns_its_partitions_itself_is_stuck_and_not_abandoned()
    {
        await _incident.Admin.Groups.Offsets(RawClient.Group);
        _incident.Step = () => _consumer.Commit(500);
        await _incident.Finds("group-stuck", "instead of the next one");
        _incident.Step = () => _consumer.Commit(501);
        await _incident.Recovers();
    }

    [Fact, Long]
    public async Task A_running_group_has_not_missed_the_records_that_expire_between_its_commits()
    {
        await _consumer.Join();
        await _consumer.Commit(5);
        await _incident.Admin.DeleteRecords(new Dictionary<TopicPartition, Offset> { [new("orders", 0)] = new(400) });
        await _incident.StaysHealthy(steps: 4);
    }

    [Fact, Long]
    public async Task A_group_is_offered_for_deletion_only_after_days_without_a_sign_of_life()
    {
        await _consumer.Join();
        await _consumer.Commit(501);
        await _consumer.Leave();
        _incident.Step = () => _producer.Produce("orders");
        Assert.Null(
            (await _incident.Finds("group-abandoned", "worker", "still connected", "max.poll.interval.ms")).Command
        );
        _consumer.Dispose();
        Assert.Null((await _incident.Finds("group-abandoned", "may have been stopped")).Command);
        _incident.Step = () => Task.CompletedTask;
        await _producer.Produce("orders", count: 1_000);
        await _incident.Kafka.Clock.AdvanceAsync(TimeSpan.FromDays(5));
        await _incident.Follow(await _incident.Finds("group-abandoned", "loses its offsets"));
        await _incident.Recovers();
    }

    [Theory, Long]
    [InlineData(5, "group-overtaken", "missed 395 records")]
    [InlineData(9_000, "group-beyond-end", "log end offset 501")]
    public async Task An_offset_outside_the_log_can_be_reset(long offset, string rule, string text)
    {
        await _consumer.Join();
        await _consumer.Commit(offset);
        await _consumer.Leave();
        await _incident.Admin.DeleteRecords(new Dictionary<TopicPartition, Offset> { [new("orders", 0)] = new(400) });
        await _incident.Follow(await _incident.Finds(rule, text));
        await _incident.Recovers();
    }

    [Theory, Long]
    [InlineData("consumer poll timeout has expired.", "group-rebalance-loop", "raise max.poll.interval.ms")]
    [InlineData("the consumer is being closed", "group-restart-loop", "at offset 500")]
    public async Task A_loop_names_the_member_and_its_reason(string reason, string rule, string text)
    {
        _incident.Step = async () =>
        {
            await _consumer.Join();
            await _consumer.Commit(500);
            await _consumer.Leave(reason);
        };
        await _incident.Finds(rule, "worker at", reason, text);
        await _consumer.Join();
        _incident.Step = () => _consumer.Commit(501);
        await _incident.Recovers();
    }

    [Fact, Long]
    public async Task A_member_whose_session_keeps_expiring_is_named()
    {
        _incident.StepTime = TimeSpan.FromSeconds(50);
        _incident.Step = () => _consumer.Heartbeat();
        await _incident.Finds("group-restart-loop", "worker at", "no heartbeat within session.timeout.ms");
        _incident.StepTime = TimeSpan.FromSeconds(10);
        await _incident.Recovers();
    }

    [Fact, Long]
    public async Task Two_consumers_with_one_instance_id_are_named()
    {
        _incident.Step = () => _consumer.Join(instanceId: "pod");
        await _incident.Finds("group-rebalance-loop", "its own group.instance.id");
        _incident.Step = () => _consumer.Commit(501);
        await _incident.Recovers();
    }

    [Fact, Long]
    public async Task A_rebalance_names_the_member_that_it_waits_for()
    {
        await _consumer.Join();
        var joining = _incident.Connect("newcomer").Join();
        await _incident.Finds("group-rebalancing", "waits for worker at");
        await _consumer.Leave();
        await joining;
        await _incident.Recovers();
    }

    [Theory, Long]
    [InlineData("refunds", "group-mixed-subscriptions", "its own group.id")]
    [InlineData("ordres", "group-topic-missing", "similar name is orders")]
    public async Task A_second_member_that_does_not_share_the_work_is_explained(string topic, string rule, string text)
    {
        await _incident.Create("refunds");
        var second = _incident.Connect("second");
        _incident.Step = () => Task.WhenAll(_consumer.Heartbeat(), second.Heartbeat(topic));
        await _incident.Finds(rule, text);
        await second.Leave();
        _incident.Step = () => _consumer.Heartbeat();
        await _incident.StaysHealthy();
    }

    [Fact, Long]
    public async Task New_partitions_are_unassigned_until_a_rebalance()
    {
        await _consumer.Join();
        await _incident.Admin.CreatePartitions("orders", total: 2, assignment: null);
        await _incident.Finds("group-unassigned", "orders-1");
        await _consumer.Leave();
        await _consumer.Join(partitions: 2);
        await _incident.StaysHealthy();
    }

    [Fact, Long]
    public async Task A_group_that_never_commits_is_named()
    {
        await _consumer.Join();
        _incident.Step = () => _producer.Produce("orders");
        await _incident.Finds("group-no-commits", "worker at");
        await _consumer.Commit(501);
        await _incident.Recovers();
    }

    [Fact, Long]
    public async Task An_open_transaction_is_blamed_instead_of_its_readers_and_aborted_records_are_no_lag()
    {
        await _consumer.Join();
        await _consumer.Commit(501);
        var producer = new Producer(
            _incident.Options,
            new() { TransactionalId = "transfer", TransactionTimeoutMs = 900_000 },
            AdministeredCluster.Platform
        );
        await producer.InitTransactions();
        producer.BeginTransaction();
        for (var count = 0; count < 20; count++)
            await await producer.Enqueue(new ProducerRecord("orders"));

        var finding = await _incident.Finds("transaction-open", "transaction transfer", "offset 501", "group billing");
        Assert.Single(await _incident.StepOnce());
        Assert.Null(finding.Command);
        await producer.AbortTransaction();
        await _incident.Recovers();
        await _incident.StaysHealthy();
        await producer.Close(new CancellationToken(canceled: true));
    }

    [Fact, Long]
    public async Task A_topic_that_a_typo_has_created_is_paired_with_the_intended_one()
    {
        await _incident.Create("odrers");
        await _consumer.Join("odrers");
        await _incident.Finds("topic-name-typo", "no group reads topic orders", "odrers");
        await _consumer.Leave();
        await _consumer.Join();
        await _incident.Recovers();
    }
}
