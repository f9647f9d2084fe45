using Ottla.Client.Producing;
using Ottla.Diagnosis.Gathering;
using Ottla.TestSupport.Clients;

namespace Ottla.Cli.Tests.Incidents;

/// <summary>Applications that look alike at one moment, and that their history tells apart.</summary>
public sealed class GroupHabitTests : IAsyncLifetime
{
    private Incident _incident = null!;
    private RawClient _producer = null!;
    private RawClient _consumer = null!;

    public async ValueTask InitializeAsync()
    {
        _incident = await Incident.Start();
        await _incident.Create("orders", 2);
        _producer = _incident.Connect("shop");
        _consumer = _incident.Connect("worker");
        _incident.Step = () => _producer.Produce("orders", count: 10);
    }

    public ValueTask DisposeAsync() => _incident.DisposeAsync();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_consumer_that_is_stuck_at_the_first_record_of_one_partition_is_reported(bool isOtherBusy)
    {
        await _consumer.Join(partitions: 2);
        var offset = 0;
        _incident.Step = async () =>
        {
            await _producer.Produce("orders", count: 10, partition: 1);
            if (isOtherBusy)
                await _producer.Produce("orders", count: 10);
            await _consumer.Commit(isOtherBusy ? offset += 10 : 0);
        };
        await _incident.Finds("group-stuck", "has never committed an offset in orders-1");
        Assert.DoesNotContain(await _incident.StepOnce(), finding => finding.Rule == "group-slow");
    }

    [Fact]
    public async Task A_killed_consumer_is_not_called_alive()
    {
        await _consumer.Join(partitions: 2);
        await _consumer.Commit(0);
        _consumer.Dispose();
        Assert.Null((await _incident.Finds("group-stuck", "no heartbeat", "connection has closed")).Command);

        // A first run cannot confirm the stall, and must not pass for a healthy cluster.
        Assert.False((await _incident.DiagnosisAs("admin").Examine(elapsedMs: 0, CancellationToken.None)).IsComplete);
    }

    [Theory, Long]
    [InlineData(3)]
    [InlineData(86_400)]
    public async Task A_job_that_catches_up_is_healthy_until_it_stays_away(int pauseSeconds)
    {
        var pause = TimeSpan.FromSeconds(pauseSeconds);
        for (var run = 0; run < 6; run++)
        {
            await _incident.Step();
            var end = await _incident.OffsetAt(new("orders", 0), -1);
            await RunOnce(end - 1, end);
            await _incident.Step();
            await _incident.Kafka.Clock.AdvanceAsync(pause);
            if (run > 0)
                await _incident.StaysHealthy(steps: 3);
        }

        await _incident.Kafka.Clock.AdvanceAsync(2 * pause);
        await _incident.Finds("group-abandoned");
    }

    [Fact]
    public async Task A_consumer_that_keeps_ending_at_one_offset_is_a_loop_despite_a_long_backoff()
    {
        await _incident.Step();
        _incident.StepTime = TimeSpan.FromMinutes(5);
        _incident.Step = () => RunOnce(7);
        await _incident.Finds("group-restart-loop", "3 times", "at offset 7");
    }

    [Fact, Long]
    public async Task A_consumer_that_drains_its_partitions_in_turn_at_four_fifths_of_the_rate_is_slow()
    {
        for (var ageMs = 600_000; ageMs > 0; ageMs -= 4_000)
            await ProduceToBoth(ageMs);
        await _consumer.Join(partitions: 2);
        await _consumer.Commit(0, partition: 1);
        var offset = 0;
        _incident.Step = () => Task.WhenAll(ProduceToBoth(ageMs: 0), _consumer.Commit(offset += 16));
        for (var step = 0; step < 25; step++)
            Assert.DoesNotContain(await _incident.StepOnce(), finding => finding.Rule == "group-stuck");
        await _incident.Finds("group-slow", "orders-0, orders-1");

        Task ProduceToBoth(long ageMs) =>
            Task.WhenAll(
                _producer.Produce("orders", count: 10, ageMs: ageMs),
                _producer.Produce("orders", count: 10, partition: 1, ageMs: ageMs)
            );
    }

    [Fact, Long]
    public async Task A_consumer_with_a_fixed_delay_is_healthy_when_the_traffic_doubles()
    {
        for (var ageMs = 600_000; ageMs > 0; ageMs -= 4_000)
            await _producer.Produce("orders", count: 5, ageMs: ageMs);
        await _consumer.Join(partitions: 2);
        var startedMs = _incident.NowMs;
        _incident.Step = () =>
            Task.WhenAll(
                _producer.Produce("orders", count: 10),
                _consumer.Commit((_incident.NowMs - startedMs) / 4_000 * 5)
            );
        await _incident.StaysHealthy(steps: 20);
    }

