using Ottla.Log.Handles;
using Ottla.Runtime.Files;

namespace Ottla.Log.Tests.Handles;

public sealed class BusyPartitionTests
{
    [Fact]
    public void The_cache_grows_for_busy_files_and_closes_them_once_they_are_idle()
    {
        using var cache = new FileCache(new MemoryFileSystem(), handlesMax: 100) { IdleHandlesMax = 2 };
        var slots = Enumerable.Range(0, 10).Select(number => new FileSlot(new("/"), number, ".log")).ToList();
        slots.ForEach(Use);
        Assert.Equal(2, cache.Count);
        for (var round = 0; round < 5; round++)
            slots.ForEach(Use);
        cache.CloseIdle(nowMs: 30_000);
        Assert.Equal(10, cache.Count);
        slots[..4].ForEach(Use);
        cache.CloseIdle(nowMs: 60_000);
        Assert.Equal(4, cache.Count);

        void Use(FileSlot slot) => cache.Acquire(slot, OpenFor.WritingOrCreating).Dispose();
    }

    [Fact]
    public void Several_readers_at_the_tail_find_their_batches_without_reading_a_file()
    {
        var reads = 0;
        var fixture = new LogFixture(before: call => reads += call.Operation == FileOperation.Read ? 1 : 0);
        fixture.ChecksCaches = false;
        var log = fixture.Create();
        log.AppendOne(Batches.Of("first"));
        log.Values();
        for (var i = 0; i < 3; i++)
            log.AppendOne(Batches.Of("next"));
        reads = 0;
        var slices = Enumerable
            .Range(0, 3)
            .Select(_ => log.Read(new(2), 1 << 20, new HighWatermark(new(3)), true))
            .ToList();
        Assert.Equal(0, reads);
        Assert.All(slices, slice => Assert.Equal(2, Assert.Single(Batches.Headers(slice.Bytes())).BaseOffset.Value));
    }
}
