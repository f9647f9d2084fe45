using System.Buffers.Binary;
using FsCheck.Fluent;
using Ottla.Broker.Net;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Broker.Tests.Net;

public sealed class FrameReaderTests
{
    private const int FrameBytesMax = 10 << 20;

    [Fact]
    public void Frames_are_reassembled_from_any_split_of_the_bytes() =>
        Prop.ForAll<int[], int>(
                (lengths, seed) =>
                {
                    var random = new Random(seed);
                    byte[][] frames =
                    [
                        .. lengths.Take(6).Select(l => Payload(1 + (int)((uint)l * 7919L % 40_000), random)),
                    ];
                    var bytes = frames.SelectMany(Framed).ToArray();
                    var pieces = new List<byte[]>();
                    for (var at = 0; at < bytes.Length; at += pieces[^1].Length)
                        pieces.Add(
                            bytes[at..Math.Min(bytes.Length, at + 1 + random.Next(random.Next(2) == 0 ? 6 : 30_000))]
                        );
                    var memory = Memory.Of(1 << 20);
                    using var reader = new FrameReader(new ScriptedStream(pieces), memory, FrameBytesMax);
                    return frames.All(frame => Next(reader)!.AsSpan().SequenceEqual(frame)) && Next(reader) is null;
                }
            )
            .CheckSeeded();

    [Fact]
    public void Every_cut_of_two_small_frames_gives_the_same_two()
    {
        byte[] bytes = [.. Framed("one"u8.ToArray()), .. Framed("two"u8.ToArray())];
        for (var cut = 1; cut < bytes.Length; cut++)
        {
            using var reader = new FrameReader(
                new ScriptedStream(bytes[..cut], bytes[cut..]),
                Memory.Of(1),
                FrameBytesMax
            );
            Assert.Equal("one"u8.ToArray(), Next(reader));
            Assert.Equal("two"u8.ToArray(), Next(reader));
            Assert.Null(Next(reader));
        }
    }

    [Fact]
    public void HasNext_is_true_only_for_a_fully_buffered_frame()
    {
        byte[] bytes =
        [
            .. Framed("one"u8.ToArray()),
            .. Framed("two"u8.ToArray()),
            .. Framed("three"u8.ToArray())[..6],
        ];
        using var reader = new FrameReader(new ScriptedStream(bytes), Memory.Of(1), FrameBytesMax);
        Assert.False(reader.HasBufferedFrame);
        Next(reader);
        Assert.True(reader.HasBufferedFrame);
        Next(reader);
        Assert.False(reader.HasBufferedFrame);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(-1)]
    [InlineData(int.MinValue)]
    [InlineData(FrameBytesMax + 1)]
    [InlineData(int.MaxValue)]
    public void An_invalid_frame_length_is_malformed(int length)
    {
        var stream = new ScriptedStream(Length(length));
        using var reader = new FrameReader(stream, Memory.Of(1), FrameBytesMax);
        Assert.Throws<MalformedMessageException>(() => Next(reader));
    }

