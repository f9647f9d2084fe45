using Ottla.Runtime.Platform;

namespace Ottla.Runtime.Tests.Platform;

public sealed class CollectionPausesTests
{
    [Fact]
    public void Real_collections_are_seen_without_a_timer()
    {
        using var pauses = new CollectionPauses(_ => { });

        GC.Collect();
        GC.WaitForPendingFinalizers();

        Assert.True(pauses.Longest > TimeSpan.Zero);
    }

    [Fact]
    public void Only_a_long_pause_is_reported()
    {
        List<CollectionPause> reported = [];
        using var pauses = new CollectionPauses(reported.Add);
        pauses.Dispose();

        pauses.Record(TimeSpan.FromMilliseconds(1432), generation: 2, heapBytes: 1 << 30);
        pauses.Record(TimeSpan.FromMilliseconds(60), generation: 1, heapBytes: 1 << 30);

        Assert.Equal(1432, Assert.Single(reported).Duration.TotalMilliseconds);
        Assert.Equal(reported[0], pauses.LastLongPause);
        Assert.Equal(reported[0].Duration, pauses.Longest);
    }
}
