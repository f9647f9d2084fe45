using Ottla.Protocol.Primitives;
using Ottla.Tiering.Objects;
using Ottla.Tiering.Reading;

namespace Ottla.Tiering.Tests;

public sealed class BlockCacheTests
{
    private const int BlockBytes = 1024;

    private readonly Source _source = new();
    private readonly ManualTime _time = new();
    private readonly BlockCache _cache;

    public BlockCacheTests() => _cache = new(4 * BlockBytes, () => 10, _time, fault => Assert.Fail(fault.ToString()));

    [Theory]
    [InlineData(0)]
    [InlineData(3)]
    [InlineData(120)]
    public async Task More_readers_than_fit_take_turns_and_no_block_is_loaded_twice(int pauseSeconds)
    {
        var readsLeft = Enumerable.Repeat(3, 20).ToArray();
        await TestWait.Until(() =>
        {
            _time.Advance(TimeSpan.FromSeconds(pauseSeconds));
            _cache.Trim();
            for (var reader = readsLeft.Length - 1; reader >= 0; reader--)
            {
                if (readsLeft[reader] > 0 && _cache.Pin(_source, Block(reader)) is { } block)
                    _cache.Unpin(block, isConsumed: --readsLeft[reader] == 0);
                Assert.InRange(_cache.Bytes, 0, 4 * BlockBytes);
            }

            return readsLeft.All(left => left == 0);
        });
        Assert.Equal(20, _source.Loads);
    }

    [Fact]
    public async Task Abandoned_blocks_never_block_another_topic_and_are_soon_evicted_for_their_own()
    {
        for (var number = 0; number < 10; number++)
            _cache.Pin(_source, Block(number));
        await TestWait.Until(() => _cache.Pin(new Source { Topic = "other" }, Block(20)) is not null);
        await TestWait.Until(() =>
        {
            _time.Advance(TimeSpan.FromMilliseconds(500));
            return _cache.Pin(_source, Block(21)) is not null;
        });
        Assert.Equal(4, _source.Loads);
    }

    [Fact]
    public void Read_ahead_takes_at_most_half_of_the_cache() =>
        Assert.Equal(
            [true, true, false],
            Enumerable.Range(0, 3).Select(number => _cache.TryReadAhead(_source, Block(number)))
        );

    [Fact]
    public Task A_block_larger_than_the_cache_is_still_loaded() =>
        TestWait.Until(() => _cache.Pin(_source, new(0, 9 * BlockBytes, 0, null)) is not null);

    private static BlockRange Block(int number) => new(number * BlockBytes, BlockBytes, number, null);

    private sealed class Source : IBlockSource
    {
        private int _loads;

        public int Loads => _loads;

        public Uuid SegmentId => new(1, 1);

        public string Topic { get; init; } = "events";

        public long LongestPauseMs => 0;

        public Task<BlockContents?> Load(BlockRange range, Memory<byte> buffer)
        {
            Interlocked.Increment(ref _loads);
            return Task.FromResult<BlockContents?>(new([new(range.Length, range.Offset + 1)], false, true));
        }

        public void OnBlockLoaded()
        {
            // The tests poll.
        }
    }
}
