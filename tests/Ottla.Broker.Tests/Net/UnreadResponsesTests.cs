using Ottla.Broker.Net;
using Ottla.Protocol.Extensions;
using Ottla.Runtime.Capacity;
using Ottla.TestSupport.Clients;

namespace Ottla.Broker.Tests.Net;

public sealed class UnreadResponsesTests : IDisposable
{
    private readonly ManualTime _time = new();
    private readonly RecordedLogs _log = new();
    private readonly MemoryLedger _memory;
    private readonly UnreadResponses _unread;

    public UnreadResponsesTests()
    {
        _memory = Ledgers.OfHeap(400, _time);
        _unread = new(_memory, _time, _log);
    }

    public void Dispose() => _log.Dispose();

    [Fact]
    public void A_client_that_has_stopped_reading_makes_room_and_a_slow_one_does_not()
    {
        var (slow, stopped, next) = (new ScriptedStream(), new ScriptedStream(), new ScriptedStream());
        _unread.AddOrClose(slow, 40);
        _unread.AddOrClose(stopped, 40);
        _time.Advance(UnreadResponses.StallLimit);
        slow.Moved++;

        Assert.NotNull(_unread.AddOrClose(next, 60));

        Assert.Equal((false, true, false), (slow.IsClosed, stopped.IsClosed, next.IsClosed));
        Assert.Contains("responses that clients have not read", _log.Text);
    }

    [Fact]
    public void Responses_keep_a_small_part_when_other_buffers_have_used_up_the_budget()
    {
        _memory.AddHeldBytes(_memory.Budget.SharedBytes);

        Assert.NotNull(_unread.AddOrClose(new ScriptedStream(), 6));
        Assert.NotNull(_unread.AddOrClose(new ScriptedStream(), 6));
        Assert.Null(_unread.AddOrClose(new ScriptedStream(), 6));
        Assert.Equal(MemoryUse.UnreadResponses, Assert.Single(_memory.Shortages.FindRecent()).Use);
    }

    [Fact]
    public void A_single_response_may_have_any_size_and_its_end_frees_the_memory()
    {
        var (refused, later) = (new ScriptedStream(), new ScriptedStream());
        var oversize = _unread.AddOrClose(new ScriptedStream(), 1_000)!;
        Assert.Null(_unread.AddOrClose(refused, 1));

        oversize.Dispose();

        Assert.NotNull(_unread.AddOrClose(later, 100));
        Assert.Equal((true, false), (refused.IsClosed, later.IsClosed));
    }
}
