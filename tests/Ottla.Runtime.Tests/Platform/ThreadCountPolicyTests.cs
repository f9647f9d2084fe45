using Ottla.Runtime.Platform.Polling;

namespace Ottla.Runtime.Tests.Platform;

public sealed class ThreadCountPolicyTests
{
    [Theory]
    [InlineData(1, 0)]
    [InlineData(2, 1)]
    [InlineData(16, 4)]
    [InlineData(48, 6)]
    [InlineData(256, 8)]
    public void An_overload_gets_all_processors_within_a_few_periods(int processors, int periods)
    {
        var policy = new ThreadCountPolicy(threadsMin: 1, processors);
        Assert.Equal(processors, Offer(policy, demand: 1_000, periods));
        Assert.Equal(processors, Offer(policy, demand: 1_000, periods: 100));
    }

    [Theory]
    [InlineData(0.0, 1)]
    [InlineData(0.7, 1)]
    [InlineData(1.2, 2)]
    [InlineData(6.0, 8)]
    [InlineData(14.0, 16)]
    public void A_steady_load_keeps_the_threads_that_it_needs(double demand, int expected)
    {
        var policy = new ThreadCountPolicy(threadsMin: 1, threadsMax: 16);
        Offer(policy, demand: 1_000, periods: 10);
        for (var round = 0; round < 10; round++)
            Assert.Equal(expected, Offer(policy, demand, ThreadCountPolicy.RememberedPeriods));
    }

    [Fact]
    public void A_short_pause_of_the_load_ends_no_thread()
    {
        var policy = new ThreadCountPolicy(threadsMin: 1, threadsMax: 16);
        Offer(policy, demand: 1_000, periods: 10);
        Assert.Equal(16, Offer(policy, demand: 0, ThreadCountPolicy.RememberedPeriods - 1));
    }

    /// <summary>Offers work for this many threads, and returns the number of threads afterwards.</summary>
    private static int Offer(ThreadCountPolicy policy, double demand, int periods)
    {
        for (var period = 0; period < periods; period++)
            policy.EndPeriod(load: Math.Min(demand, policy.ThreadCount));
        return policy.ThreadCount;
    }
}
