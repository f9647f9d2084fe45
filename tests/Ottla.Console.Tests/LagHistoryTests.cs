using Microsoft.Extensions.Time.Testing;
using Ottla.Console.Groups;

namespace Ottla.Console.Tests;

public sealed class LagHistoryTests
{
    private readonly FakeTimeProvider _time = new(DateTimeOffset.UnixEpoch);
    private readonly LagHistory _history;

    public LagHistoryTests() => _history = new LagHistory(_time);

    [Fact]
    public void Sampling_continues_after_the_clock_is_set_back()
    {
        var time = new ManualTime { WallClockShift = TimeSpan.FromDays(1) };
        var history = new LagHistory(time);
        history.Add("g", 7);
        time.WallClockShift = TimeSpan.Zero;
        history.Add("g", 3);
        Assert.Equal([3L], history.Add("g", lag: null).Select(point => point[1]));
    }

    [Fact]
    public void History_starts_with_the_first_sample_and_drops_points_after_an_hour()
    {
        Assert.Equal(
            [
                [0L, 7L],
                [0L, 7L],
            ],
            _history.Add("g", 7)
        );
        _time.SetUtcNow(DateTimeOffset.FromUnixTimeMilliseconds(10_000));
        Assert.Equal(
            [
                [0L, 7L],
                [10_000L, 3L],
                [10_000L, 3L],
            ],
            _history.Add("g", 3)
        );
        _time.SetUtcNow(DateTimeOffset.FromUnixTimeMilliseconds(3_605_000));
        Assert.Equal(
            [
                [10_000L, 3L],
                [3_605_000L, 0L],
                [3_605_000L, 0L],
            ],
            _history.Add("g", 0)
        );
    }

    [Fact]
    public void An_unknown_lag_adds_no_point()
    {
        Assert.Empty(_history.Add("g", null));
        _history.Add("g", 7);
        Assert.Equal(
            [
                [0L, 7L],
            ],
            _history.Add("g", null)
        );
    }

    [Fact]
    public void Frequent_requests_do_not_add_extra_points()
    {
        for (var sample = 0; sample < 50; sample++)
        {
            _history.Add("g", 1);
            _time.Advance(TimeSpan.FromMilliseconds(100));
        }

        Assert.Equal(2, _history.Add("g", 1).Length - 1);
    }
}
