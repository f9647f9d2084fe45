using Microsoft.Extensions.Logging.Abstractions;
using Ottla.Broker.History;
using Ottla.Broker.Net;
using Ottla.Configuration.Settings;
using Ottla.Protocol.Extensions;
using Ottla.Runtime.Files;

namespace Ottla.Broker.Tests.History;

public sealed class HistoryStoreTests
{
    private const long Minute = TimeSpan.MillisecondsPerMinute;
    private const long Day = TimeSpan.MillisecondsPerDay;
    private const long Start = 20_000 * Day;
    private const long BytesMax = 1 << 20;

    private readonly MemoryFileSystem _disk = new();
    private HistoryStore _store;

    public HistoryStoreTests()
    {
        _disk.CreateDirectory("/d");
        _store = Open(Start);
    }

    [Fact]
    public void A_graceful_stop_and_a_crash_are_different_gaps_and_lose_no_written_change()
    {
        Write(Start + Minute);
        _store.RecordStop(Start + (2 * Minute));
        _store = Open(Start + (3 * Minute));
        Write(Start + (10 * Minute));
        _store = Open(Start + (20 * Minute));

        var history = Read(Start + (30 * Minute));

        Assert.Equal([Start + Minute, Start + (10 * Minute)], history.Changes.Select(change => change.TimeMs));
        Assert.Equal(
            [(GapCause.Crashed, 9, 20), (GapCause.Stopped, 2, 3)],
            history.Gaps.Select(gap => (gap.Cause, (gap.FromMs - Start) / Minute, (gap.ToMs - Start) / Minute))
        );
    }

    [Fact]
    public void Each_change_that_damage_has_cost_lies_in_a_gap_and_later_changes_are_kept()
    {
        for (var seed = Seeds.First; seed < Seeds.First + 200; seed++)
        {
            var random = new Random(seed);
            _disk.DeleteDirectory("/d");
            _disk.CreateDirectory("/d");
            _store = Open(Start);
            List<long> written = [.. Enumerable.Range(1, 30).Select(minute => Write(Start + (minute * Minute), 3_000))];
            var names = _disk
                .List("/d")
                .Select(entry => entry.Name)
                .Where(name => name.Contains("changes"))
                .Order()
                .ToList();
            var victim = random.Next(names.Count);
            Damage($"/d/{names[victim]}", random);
            var later = Write(Start + (40 * Minute));

            var history = Read(Start + (50 * Minute));

            var found = history.Changes.ConvertAll(change => change.TimeMs);
            Assert.Contains(later, found);
            Assert.Empty(found.Except([.. written, later]));
            Assert.All(written.Except(found), lost =>
                Assert.True(history.Gaps.Exists(gap => gap.Overlaps(lost, lost)), $"seed {seed}")
            );
        }
    }

    [Theory]
    [InlineData("changes", false)]
    [InlineData("changes", true)]
    [InlineData("ottla-history", false)]
    [InlineData("ottla-history", true)]
    public void Deleted_files_leave_a_gap(string name, bool isStopped)
    {
        var written = Write(Start + Minute);
        if (isStopped)
            _store.RecordStop(Start + (2 * Minute));
        foreach (var entry in _disk.List("/d").Where(entry => entry.Name.Contains(name)).ToList())
            _disk.DeleteFile($"/d/{entry.Name}");
        if (isStopped)
            _store = Open(Start + (3 * Minute));

        Assert.Contains(Read(Start + (4 * Minute)).Gaps, gap => gap.Overlaps(written, written));
    }

    [Fact]
    public void A_flood_of_jumps_stays_within_the_limit_and_pushes_out_no_change()
    {
        Write(Start + Minute);
        var random = new Random(1);
        for (var minute = 2; minute < 1_000; minute++)
        {
            var jump = new HistoryBody.Jump { TimeMs = Start + (minute * Minute), Group = random.GetHexString(4_000) };
            _store.Append(_store.Jumps, new() { Jumps = [jump] }, jump.TimeMs, jump.TimeMs);
        }

        var history = Read(Start + Day);

        Assert.InRange(_disk.List("/d").Sum(entry => entry.Length), 1, BytesMax / 5);
        Assert.Single(history.Changes);
        Assert.Equal(history.Jumps[0].TimeMs, Assert.Single(history.Gaps, gap => gap.Cause == GapCause.Dropped).ToMs);
    }

