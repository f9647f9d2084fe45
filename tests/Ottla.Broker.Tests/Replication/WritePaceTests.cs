using Ottla.Broker.Replication;

namespace Ottla.Broker.Tests.Replication;

public sealed class WritePaceTests
{
    private readonly ManualTime _time = new();
    private SlowWritePredictor _pace;

    [Theory]
    [InlineData(20)]
    [InlineData(200)]
    public void A_single_stall_is_cleared_by_sixteen_fast_writes(int ms)
    {
        Write(ms);
        Assert.Equal(16, FastWritesUntilTrusted());
    }

    [Fact]
    public void A_repeated_stall_needs_more_fast_writes_until_the_hold_down_has_expired()
    {
        foreach (var series in new[] { 16, 64, 256 })
        {
            Write(ms: 20);
            Assert.Equal(series, FastWritesUntilTrusted());
        }

        _time.Advance(TimeSpan.FromSeconds(2));
        Write(ms: 20);
        Assert.Equal(16, FastWritesUntilTrusted());
    }

    [Theory]
    [InlineData(50, 0, 1)]
    [InlineData(50, 15, 1)]
    [InlineData(50, 100, 3)]
    [InlineData(50, 1_000, 4)]
    [InlineData(100, 0, 1)]
    [InlineData(100, 100, 2)]
    [InlineData(100, 9_000, 2)]
    public void A_disk_that_keeps_stalling_is_considered_fast_before_only_a_few_stalls(
        int stallMs,
        int fastWritesBetween,
        int expectedUnpredicted
    )
    {
        var unpredicted = 0;
        for (var stall = 0; stall < 20; stall++)
        {
            if (!_pace.IsSlow(_time))
                unpredicted++;
            Write(stallMs);
            for (var count = 0; count < fastWritesBetween; count++)
                Write(ms: 1);
        }

        Assert.Equal(expectedUnpredicted, unpredicted);
    }

    [Fact]
    public void A_short_stall_does_not_shorten_the_hold_down_of_a_long_one()
    {
        Write(ms: 500);
        Write(ms: 10);
        _time.Advance(TimeSpan.FromSeconds(9));
        Assert.True(_pace.IsSlow(_time));
    }

    private void Write(int ms)
    {
        var started = _time.GetTimestamp();
        _time.Advance(TimeSpan.FromMilliseconds(ms));
        _pace.RecordWrite(started, bytes: 1, hasAppended: true, _time);
    }

    private int FastWritesUntilTrusted()
    {
        var count = 0;
        for (; _pace.IsSlow(_time) && count < 10_000; count++)
            Write(ms: 0);
        return count;
    }
}
