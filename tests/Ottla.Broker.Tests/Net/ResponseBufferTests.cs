using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging.Abstractions;
using Ottla.Broker.Net;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Wire;
using Ottla.Runtime.Network;

namespace Ottla.Broker.Tests.Net;

public sealed class ResponseBufferTests
{
    [Fact]
    public async Task Responses_are_sent_together_and_in_order()
    {
        var stream = new ScriptedStream();
        using var responses = new ResponseBuffer(stream, Memory.Of(1));
        Assert.True(responses.IsEmpty);
        for (var id = 1; id <= 3; id++)
            responses.Add(id, flexibleHeader: false, 0, new HeartbeatResponse());
        await responses.Flush();
        Assert.Equal(["send 30"], stream.Calls);
        var sent = stream.Sent.ToArray();
        for (var id = 1; id <= 3; id++)
            Assert.Equal([0, 0, 0, 6, 0, 0, 0, (byte)id, 0, 0], sent[((id - 1) * 10)..(id * 10)]);
        Assert.True(responses.IsEmpty);
        await responses.Flush();
        Assert.Single(stream.Calls);
    }

    [Fact]
    public void A_large_response_fills_the_buffer()
    {
        using var responses = new ResponseBuffer(new ScriptedStream(), Memory.Of(1));
        responses.Add(1, false, 4, Fetched(new Records(new byte[70_000])));
        Assert.True(responses.ShouldFlush);
    }

    [Fact]
    public async Task A_failed_send_releases_the_queued_responses()
    {
        var stream = new ScriptedStream { IsBroken = true };
        var source = new CountedSource(20_000);
        using var responses = new ResponseBuffer(stream, Memory.Of(1));
        responses.Add(1, false, 4, Fetched(new Records(source)));
        await Assert.ThrowsAsync<ConnectionLostException>(() => responses.Flush().AsTask());
        Assert.True(responses.IsEmpty);
        Assert.Equal(1, source.Disposed);
    }

    [Fact]
    public async Task An_unencodable_response_leaves_earlier_ones_intact()
    {
        var stream = new ScriptedStream();
        using var responses = new ResponseBuffer(stream, Memory.Of(1));
        responses.Add(1, false, 0, new HeartbeatResponse());
        var dropped = new CountedSource(20_000);
        var response = Fetched(new Records(dropped));
        response.Responses.Add(new() { Topic = new string('x', 40_000) });
        Assert.Throws<InvalidOperationException>(() => responses.Add(2, false, 4, response));
        Assert.NotEqual(0, dropped.Disposed);
        responses.Add(3, false, 0, new HeartbeatResponse());
        await responses.Flush();
        Assert.Equal([0, 0, 0, 6, 0, 0, 0, 1, 0, 0, 0, 0, 0, 6, 0, 0, 0, 3, 0, 0], stream.Sent.ToArray());
    }

    [Fact]
    public void Unread_responses_together_copy_only_a_share_of_the_heap()
    {
        const int partitions = 100;
        const int batchBytes = 15_000;
        using var memory = new RequestMemory(1, Ledgers.OfHeap(256 << 20), TimeProvider.System, NullLogger.Instance);
        List<ResponseBuffer> unread = [];
        var copiedBytes = Enumerable.Range(0, 40).Select(_ => AddResponseAndCountCopiedBytes()).ToList();
        Assert.InRange(copiedBytes[0], 1 << 20, 2 << 20);
        Assert.Equal(0, copiedBytes[^1]);
        Assert.InRange(copiedBytes.Sum(), 1, memory.Ledger.Budget.AllCopiedRecordBytes + (40 * CopyAllowance.OwnBytes));

        unread.ForEach(buffer => buffer.Dispose());
        Assert.Equal(copiedBytes[0], AddResponseAndCountCopiedBytes());

        // A copied range is disposed at once, and a spliced one only after it was sent.
        int AddResponseAndCountCopiedBytes()
        {
            var sources = Enumerable
                .Range(0, partitions)
                .Select(_ => new CountedSource(batchBytes) { MayBeCopied = true })
                .ToList();
            var response = new FetchResponse
            {
                Responses = [.. sources.SelectMany(source => Fetched(new Records(source)).Responses)],
            };
            unread.Add(new ResponseBuffer(new ScriptedStream(), memory));
            unread[^1].Add(1, false, 4, response);
            return sources.Count(source => source.Disposed > 0) * batchBytes;
        }
    }

    [Fact]
    public async Task A_connection_keeps_only_a_small_buffer_after_its_response_was_sent()
    {
        using var responses = new ResponseBuffer(new ScriptedStream(), Memory.Of(1));
        responses.Add(1, false, 4, Fetched(new Records(new byte[100_000])));

        await responses.Flush();

        Assert.InRange(WriterOf(responses).Capacity, 1, CopyAllowance.OwnBytes);

        [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "get_Writer")]
        static extern MessageWriter WriterOf(ResponseBuffer buffer);
    }

    [Theory]
    [InlineData(false, 2)]
    [InlineData(true, 0)]
    public void Unread_responses_beyond_their_share_close_the_connections_of_clients_only(bool servesNodes, int closed)
    {
        using var memory = new RequestMemory(1, Ledgers.OfHeap(8 << 20), new ManualTime(), NullLogger.Instance);
        var streams = Enumerable.Range(0, 4).Select(_ => new ScriptedStream { NeverReads = true }).ToList();

        foreach (var stream in streams)
        {
            var responses = new ResponseBuffer(stream, memory) { ServesNode = () => servesNodes };
            responses.Add(1, false, 4, Fetched(new Records(new byte[1_000_000])));
            Assert.False(responses.Flush().AsTask().IsCompleted);
        }

        Assert.Equal(closed, streams.Count(stream => stream.IsClosed));
    }

    [Fact]
    public void Unsent_responses_release_their_files()
    {
        var source = new CountedSource(20_000);
        using (var responses = new ResponseBuffer(new ScriptedStream(), Memory.Of(1)))
            responses.Add(1, false, 4, Fetched(new Records(source)));
        Assert.Equal(1, source.Disposed);
    }

    private static FetchResponse Fetched(Records records) =>
        new() { Responses = [new() { Topic = "t", Partitions = [new() { Records = records }] }] };

    private sealed class CountedSource(int length) : IRecordsSource
    {
        public int Disposed { get; private set; }

        public int Length => length;

        public bool MayBeCopied { get; init; }

        public int ReadInto(Span<byte> destination) => MayBeCopied ? length : throw new IOException("not to be copied");

        public void Dispose() => Disposed++;
    }
}
