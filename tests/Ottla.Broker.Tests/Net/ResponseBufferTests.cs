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

        public int ReadInto(Span<byte> destination) => throw new IOException("not to be copied");

        public void Dispose() => Disposed++;
    }
}
