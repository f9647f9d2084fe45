namespace Ottla.Client.Tests.Typed;

public sealed class ShutdownBudgetTests
{
    [Fact]
    public void Closes_share_the_time_that_they_wait_during_a_shutdown()
    {
        var (time, timeout) = (new ManualTime(), TimeSpan.FromSeconds(20));
        var budget = new ShutdownBudget(time);
        using (budget.CountWaitTime())
            time.Advance(9_000);
        budget.Begin();
        time.Advance(9_000);
        Assert.Equal(timeout, budget.RemainingOf(timeout));
        using (budget.CountWaitTime())
        using (budget.CountWaitTime())
            time.Advance(15_000);
        Assert.Equal(5, budget.RemainingOf(timeout).TotalSeconds);
        using (budget.CountWaitTime())
            time.Advance(5_000);
        Assert.Equal(0.5, budget.RemainingOf(timeout).TotalSeconds);
        using (budget.CountWaitTime())
            time.Advance(5_000);
        Assert.Equal(TimeSpan.Zero, budget.RemainingOf(timeout));
    }
}
