using Ottla.Protocol.Primitives;

namespace Ottla.Log.Tests.Directories;

/// <summary>A change of the wall clock neither delays a log directory's work nor brings it forward.</summary>
public sealed class WallClockTests
{
    private static readonly TimeSpan Error = TimeSpan.FromDays(2);

    private readonly DirectoriesFixture _node = new();

    [Fact]
    public void Retention_by_size_and_checkpoints_continue_after_the_clock_is_set_back()
    {
        _node.Settings = _node.Settings with { SegmentBytes = 200, RetentionBytes = 300 };
        var directories = _node.Start();
        var hosted = _node.Log(directories, 0);
        WhileClockIsAhead(() => directories.Tick());
        for (var i = 0; i < 9; i++)
            hosted.Log.AppendOne(Batches.Of(new string('x', 60)));
        hosted.HighWatermark = hosted.Log.LogEndOffset;

        _node.Advance(_node.Options.RetentionCheckIntervalMs);
        directories.Tick();

        Assert.True(hosted.Log.LogStartOffset > Offset.Zero);
        Assert.Equal("0\n1\nweather 0 9\n", _node.Text("/a/replication-offset-checkpoint"));
        Assert.NotEqual("0\n1\nweather 0 0\n", _node.Text("/a/recovery-point-offset-checkpoint"));
    }

    [Fact]
    public void Flush_ms_applies_after_the_clock_is_set_back()
    {
        _node.Settings = _node.Settings with { FlushMs = 3_000 };
        var log = _node.Log(_node.Start(), 0).Log;
        log.AppendOne(Batches.Of("one"));
        WhileClockIsAhead(log.Flush);
        log.AppendOne(Batches.Of("two"));

        Assert.False(log.FlushIfDue());
        _node.Advance(3_000);
        Assert.True(log.FlushIfDue());
    }

    [Theory]
    [InlineData(-2)]
    [InlineData(2)]
    public void A_file_is_deleted_after_its_delay_whatever_the_wall_clock_shows(int shiftDays)
    {
        var deletions = _node.Start().All[0].Deletions;
        _node.Disk.CreateDirectory("/a/old");
        deletions.Add("/a/old", isDirectory: true, delayMs: 60_000);
        _node.Clock.WallClockShift = TimeSpan.FromDays(shiftDays);

        _node.Advance(59_999);
        Assert.Equal(0, deletions.RunDue());
        _node.Advance(1);
        Assert.Equal(1, deletions.RunDue());
    }

    [Fact]
    public void A_clock_that_is_ahead_does_not_lift_the_throttle_of_the_cleaner()
    {
        var cleaner = _node.Start().Cleaner;
        cleaner.Options = cleaner.Options with { BytesPerSecondMax = 1_000 };
        cleaner.RecordIoAndGetWaitMs(5_000);

        _node.Clock.WallClockShift = Error;

        Assert.Equal((5_000, 0), (cleaner.WaitMs, cleaner.SinceLastLookMs));
    }

    [Fact]
    public void A_clock_that_is_ahead_does_not_expire_an_active_producer()
    {
        var log = _node.Log(_node.Start(), 0).Log;
        log.AppendOne(Batches.From(1, 0, 0, "a"));

        _node.Clock.WallClockShift = Error;

        Assert.Equal(0, log.ExpireProducers());
    }

    [Fact]
    public void A_producer_that_wrote_while_the_clock_was_ahead_expires_in_time()
    {
        var log = _node.Log(_node.Start(), 0).Log;
        WhileClockIsAhead(() => log.AppendOne(Batches.From(1, 0, 0, "a")));

        _node.Advance(_node.Settings.ProducerIdExpirationMs);

        Assert.Equal(1, log.ExpireProducers());
    }

    private void WhileClockIsAhead(Action action)
    {
        _node.Clock.WallClockShift = Error;
        action();
        _node.Clock.WallClockShift = TimeSpan.Zero;
    }
}
