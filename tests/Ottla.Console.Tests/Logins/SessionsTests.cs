using Microsoft.Extensions.Time.Testing;
using Ottla.Console.Logins;

namespace Ottla.Console.Tests.Logins;

public sealed class SessionsTests
{
    private const int EightHoursMs = 8 * 3_600_000;

    private readonly FakeTimeProvider _time = new(DateTimeOffset.UnixEpoch);
    private readonly SessionStore _sessions;

    public SessionsTests() => _sessions = new SessionStore(_time);

    [Fact]
    public void A_session_ends_at_logout_or_after_eight_idle_hours()
    {
        var (used, idle) = (Begin("alice"), Begin("bob"));
        _time.SetUtcNow(DateTimeOffset.FromUnixTimeMilliseconds(EightHoursMs));
        Assert.Equal("alice", UserOf(used));
        _time.Advance(TimeSpan.FromMilliseconds(1));
        Assert.Equal(("alice", null), (UserOf(used), UserOf(idle)));
        _sessions.End(used);
        Assert.Null(UserOf(used));
    }

    [Fact]
    public void The_wall_clock_neither_ends_nor_prolongs_a_session()
    {
        var time = new ManualTime();
        var sessions = new SessionStore(time);
        var token = sessions.Begin(new("alice", null!, null));
        time.WallClockShift = TimeSpan.FromDays(1);
        Assert.NotNull(sessions.Find(token));
        time.WallClockShift = TimeSpan.Zero;
        time.Advance(EightHoursMs + 1);
        Assert.Null(sessions.Find(token));
    }

    [Fact]
    public void At_the_limit_the_user_with_the_most_sessions_loses_the_oldest()
    {
        var first = Begin("first");
        _time.SetUtcNow(DateTimeOffset.FromUnixTimeMilliseconds(1));
        var second = Begin("more");
        _time.SetUtcNow(DateTimeOffset.FromUnixTimeMilliseconds(2));
        for (var at = 0; at < 999; at++)
            Begin("more");
        Assert.Equal(("first", null), (UserOf(first), UserOf(second)));
    }

    private string Begin(string user) => _sessions.Begin(new(user, null!, null));

    private string? UserOf(string token) => _sessions.Find(token)?.User;
}
