using Ottla.Client.Consuming.Shares;
using Ottla.Client.Settings;

namespace Ottla.Client.Tests.Typed;

public sealed class QueueTests : OwnClusterTests
{
    [Fact]
    public async Task A_busy_worker_leaves_the_other_jobs_to_others_and_renews_its_lock()
    {
        await Fill(20, ("share.record.lock.duration.ms", "9000"));
        await using var slow = Kafka
            .CreateShareConsumer<string, string>("g")
            .ConsumeAsync("jobs", Stop.Token)
            .GetAsyncEnumerator();
        var renewal = Broker.Faults.DelayNext("ShareAcknowledge", TimeSpan.FromMilliseconds(1), when: request =>
            request.ApiVersion == 2
        );
        Assert.True(await slow.MoveNextAsync());
        await using var fast = Kafka
            .CreateShareConsumer<string, string>("g")
            .ConsumeAsync("jobs", Stop.Token)
            .GetAsyncEnumerator();
        foreach (var job in Numbers(20)[1..])
        {
            Assert.True(await fast.MoveNextAsync());
            Assert.Equal((job, 1), (fast.Current.Value, fast.Current.DeliveryCount));
        }

        var idle = fast.MoveNextAsync().AsTask();
        await renewal.WaitAsync();
        var alsoIdle = slow.MoveNextAsync().AsTask();
        await Broker.WaitForGroupAsync("g", "jobs");
        await Stop.CancelAsync();
        foreach (var waiting in (Task[])[idle, alsoIdle])
            await Assert.ThrowsAsync<OperationCanceledException>(() => waiting);
        Assert.DoesNotContain("not renewed", Logs.Text);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Short_loops_do_not_use_up_the_deliveries_of_waiting_jobs(int jobsPerLoop)
    {
        await Broker.ProduceAsync("t", Numbers(12));
        await Kafka.Admin.SetGroupConfigAsync("g", "share.auto.offset.reset", "earliest");
        var worker = Kafka.CreateShareConsumer<string, string>("g");
        for (var done = 0; done < 12; done += jobsPerLoop)
        {
            await foreach (var job in worker.ConsumeAsync("t", Stop.Token).Take(jobsPerLoop))
            {
                Assert.InRange(job.DeliveryCount ?? 0, 1, 2);
                worker.Accept(job);
            }
        }
    }

    [Fact]
    public async Task Waiting_records_whose_lock_was_lost_are_acquired_again_before_they_are_handed_out()
    {
        await Fill(4, ("share.record.lock.duration.ms", "1000"), ("share.renew.acknowledge.enable", "false"));
        await using var jobs = Kafka
            .CreateShareConsumer<string, string>("g")
            .ConsumeAsync("jobs", Stop.Token)
            .GetAsyncEnumerator();
        Assert.True(await jobs.MoveNextAsync() && await jobs.MoveNextAsync());

        // If the lock expires while the waiting records are being released, the release fails and no renewal follows.
        await TestWait.Until(() =>
            Logs.Text.Contains("share.record.lock.duration.ms") || Logs.Text.Contains(": INVALID_RECORD_STATE")
        );

        // The warning can be about the first record. The second record's lock has expired when another worker gets it.
        await using (var other = Kafka.CreateShareConsumer<string, string>("g"))
            await other.ConsumeAsync("jobs", Stop.Token).FirstAsync(job => job.Offset == jobs.Current.Offset);
        await Broker.ProduceAsync("jobs", "one more");
        var fetch = Broker.Faults.DelayNext("ShareFetch", TimeSpan.FromMilliseconds(1));
        Assert.True(await jobs.MoveNextAsync());
        Assert.Equal(1, fetch.Hits);
    }

    [Fact]
    public void A_lock_is_due_for_renewal_long_before_it_expires()
    {
        var time = new ManualTime();
        var held = new AcquisitionLock(time, time.GetTimestamp(), 30_000);
        time.Advance(11_000);
        Assert.True(held.NeedsRenewal && held.IsHeld);
        held.Renew(time.GetTimestamp(), 30_000);
        Assert.False(held.NeedsRenewal);
        time.Advance(25_000);
        Assert.True(held.IsHeld);
        time.Advance(4_000);
        Assert.False(held.IsHeld);
    }

    [Theory]
    [InlineData(0, 500)]
    [InlineData(125, 8)]
    [InlineData(300_000, 1)]
    public void A_worker_acquires_what_it_finishes_in_a_second(int jobMs, int expected)
    {
        var limit = new AcquireLimit(500);
        for (var fetch = 0; fetch < 10; fetch++)
        {
            for (var left = limit.Next(); left > 0; left--)
                limit.RecordFinished(TimeSpan.FromMilliseconds(jobMs));
        }

        Assert.Equal(expected, limit.Next());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_worker_that_has_chosen_ReadCommitted_reads_only_from_such_a_group(bool usesProperty)
    {
        await Fill(1);
        await using var client = NewClient(options =>
        {
            if (usesProperty)
                options.Properties["isolation.level"] = "read_committed";
            else
                options.Consumer.IsolationLevel = KafkaIsolationLevel.ReadCommitted;
        });
        var worker = client.CreateShareConsumer<string, string>("g");
        Broker.Faults.FailNext("DescribeConfigs", "REQUEST_TIMED_OUT");
        var refused = await Assert.ThrowsAsync<SettingException>(() => FirstJob(worker));
        Assert.Contains("share.isolation.level", refused.Message);

        await Kafka.Admin.SetGroupConfigAsync("g", "share.isolation.level", "read_committed");
        Assert.Equal(1, (await FirstJob(worker)).DeliveryCount);
        Assert.DoesNotContain("IsolationLevel", Logs.Text);
    }

    [Fact]
    public async Task A_worker_that_may_not_read_the_isolation_level_only_warns()
    {
        await Fill(1);
        Broker.Faults.FailNext("DescribeConfigs", "GROUP_AUTHORIZATION_FAILED");
        await FirstJob(
            Kafka.CreateShareConsumer<string, string>("g", options =>
                options.IsolationLevel = KafkaIsolationLevel.ReadCommitted
            )
        );
        Assert.Contains("may not read the group's config", Logs.Text);
    }

    private Task<KafkaRecord<string, string>> FirstJob(IKafkaShareConsumer<string, string> worker) =>
        worker.ConsumeAsync("jobs", Stop.Token).FirstAsync().AsTask();

    private async Task Fill(int count, params (string Name, string Value)[] configs)
    {
        await Kafka.Admin.SetGroupConfigAsync("g", "share.auto.offset.reset", "earliest");
        foreach (var (name, value) in configs)
            await Kafka.Admin.SetGroupConfigAsync("g", name, value);
        await Broker.ProduceAsync("jobs", Numbers(count));
    }
}