    [Fact]
    public void A_full_disk_costs_only_the_changes_of_that_time()
    {
        _disk.CapacityBytes = _disk.UsedBytes;
        Write(Start + Minute);
        Write(Start + (2 * Minute));
        _disk.CapacityBytes = 1 << 30;
        Write(Start + (3 * Minute));
        _store.RecordStop(Start + (4 * Minute));
        _store = Open(Start + (4 * Minute));

        var history = Read(Start + Day);

        Assert.Equal(Start + (3 * Minute), Assert.Single(history.Changes).TimeMs);
        var gap = Assert.Single(history.Gaps, gap => gap.Cause == GapCause.NotWritten);
        Assert.Equal((Start + Minute, Start + (2 * Minute) + 1), (gap.FromMs, gap.ToMs));
    }

    [Fact]
    public void An_expired_change_is_not_returned_and_leaves_the_disk_although_nothing_else_is_written()
    {
        Write(Start + Minute, 20_000);
        for (var day = 1; day <= 40; day++)
        {
            _store.Expire(Start + (day * Day));
            Assert.Equal(day <= 30 ? 1 : 0, Read(Start + (day * Day)).Changes.Count);
        }

        Assert.InRange(_disk.List("/d").Sum(entry => entry.Length), 1, 1_000);
    }

    [Fact]
    public void Old_times_get_coarser_samples_and_no_sample_describes_an_outage()
    {
        var random = new Random(1);
        for (var minute = 0; minute < 10 * 24 * 60; minute++)
        {
            var timeMs = Start + (minute * Minute);
            var lag = new HistoryBody.GroupLag { Group = random.GetHexString(200), Lag = minute };
            foreach (var tier in _store.Tiers.Where(tier => timeMs % tier.IntervalMs == 0))
                _store.Append(tier.Series, new() { Samples = [new() { Lags = [lag] }] }, timeMs, timeMs);
        }

        _store.RecordStop(Start + (10 * Day));
        _store = Open(Start + (11 * Day));

        Assert.Equal([0, 8 * 1_440, (10 * 1_440) - 7], new[] { 7, (8 * 1_440) + 7, (10 * 1_440) - 7 }.Select(LagAt));
        Assert.Null(LagAt((10 * 1_440) + 5));

        long? LagAt(int minute)
        {
            var timeMs = Start + (minute * Minute);
            var request = new HistoryRequestBody
            {
                FromMs = timeMs,
                ToMs = timeMs,
                StepMs = Minute,
                WantsLags = true,
            };
            return Read(Start + (11 * Day), request).Samples.SingleOrDefault()?.Lags[0].Lag;
        }
    }

    private void Damage(string path, Random random)
    {
        var bytes = _disk.ReadAll(path, int.MaxValue);
        var position = random.Next(bytes.Length);
        switch (random.Next(3))
        {
            case 0:
                bytes[position] ^= 1;
                _disk.Replace(path, bytes);
                break;
            case 1:
                _disk.Replace(path, bytes.AsSpan(0, position));
                break;
            default:
                _disk.DeleteFile(path);
                break;
        }
    }

    private HistoryStore Open(long nowMs)
    {
        var host = new BrokerHost(_disk, null!, TimeProvider.System, new Random(1), NullLoggerFactory.Instance, _ =>
        { });
        var store = new HistoryStore(broker: 1, "/d", new HistorySettings { BytesMax = BytesMax }, host);
        store.RecordStart(nowMs);
        return store;
    }

    private long Write(long timeMs, int chars = 1)
    {
        var change = new HistoryBody.Change { TimeMs = timeMs, NewValue = new Random(1).GetHexString(chars) };
        _store.Append(_store.Changes, new() { Changes = [change] }, timeMs, timeMs);
        return timeMs;
    }

    private HistoryBody Read(long nowMs, HistoryRequestBody? request = null)
    {
        request ??= new()
        {
            FromMs = Start,
            ToMs = nowMs,
            WantsChanges = true,
            WantsJumps = true,
        };
        using var context = new RequestContext
        {
            ListenerName = "PLAINTEXT",
            ClientHost = "127.0.0.1",
            Stopping = default,
        };
        return new HistoryReader(_store, request, new HistoryViewer(request, context), nowMs).Read();
    }
}
