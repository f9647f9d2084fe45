using System.Net;
using Microsoft.Extensions.Time.Testing;
using Ottla.Console.Logins;

namespace Ottla.Console.Tests.Logins;

public sealed class LoginRateLimiterTests
{
    private static readonly IPAddress FailingAddress = IPAddress.Parse("10.0.0.1"),
        OtherAddress = IPAddress.Parse("10.0.0.2");

    private readonly FakeTimeProvider _time = new(DateTimeOffset.UnixEpoch);
    private readonly LoginRateLimiter _limiter;

    public LoginRateLimiterTests() => _limiter = new LoginRateLimiter(_time);

    [Fact]
    public void After_five_wrong_passwords_an_address_waits_for_a_minute_before_each_further_one()
    {
        for (var attempt = 0; attempt < 5; attempt++)
        {
            Assert.Equal(TimeSpan.Zero, _limiter.RemainingDelay(FailingAddress));
            _limiter.RecordFailure(FailingAddress, "admin");
        }

        Assert.Equal(
            (TimeSpan.FromMinutes(1), TimeSpan.Zero),
            (_limiter.RemainingDelay(FailingAddress), _limiter.RemainingDelay(OtherAddress))
        );
        _time.SetUtcNow(DateTimeOffset.FromUnixTimeMilliseconds(60_000));
        Assert.Equal(TimeSpan.Zero, _limiter.RemainingDelay(FailingAddress));
        _limiter.RecordFailure(FailingAddress, "admin");
        Assert.Equal(TimeSpan.FromMinutes(1), _limiter.RemainingDelay(FailingAddress));
    }

    [Fact]
    public void A_clock_that_is_set_back_does_not_prolong_the_wait()
    {
        var time = new ManualTime();
        var limiter = new LoginRateLimiter(time);
        for (var attempt = 0; attempt < 5; attempt++)
            limiter.RecordFailure(FailingAddress, "admin");
        time.WallClockShift = TimeSpan.FromDays(-1);
        Assert.Equal(TimeSpan.FromMinutes(1), limiter.RemainingDelay(FailingAddress));
    }

    [Fact]
    public void The_failure_count_resets_after_a_successful_login_or_an_hour()
    {
        for (var attempt = 0; attempt < 5; attempt++)
            _limiter.RecordFailure(FailingAddress, "admin");
        _limiter.RecordSuccess(FailingAddress, "admin");
        Assert.Equal(TimeSpan.Zero, _limiter.RemainingDelay(FailingAddress));
        for (var attempt = 0; attempt < 5; attempt++)
            _limiter.RecordFailure(FailingAddress, "admin");
        _time.SetUtcNow(DateTimeOffset.FromUnixTimeMilliseconds(3_600_000));
        _limiter.RecordFailure(FailingAddress, "admin");
        Assert.Equal(TimeSpan.Zero, _limiter.RemainingDelay(FailingAddress));
    }

    [Fact]
    public void A_successful_login_does_not_reset_failures_for_another_user()
    {
        for (var attempt = 0; attempt < 5; attempt++)
        {
            _limiter.RecordFailure(FailingAddress, "admin");
            _limiter.RecordFailure(FailingAddress, "alice");
            _limiter.RecordSuccess(FailingAddress, "alice");
            _limiter.RecordSuccess(FailingAddress, "alice");
        }

        Assert.Equal(TimeSpan.FromMinutes(1), _limiter.RemainingDelay(FailingAddress));
    }

    [Fact]
    public void All_addresses_in_an_IPv6_network_share_one_limit()
    {
        for (var attempt = 0; attempt < 5; attempt++)
            _limiter.RecordFailure(IPAddress.Parse($"2001:db8::{attempt + 1}"), "admin");
        Assert.Equal(TimeSpan.FromMinutes(1), _limiter.RemainingDelay(IPAddress.Parse("2001:db8::ffff")));
        Assert.Equal(TimeSpan.Zero, _limiter.RemainingDelay(IPAddress.Parse("2001:db8:0:1::1")));
    }
}