    [Fact]
    public async Task Commits_that_all_fail_are_reported_however_rare_they_are()
    {
        await _consumer.Join(partitions: 2);
        var outsider = _incident.Connect("outsider");
        _incident.StepTime = TimeSpan.FromMinutes(5);
        _incident.Step = () => Task.WhenAll(_consumer.Commit(0), outsider.Commit(0));
        await _incident.Finds("client-error", "outsider", "3 times", "without being a member");
    }

    [Fact, Long]
    public async Task One_idle_member_is_a_standby_and_two_get_advice()
    {
        List<RawClient> members = [_consumer, _incident.Connect("second"), _incident.Connect("third")];
        _incident.Step = () => Task.WhenAll(members.Select(member => member.Heartbeat()));
        await _incident.StaysHealthy(steps: 15);
        members.Add(_incident.Connect("fourth"));
        await _incident.Finds("group-idle-members", "4 members share 2 partitions");
    }

    [Fact, Long]
    public async Task A_group_that_returns_after_its_offsets_have_expired_is_told_so()
    {
        await RunOnce(0);
        await _incident.Kafka.Clock.AdvanceAsync(TimeSpan.FromDays(8));
        await TestWait.Until(() => _incident.Admin.Groups.Offsets(RawClient.Group), offsets => offsets.Count == 0);
        await _consumer.Join(partitions: 2);
        await _incident.Finds("group-offsets-expired", "offsets.retention.minutes=10080");
    }

    [Fact, Long]
    public async Task A_long_transaction_is_healthy_while_it_is_written_and_can_be_aborted_once_its_producer_is_gone()
    {
        var producer = await BeginTransaction("checkpoint", timeoutMs: 900_000);
        _incident.Step = async () => await await producer.Enqueue(new ProducerRecord("orders"));
        await _incident.StaysHealthy();

        _incident.Step = () => Task.CompletedTask;
        await producer.Close(new CancellationToken(canceled: true));
        await _incident.Follow(await _incident.Finds("transaction-open", "not connected", "discards its records"));
        await _incident.Recovers();
    }

    [Fact, Long]
    public async Task Transactions_that_time_out_under_new_ids_are_one_finding()
    {
        var number = 0;
        _incident.StepTime = TimeSpan.FromSeconds(80);
        _incident.Step = async () =>
        {
            var producer = await BeginTransaction($"job-{number++}", timeoutMs: 60_000);
            await await producer.Enqueue(new ProducerRecord("orders"));
            await producer.Close(new CancellationToken(canceled: true));
        };
        await _incident.Finds("transaction-timeouts", "job-0", "job-2", "transaction.timeout.ms=60000");
    }

    [Fact]
    public async Task The_offsets_topic_yields_the_history_that_a_coordinator_does_not_report()
    {
        await _incident.Step();
        await _consumer.Join(partitions: 2);
        foreach (var offset in (long[])[1, 4, 4])
        {
            await _consumer.Commit(offset);
            await _incident.Kafka.Clock.AdvanceAsync(TimeSpan.FromMinutes(2));
        }

        var cluster = (await _incident.DiagnosisAs("admin").Examine(elapsedMs: 0, CancellationToken.None)).Snapshot;
        var group = cluster.Groups[RawClient.Group];
        cluster.Brokers[1].Activity = null;
        group.Activity = null;
        await _incident.Admin.DescribeAll();
        await new CommitLogReader(new ReadScope(_incident.Admin, cluster, CancellationToken.None)).Read();

        Assert.Empty(cluster.SkippedChecks);
        var progress = Assert.Single(group.Activity!.Offsets);
        Assert.Equal(3, progress.Step);
        Assert.Equal(
            [2, 4, 2],
            new[] { progress.IntervalMs, progress.UnchangedMs, progress.CommittedAgoMs }.Select(ms => ms / 60_000)
        );
    }

    private async Task<Producer> BeginTransaction(string id, int timeoutMs)
    {
        var producer = new Producer(
            _incident.Options,
            new() { TransactionalId = id, TransactionTimeoutMs = timeoutMs },
            AdministeredCluster.Platform
        );
        await producer.InitTransactions();
        producer.BeginTransaction();
        return producer;
    }

    private async Task RunOnce(params long[] commits)
    {
        using var job = _incident.Connect("job");
        await job.Join(partitions: 2);
        foreach (var offset in commits)
            await job.Commit(offset);
        await job.Leave();
    }
}
