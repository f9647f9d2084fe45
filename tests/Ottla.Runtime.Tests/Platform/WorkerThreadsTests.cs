using Ottla.Runtime.Platform;

namespace Ottla.Runtime.Tests.Platform;

public sealed class WorkerThreadsTests
{
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(60);

    [Fact]
    public void Blocked_work_never_keeps_other_work_from_a_free_thread()
    {
        var threads = new WorkerThreads("test", threadsMax: 4);
        for (var round = 0; round < 200; round++)
        {
            var started = new CountdownEvent(4);
            var released = new ManualResetEventSlim();
            for (var i = 0; i < 4; i++)
                threads.Post(Block);
            Assert.True(started.Wait(_timeout));
            Assert.False(threads.TryPost(Block));
            released.Set();

            void Block()
            {
                started.Signal();
                released.Wait();
            }
        }

        threads.StopWhenIdle();
    }

    [Fact]
    public void All_work_runs_also_if_the_threads_retire_meanwhile()
    {
        var threads = new WorkerThreads("test", threadsMax: 3);
        var left = new CountdownEvent(5_000);
        Parallel.For(0, left.InitialCount, number =>
        {
            if (number == 2_000)
                threads.StopWhenIdle();
            threads.Post(() => left.Signal());
        });
        Assert.True(left.Wait(_timeout));
    }

    [Fact]
    public void Work_runs_although_the_system_refuses_threads()
    {
        var isRefused = true;
        var threads = new WorkerThreads("test", threadsMax: 4) { StartThread = StartUnlessRefused };
        Assert.False(threads.TryPost(() => Assert.Fail("Refused work must not run.")));

        var left = new CountdownEvent(100);
        for (var i = 0; i < left.InitialCount; i++)
            threads.Post(() => left.Signal());
        Assert.True(left.Wait(_timeout));

        isRefused = false;
        var ran = new ManualResetEventSlim();
        Assert.True(threads.TryPost(ran.Set));
        Assert.True(ran.Wait(_timeout));
        threads.StopWhenIdle();

        void StartUnlessRefused(Thread thread)
        {
            if (isRefused)
                throw new InsufficientMemoryException();
            thread.UnsafeStart();
        }
    }

    [Fact]
    public void All_pools_together_stay_within_the_limit_on_processes()
    {
        var limit = new ThreadLimit(workerThreadsMax: 1);
        var first = new WorkerThreads("first", threadsMax: 4) { Limit = limit };
        var second = new WorkerThreads("second", threadsMax: 4) { Limit = limit };
        var released = new ManualResetEventSlim();
        Assert.True(first.TryPost(released.Wait));
        Assert.False(second.TryPost(released.Wait));

        released.Set();
        first.StopWhenIdle();
        Assert.True(SpinWait.SpinUntil(() => second.TryPost(released.Wait), _timeout));
        second.StopWhenIdle();
    }

    [Theory]
    [InlineData(1_024, 501)]
    [InlineData(100, 39)]
    [InlineData(10, 4)]
    public void The_limit_leaves_threads_for_the_runtime(int available, int expected) =>
        Assert.Equal(expected, ThreadLimit.ThreadsOfEachKind(available));

    [Fact]
    public void A_signal_is_kept_for_one_wait()
    {
        var signal = new WakeSignal();
        signal.Release();
        Assert.True(signal.Wait(_timeout));
        Assert.False(signal.Wait(TimeSpan.Zero));
    }
}
