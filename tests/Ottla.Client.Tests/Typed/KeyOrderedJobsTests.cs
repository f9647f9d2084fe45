using Ottla.Client.Consuming;
using Ottla.Protocol.Primitives;

namespace Ottla.Client.Tests.Typed;

public sealed class KeyOrderedJobsTests
{
    private const int Window = 10;

    private static readonly TopicPartition Partition = new("t", 0);

    [Fact]
    public void Any_schedule_keeps_the_order_of_keys_within_the_window_and_drains_to_a_prefix()
    {
        for (var seed = 0; seed < 200; seed++)
        {
            var random = new Random(seed);
            var keys = random.GetString("aaabcd", 60);
            var (jobs, running, done) = (Jobs(keys), new List<ParallelJob>(), new HashSet<int>());
            for (var stopAt = random.Next(1, 20); !jobs.IsDrained([Partition]); )
            {
                running.AddRange(StartAll(jobs));
                Assert.InRange(running.Count, 1, 3);
                var job = running[random.Next(running.Count)];
                var offset = (int)job.Record.Offset.Value;
                Assert.InRange(offset - Position(jobs), 0, Window - 1);
                Assert.DoesNotContain(Enumerable.Range(0, offset), earlier =>
                    keys[earlier] == keys[offset] && !done.Contains(earlier)
                );
                running.Remove(job);
                done.Add(offset);
                jobs.EndJob(job, hasSucceeded: true);
                Assert.Equal(Enumerable.Range(0, 61).Except(done).First(), Position(jobs));
                if (done.Count == stopAt)
                    jobs.Stop([Partition], runsOvertaken: true);
            }

            Assert.Equal(Enumerable.Range(0, done.Count), done.Order());
        }
    }

    [Fact]
    public void A_full_partition_refuses_records_while_another_accepts_them()
    {
        var jobs = Jobs(new string('a', Window));
        Assert.Equal((false, true), (jobs.Accepts(Partition), jobs.Accepts(new("t", 1))));
    }

    [Fact]
    public void A_paused_partition_starts_nothing_and_does_not_delay_a_drain()
    {
        var jobs = Jobs("aab");
        var running = StartAll(jobs);
        jobs.SetPaused([Partition]);
        foreach (var job in running)
            jobs.EndJob(job, hasSucceeded: true);
        Assert.Empty(StartAll(jobs));
        Assert.True(jobs.IsDrained([Partition]));
        jobs.SetPaused([]);
        Assert.Equal(1, Assert.Single(StartAll(jobs)).Index);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, true)]
    [InlineData(true, false)]
    public void The_earlier_seek_wins_when_two_handlers_seek_to_their_records(bool isFirstByTime, bool isSecondByTime)
    {
        var jobs = Jobs("ab");
        foreach (var (job, isByTime) in StartAll(jobs).Zip([isFirstByTime, isSecondByTime]))
        {
            jobs.RequestSeek(Partition, isByTime ? StartAt.Time(job.Index) : StartAt.At(job.Record.Offset));
            Assert.Empty(jobs.ReadySeeks());
            jobs.EndJob(job, hasSucceeded: true);
            Assert.Equal(0, Position(jobs));
        }

        Assert.Equal(isSecondByTime ? StartAt.Time(0) : StartAt.At(Offset.Zero), jobs.ReadySeeks()[Partition]);
    }

    [Fact]
    public void A_seek_that_a_stop_interrupts_commits_no_overtaken_record()
    {
        var jobs = Jobs("aab");
        var running = StartAll(jobs);
        jobs.RequestSeek(Partition, StartAt.Latest);
        jobs.Stop([Partition], runsOvertaken: false);
        foreach (var job in running)
            jobs.EndJob(job, hasSucceeded: true);
        Assert.Empty(StartAll(jobs));
        Assert.Empty(jobs.ReadySeeks());
        Assert.Equal(0, Position(jobs));
    }

    private static long Position(KeyOrderedScheduler jobs) => jobs.FirstUnfinishedOffsets()[Partition].Value;

    private static KeyOrderedScheduler Jobs(string keys)
    {
        var jobs = new KeyOrderedScheduler(new() { MaxConcurrency = 3, MaxInFlight = Window });
        foreach (var (offset, key) in keys.Index())
            jobs.Add(new ConsumedRecord("t", 0, new Offset(offset)) { Key = new[] { (byte)key } }, () =>
                Task.CompletedTask
            );
        return jobs;
    }

    private static List<ParallelJob> StartAll(KeyOrderedScheduler jobs)
    {
        var started = new List<ParallelJob>();
        while (jobs.StartNextJob() is { } job)
            started.Add(job);
        return started;
    }
}
