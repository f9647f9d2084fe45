using Ottla.Runtime.Platform;
using Ottla.TestSupport.Processes;

namespace Ottla.Runtime.Tests.Platform;

public sealed class CollectionPausesTests
{
    private readonly ManualTime _time = new();
    private readonly List<CollectionPause> _reported = [];

    [Fact]
    public Task Real_collections_are_seen_without_a_timer() =>
        OwnProcess.Run(() =>
        {
            using var pauses = new CollectionPauses(_time, _ => { });

            GC.Collect();
            GC.WaitForPendingFinalizers();

            Assert.True(pauses.RecentLongest > TimeSpan.Zero);
        });

    [Fact]
    public Task Refresh_sees_a_collection_that_no_finalizer_has_reported() =>
        OwnProcess.Run(() =>
        {
            GC.Collect();
            using var pauses = new CollectionPauses(_time, _ => { });

            pauses.Refresh();

            Assert.True(pauses.RecentLongest > TimeSpan.Zero);
        });

    [Fact]
    public void Only_a_long_pause_is_reported()
    {
        var pauses = WithoutRealCollections();

        Record(pauses, 1432);
        Record(pauses, 60);

        Assert.Equal(1432, Assert.Single(_reported).Duration.TotalMilliseconds);
    }

    [Fact]
    public void A_shorter_pause_does_not_hide_one_that_can_cause_a_demotion()
    {
        var pauses = WithoutRealCollections();

        Record(pauses, 1600);
        Record(pauses, 250);

        Assert.Equal(1600, pauses.LastSilencingPause?.Duration.TotalMilliseconds);
    }

    [Theory]
    [InlineData(0, 700)]
    [InlineData(60, 700)]
    [InlineData(61, 30)]
    [InlineData(3600, 30)]
    public void The_longest_pause_is_kept_for_at_least_a_minute(int secondsLater, int expectedMs)
    {
        var pauses = WithoutRealCollections();
        _time.Advance(TimeSpan.FromSeconds(59));
        Record(pauses, 700);

        _time.Advance(TimeSpan.FromSeconds(secondsLater));
        Record(pauses, 30);

        Assert.Equal(expectedMs, pauses.RecentLongest.TotalMilliseconds);
    }

    private static void Record(CollectionPauses pauses, int milliseconds) =>
        pauses.Record(TimeSpan.FromMilliseconds(milliseconds), generation: 2, heapBytes: 1 << 30);

    private CollectionPauses WithoutRealCollections()
    {
        var pauses = new CollectionPauses(_time, _reported.Add);
        pauses.Dispose();
        return pauses;
    }
}
