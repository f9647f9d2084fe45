using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;

namespace Ottla.Log.Tests;

/// <summary>Readers take no lock, so a former leader can truncate its log between two steps of a read.</summary>
public sealed class TruncationDuringReadTests
{
    private readonly PartitionLog _log;
    private bool _truncatesAtNextRead;
    private Offset _truncationOffset = new(1);

    public TruncationDuringReadTests()
    {
        _log = new LogFixture(before: BeforeFileCall).Create();
        _log.Append(
            0,
            Batches.At(Batches.Time, "a"),
            Batches.At(Batches.Time + 1, "b"),
            Batches.At(Batches.Time + 2, "c")
        );
        _truncatesAtNextRead = true;
    }

    [Fact]
    public void A_fetch_of_truncated_records_reports_no_damage()
    {
        Assert.Equal(ErrorCode.OffsetOutOfRange, _log.ReadToEnd(new(2), 1, true).Error);
        Assert.False(_log.State.Segments[0].NeedsScrub);
    }

    [Fact]
    public void Offsets_that_are_truncated_during_a_read_are_no_gap()
    {
        // The read finds no batch in the first segment, and continues in the second one, which is emptied meanwhile.
        _truncatesAtNextRead = false;
        _log.AppendAsFollower([Batches.Pending(Batches.WithOffset(10, "d"))], new(0));
        _log.TruncateTo(new(5));
        _log.Roll();
        _log.AppendOne(Batches.Of("e"));
        (_truncatesAtNextRead, _truncationOffset) = (true, new(5));

        Assert.Equal(ReadOutcome.NothingYet, _log.ReadToEnd(new(3), 1, true).Outcome);
    }

    [Fact]
    public void A_search_for_a_truncated_timestamp_finds_nothing_and_reports_no_damage()
    {
        Assert.Null(_log.OffsetForTimestamp(Batches.Time + 2));
        Assert.False(_log.State.Segments[0].NeedsScrub);
    }

    private void BeforeFileCall(FileCall call)
    {
        if (!_truncatesAtNextRead || call.Operation != FileOperation.Read || Path.GetExtension(call.Path) != ".log")
            return;
        _truncatesAtNextRead = false;
        _log.TruncateTo(_truncationOffset);
    }
}
