using Ottla.Chaos.Runs;

namespace Ottla.Chaos.Tests;

public sealed class WatchdogTests
{
    private static readonly Task _never = new TaskCompletionSource().Task;
    private static readonly Task _done = Task.CompletedTask;

    [Fact]
    public void A_run_that_ends_has_no_finding() => Assert.Null(Watchdog.Wait(_done, _done, () => _done, TimeSpan.Zero));

    [Fact]
    public void A_client_that_never_closes_is_a_finding() =>
        Assert.Contains("has not closed", Watchdog.Wait(_never, _done, () => _done, TimeSpan.Zero), StringComparison.Ordinal);

    [Fact]
    public void A_client_that_blocks_the_thread_of_all_clients_is_a_finding() =>
        Assert.Contains("has blocked", Watchdog.Wait(_never, _never, () => _never, TimeSpan.Zero), StringComparison.Ordinal);
}
