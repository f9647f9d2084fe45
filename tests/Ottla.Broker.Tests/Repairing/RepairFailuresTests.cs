using Ottla.Broker.Repairing;

namespace Ottla.Broker.Tests.Repairing;

public sealed class RepairFailuresTests
{
    [Theory]
    [InlineData("fail fail", false)]
    [InlineData("fail fail fail", true)]
    [InlineData("fail pause fail pause fail", false)]
    [InlineData("restart pause fail pause fail pause fail", false)]
    [InlineData("restart pause restart pause restart", true)]
    [InlineData("restart pause restart pause restart pause", false)]
    [InlineData("restart pause fail pause restart pause fail pause restart", true)]
    public void A_repair_is_blocked_by_failures_in_a_row_or_by_restarts(string attempts, bool isBlocked)
    {
        RepairFailures failures = default;

        foreach (var attempt in attempts.Split(' '))
            failures = attempt == "pause" ? failures.AfterProgress() : failures.AfterFailure(attempt == "restart");

        Assert.Equal(isBlocked, failures.IsBlocked);
    }

    [Fact]
    public void A_blocked_segment_does_not_hide_that_a_later_one_starts_over()
    {
        var blocked = RepairResult.AttemptFinished.FollowedBy(new RepairResult("broker 3 is offline"));

        var result = blocked.FollowedBy(RepairResult.NoSpace).FollowedBy(RepairResult.AttemptFinished);

        Assert.Equal(new RepairResult("broker 3 is offline") { StartsOver = true }, result);
    }
}