    [Theory]
    [InlineData(0x16030100)]
    [InlineData(0x16030301)]
    public void A_TLS_handshake_is_named(int firstBytes)
    {
        using var reader = new FrameReader(new ScriptedStream(Length(firstBytes)), Memory.Of(1), FrameBytesMax);
        Assert.Contains(
            "TLS handshake",
            Assert.Throws<MalformedMessageException>(() => Next(reader)).Message,
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData(100)]
    [InlineData(100_000)]
    public void A_close_inside_a_frame_ends_reading_without_an_error(int length)
    {
        using var reader = new FrameReader(
            new ScriptedStream([.. Length(length), 1, 2, 3]),
            Memory.Of(1 << 20),
            FrameBytesMax
        );
        Assert.Null(Next(reader));
    }

    [Fact]
    public void An_announced_length_alone_gets_no_memory()
    {
        var stream = new ScriptedStream([.. Length(FrameBytesMax), 1, 2, 3]);
        using var reader = new FrameReader(stream, Memory.Of(1 << 20), FrameBytesMax);
        Assert.Null(Next(reader));
        Assert.InRange(stream.LargestBuffer, 1, 64 << 10);
    }

    [Theory]
    [InlineData(60_000, 64_000, 64 << 10)]
    [InlineData(30_000, 64_000, 32 << 10)]
    [InlineData(900_000, 900_000, 32 << 10)]
    public void Only_a_medium_frame_like_an_earlier_one_gets_its_whole_buffer_at_once(
        int earlier,
        int announced,
        int usedBytes
    )
    {
        var memory = Memory.Of(64 << 20);
        var stream = new ScriptedStream(Framed(new byte[earlier]), Length(announced));
        using var reader = new FrameReader(stream, memory, FrameBytesMax);
        Assert.NotNull(Next(reader));

        Assert.Null(Borrow(reader));
        Assert.Equal(usedBytes, memory.UsedBytes);
    }

    [Fact]
    public void The_memory_of_a_large_frame_is_given_back_when_it_is_released()
    {
        var memory = Memory.Of(60_000);
        var large = Payload(100_000, new Random(1));
        using var reader = new FrameReader(
            new ScriptedStream([.. Framed(large), .. Framed([7])]),
            memory,
            FrameBytesMax
        );
        Assert.Equal(large, Borrow(reader)!.Value.ToArray());
        var waiting = memory.OversizeSlot.Enqueue(1).Task;
        Assert.False(waiting.IsCompleted);
        reader.Release();
        Assert.True(waiting.IsCompleted);
        reader.Release();
        Assert.Equal([7], Next(reader));
    }

    [Fact]
    public void A_borrowed_frame_is_not_overwritten()
    {
        using var reader = new FrameReader(
            new ScriptedStream([.. Framed([1, 2]), .. Framed([3])]),
            Memory.Of(1),
            FrameBytesMax
        );
        Assert.Equal([1, 2], Borrow(reader)!.Value.ToArray());
        Assert.Throws<InvariantException>(() => Borrow(reader));
    }

    [Fact]
    public void The_memory_of_an_incomplete_frame_is_released()
    {
        var memory = Memory.Of(30_000);
        using (
            var reader = new FrameReader(
                new ScriptedStream([.. Length(50_000), .. new byte[20_000]]),
                memory,
                FrameBytesMax
            )
        )
        {
            Assert.Null(Borrow(reader));
            Assert.Null(memory.GrowingBuffers.TryTake(1));
        }

        Assert.NotNull(memory.GrowingBuffers.TryTake(LargeFrame.InitialBufferBytes));
    }

    [Fact]
    public void A_large_login_frame_takes_none_of_the_memory_for_requests()
    {
        var memory = Memory.Of(30_000);
        var token = new byte[50_000];
        new Random(1).NextBytes(token);
        var stream = new ScriptedStream([.. Framed(token), .. Length(token.Length), .. token[..40_000]]);
        using var reader = new FrameReader(stream, memory, FrameBytesMax)
        {
            LoginBytesMax = token.Length,
            LoginMemory = new(token.Length),
        };
        Assert.Equal(token, Next(reader));
        Assert.Null(Borrow(reader));
        Assert.Equal((0, false), (memory.UsedBytes, stream.IsClosed));
        reader.LoginMemory.Acquire(new ScriptedStream());
        Assert.True(stream.IsClosed);
    }

    /// <summary>Returns a copy of the next frame, and releases the original.</summary>
    private static byte[]? Next(FrameReader reader)
    {
        var frame = Borrow(reader)?.ToArray();
        reader.Release();
        return frame;
    }

    private static ReadOnlyMemory<byte>? Borrow(FrameReader reader)
    {
        var pending = reader.ReadNextFrame().AsTask();
        Assert.True(pending.IsCompleted);
        return pending.GetAwaiter().GetResult() ? reader.Frame : default(ReadOnlyMemory<byte>?);
    }

    private static byte[] Payload(int length, Random random)
    {
        var bytes = new byte[length];
        random.NextBytes(bytes);
        return bytes;
    }

    private static byte[] Framed(byte[] payload) => [.. Length(payload.Length), .. payload];

    private static byte[] Length(int length)
    {
        var bytes = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(bytes, length);
        return bytes;
    }
}
