using System.Text;
using Ottla.Log.Compaction;

namespace Ottla.Log.Tests.Compaction;

public sealed class CleanerComponentTests
{
    private static readonly KeyHash Hash = new(1, 2);

    [Fact]
    public void The_hash_is_SipHash_with_128_bits()
    {
        var hash = new KeyHash(0x0706050403020100, 0x0f0e0d0c0b0a0908);

        // Reference vectors of SipHash's authors: the empty input, and the bytes 0 to 14.
        Assert.Equal("A3817F04BA25A8E66DF67214C7550293", Text(hash.Of([])));
        Assert.Equal(
            "5493E99933B0A8117E08EC0F97CFC3D9",
            Text(hash.Of([.. Enumerable.Range(0, 15).Select(i => (byte)i)]))
        );

        static string Text(UInt128 value)
        {
            var bytes = new byte[16];
            BitConverter.TryWriteBytes(bytes, (ulong)value);
            BitConverter.TryWriteBytes(bytes.AsSpan(8), (ulong)(value >> 64));
            return Convert.ToHexString(bytes);
        }
    }

    [Fact]
    public void The_map_knows_the_latest_offset_of_every_key_however_often_it_grew()
    {
        using var map = new OffsetMap(8 << 20, 0.9, Hash, Ledgers.Unlimited());
        for (var i = 0; i < 150_000; i++)
            Assert.True(map.TryPut(Key(i % 100_000), i));
        Assert.Equal(100_000, map.Count);
        for (var i = 0; i < 100_000; i++)
            Assert.Equal(i < 50_000 ? 100_000 + i : i, map.GetLatestOffset(Key(i)));
        Assert.Equal(-1, map.GetLatestOffset(Key(-1)));
        Assert.InRange(map.Bytes, 100_000 * 24, 8 << 20);
    }

    [Fact]
    public void A_map_stops_growing_when_other_buffers_have_used_up_the_budget()
    {
        var memory = Ledgers.OfHeap(48 << 20);
        memory.AddHeldBytes(30 << 20);

        using (var map = new OffsetMap(12 << 20, 0.9, Hash, memory))
        {
            for (var i = 0; map.TryPut(Key(i), i); i++)
                Assert.InRange(map.Bytes, 1, 2 << 20);
            Assert.False(memory.HasRoomFor(2 << 20));
        }

        Assert.True(memory.HasRoomFor(2 << 20));
    }

    [Fact]
    public void A_map_that_doubles_stays_within_its_bytes()
    {
        const int bytesMax = 2_000_003,
            headerBytes = 64;
        using var map = new OffsetMap(bytesMax, 0.9, Hash, Ledgers.Unlimited());
        long table = 0;
        for (var isTaken = true; isTaken; )
        {
            var key = Key(map.Count);
            var bytes = map.Bytes;
            var larger = Allocations.Of(() => isTaken = map.TryPut(key, 0));
            if (map.Bytes == bytes)
                continue;
            Assert.InRange(table + larger, 0, bytesMax + (2 * (headerBytes + Allocations.ErrorBytesMax)));
            table = larger;
        }

        Assert.InRange(table, bytesMax / 2, bytesMax);
    }

    [Fact]
    public void A_full_map_rejects_new_keys_but_updates_existing_ones()
    {
        using var map = new OffsetMap(100_000, 0.5, Hash, Ledgers.Unlimited());
        var count = 0;
        while (map.TryPut(Key(count), count))
            count++;
        Assert.InRange(count, 1000, 100_000 / 24 / 2);
        Assert.Equal(count, map.Count);
        Assert.True(map.TryPut(Key(0), 7_000));
        Assert.Equal((7_000L, -1L), (map.GetLatestOffset(Key(0)), map.GetLatestOffset(Key(count))));
    }

    [Theory]
    [InlineData(double.NaN)]
    [InlineData(-1)]
    [InlineData(double.MaxValue)]
    public void A_lookup_of_a_missing_key_terminates_with_any_load_factor(double loadFactor)
    {
        using var map = new OffsetMap(1, loadFactor, Hash, Ledgers.Unlimited());
        for (var i = 0; map.TryPut(Key(i), i); i++)
        {
            // Fill the map.
        }

        Assert.Equal(-1, map.GetLatestOffset(Key(-5)));
    }

    [Fact]
    public void Adjacent_segments_are_grouped_while_bytes_indexes_and_offsets_fit()
    {
        Assert.Equal(3, Length(new(0, 10, 30, 8, 12), new(10, 20, 30, 8, 12), new(20, 30, 40, 8, 12)));
        Assert.Equal(2, Length(new(0, 10, 30, 8, 12), new(10, 20, 70, 8, 12), new(20, 30, 1, 8, 12)));
        Assert.Equal(1, Length(new(0, 10, 30, 60, 12), new(10, 20, 30, 60, 12)));
        Assert.Equal(1, Length(new(0, 10, 30, 8, 60), new(10, 20, 30, 8, 60)));
        Assert.Equal(2, Length(new(5, 10, 30, 8, 12), new(10, 6L + int.MaxValue, 30, 8, 12)));
        Assert.Equal(1, Length(new(5, 10, 30, 8, 12), new(10, 7L + int.MaxValue, 30, 8, 12)));
        Assert.Equal(1, Length(new SegmentSize(0, 10, 1000, 8, 12)));

        static int Length(params SegmentSize[] segments) =>
            SegmentGroups.CountSegmentsInGroup(segments, 0, segmentBytesMax: 100, indexBytesMax: 100);
    }

    [Fact]
    public void The_throttle_delay_follows_the_rate_and_decreases_with_time()
    {
        var throttle = new CleanerThrottle(0);
        Assert.Equal(500, throttle.Charge(500, 1000, 0));
        Assert.Equal(400, throttle.Charge(0, 1000, 100));
        Assert.Equal(4000, throttle.Charge(0, 100, 100));
        Assert.Equal(0, throttle.Charge(0, double.MaxValue, 101));
        Assert.Equal(long.MaxValue, throttle.Charge(long.MaxValue, 0, 101));
        Assert.True(throttle.Charge(0, double.NaN, 50) >= 0);
    }

    private static byte[] Key(int number) => Encoding.UTF8.GetBytes($"key {number}");
}
