using Ottla.Broker.Net;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Broker.Tests.Net;

/// <summary>Encoding a Fetch response reads small record sets from the disk, which can hang or fail.</summary>
public sealed class ResponseSenderTests : IDisposable
{
    private static readonly RequestHeader Header = new(ApiKey.Fetch, 12, 1, "test");

    private readonly ResponseSender _sender;

    public ResponseSenderTests()
    {
        var stream = new ScriptedStream();
        _sender = new ResponseSender(new ResponseBuffer(stream, Memory.Of(1 << 20)), stream, () => { });
    }

    [Fact]
    public void A_hung_read_does_not_block_a_thread_that_looks_for_stuck_requests()
    {
        var inspector = new Thread(() => _ = _sender.Pending);
        var hasInspected = false;
        var source = new StoredRecords(onRead: () =>
        {
            inspector.Start();
            hasInspected = inspector.Join(TestWait.Timeout);
        });

        _sender.Add(Header, ResponseWith(source));
        Assert.True(hasInspected);
    }

    [Fact]
    public void A_failed_read_releases_the_files_of_the_later_partitions()
    {
        var failing = new StoredRecords(onRead: () => throw new IOException("The log was truncated"));
        var later = new StoredRecords(onRead: () => { });

        Assert.Throws<IOException>(() => _sender.Add(Header, ResponseWith(failing, later)));
        Assert.True(later.IsDisposed);
    }

    public void Dispose() => _sender.Dispose();

    private static FetchResponse ResponseWith(params StoredRecords[] sources)
    {
        var partitions = sources.Select(source => new FetchResponse.PartitionData { Records = new Records(source) });
        return new() { Responses = [new() { Topic = "t", Partitions = [.. partitions] }] };
    }

    private sealed class StoredRecords(Action onRead) : IRecordsSource
    {
        public int Length => 1;

        public bool IsFile => false;

        public bool IsDisposed { get; private set; }

        public int ReadInto(Span<byte> destination)
        {
            onRead();
            return Length;
        }

        public void Dispose() => IsDisposed = true;
    }
}
