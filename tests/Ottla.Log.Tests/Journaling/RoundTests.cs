using System.Text;
using Ottla.Log.Journaling;
using Ottla.Log.Tests.Directories;
using Ottla.Runtime.Files;

namespace Ottla.Log.Tests.Journaling;

/// <summary>What commits cost, and when the journal takes and frees space.</summary>
public sealed class RoundTests
{
    private readonly JournalFixture _node = new();

    [Fact]
    public void A_round_of_100_partitions_costs_one_synchronous_write()
    {
        var logs = Enumerable.Range(0, 100).Select(partition => _node.Create(partition).Log).ToList();
        _node.Commit(0, "opens the journal");
        for (var partition = 0; partition < logs.Count; partition++)
            _node.Append(partition, "second");
        Assert.All(logs, log => Assert.True(log.AwaitsCommitFlush));

        _node.Node.Calls.Clear();
        _node.Loops.RunAll();

        var changes = _node.Node.Calls.Where(call => call.Operation is not (FileOperation.Read or FileOperation.Open));
        var journal = Assert.Single(_node.JournalPaths);
        Assert.Equal([new(FileOperation.Write, journal), new FileCall(FileOperation.Flush, journal)], changes);
        Assert.All(logs, log => Assert.Equal((log.LogEndOffset, 1), (log.DurableEnd, log.RecoveryPoint.Value)));
    }

    [Fact]
    public void A_large_append_is_flushed_in_place_together_with_the_earlier_ones()
    {
        var log = _node.Create(0).Log;
        _node.Commit(0, "small");
        _node.Node.Calls.Clear();

        _node.Commit(0, new string('x', JournalFixture.SmallLimits.EntryBytesMax));

        Assert.DoesNotContain(_node.Node.Calls, JournalFixture.IsOfJournal);
        Assert.Equal(3, log.RecoveryPoint.Value);
    }

    [Fact]
    public void Many_logs_are_flushed_singly_on_a_volume_that_cannot_be_flushed_as_a_whole()
    {
        _node.Disk.RefusesVolumeFlush = true;
        var partitions = Enumerable.Range(0, 100).ToList();
        partitions.ForEach(partition => _node.Node.Log(_node.Directories, partition, "/a"));

        // The first records are flushed in place, and the second ones when the idle journal is freed.
        foreach (var value in (string[])["first", "second"])
        {
            partitions.ForEach(partition => _node.Append(partition, value));
            _node.Loops.RunAll();
            Assert.All(partitions, partition => Assert.False(_node[partition].Log.AwaitsCommitFlush));
        }

        Assert.NotEmpty(_node.JournalPaths);
        _node.Tick(JournalFixture.SmallLimits.IdleMs);
        Assert.Empty(_node.JournalPaths);
        _node.LosePowerAndStart();
        Assert.All(partitions, partition => Assert.Equal(["first", "second"], _node[partition].Log.Values()));
    }

    [Fact]
    public void An_append_during_a_round_waits_for_the_next_one()
    {
        var log = _node.Create(0).Log;
        _node.Commit(0, "opens the journal");
        _node.Append(0, "early");
        OnceDuringJournalFlush(() => _node.Append(0, "late"));

        _node.Loops.RunOne();
        Assert.Equal(3, log.DurableEnd.Value);
        _node.Loops.RunAll();
        Assert.Equal(4, log.DurableEnd.Value);
    }

    [Fact]
    public void A_flush_during_a_truncation_is_repeated_only_when_the_truncation_ends()
    {
        var log = _node.Create(0).Log;
        _node.Append(0, "kept");
        _node.Append(0, "truncated");
        var steps = 0;
        _node.Node.Before = _ =>
        {
            if (log.LogEndOffset.Value != 2)
                return;
            _node.Node.Before = null;
            while (steps < 100 && _node.Loops.RunOne() is not null)
                steps++;
        };

        log.TruncateTo(new(2));

        Assert.InRange(steps, 1, 5);
        Assert.Equal(1, log.DurableEnd.Value);
        _node.Loops.RunAll();
        Assert.Equal(2, log.DurableEnd.Value);
    }

    [Fact]
    public void The_journal_stays_small_under_steady_writes()
    {
        _node.Create(0);
        string[] values = [.. Enumerable.Range(0, 300).Select(number => $"{number}")];
        _node.Commit(0, values);

        Assert.InRange(_node.JournalPaths.Length, 1, (JournalFixture.SmallLimits.FilesMax / 2) + 1);
        _node.LosePowerAndStart();
        Assert.Equal(["first", .. values], _node[0].Log.Values());
    }

    [Fact]
    public void An_idle_directory_has_no_journal()
    {
        _node.Create(0);
        Assert.Empty(_node.JournalPaths);
        _node.Commit(0, "second");
        _node.Tick(JournalFixture.SmallLimits.IdleMs - 1);
        Assert.NotEmpty(_node.JournalPaths);

        _node.Tick(afterMs: 1);

        Assert.Empty(_node.JournalPaths);
        _node.LosePowerAndStart();
        Assert.Equal(["first", "second"], _node[0].Log.Values());
    }

    [Fact]
    public void A_journal_that_is_never_idle_or_full_does_not_keep_an_old_record()
    {
        var node = new JournalFixture(limits: new JournalLimits());
        node.Create(0);
        node.Commit(0, "to be erased");

        for (var elapsedMs = 0L; elapsedMs <= new JournalLimits().LifetimeMs; elapsedMs += 30_000)
        {
            node.Commit(0, "trickle");
            node.Tick(afterMs: 30_000);
        }

        node.Commit(0, "last");
        Assert.DoesNotContain(
            "to be erased",
            Encoding.Latin1.GetString(node.Disk.ReadAll(Assert.Single(node.JournalPaths), int.MaxValue))
        );
        node.LosePowerAndStart();
        Assert.Equal(64, node[0].Log.Values().Length);
    }

    [Fact]
    public void A_clean_stop_empties_the_journal()
    {
        _node.Create(0);
        _node.Commit(0, "second");

        _node.Directories.Close(DirectoriesFixture.Epoch);

        _node.Disk.Crash();
        Assert.Empty(_node.JournalPaths);
        _node.Start();
        Assert.Equal(["first", "second"], _node[0].Log.Values());
    }

    [Fact]
    public void A_volume_with_little_free_space_gets_no_journal()
    {
        _node.Create(0);
        _node.Disk.CapacityBytes = _node.Disk.UsedBytes + (7 * JournalFixture.SmallLimits.FileBytes);

        _node.Commit(0, "second", "third");

        Assert.Empty(_node.JournalPaths);
        _node.LosePowerAndStart();
        Assert.Equal(["first", "second", "third"], _node[0].Log.Values());
    }

    [Fact]
    public void A_journal_that_cannot_grow_refuses_no_commit()
    {
        _node.Create(0);
        _node.Commit(0, "journaled");
        FailJournalWrites(DiskFault.Full);

        _node.Commit(0, "in place", "also in place");

        Assert.Empty(_node.Node.Failures);
        _node.Node.Before = null;
        _node.LosePowerAndStart();
        Assert.Equal(["first", "journaled", "in place", "also in place"], _node[0].Log.Values());
    }

    [Fact]
    public void An_IO_error_in_the_journal_takes_the_directory_offline_and_commits_nothing()
    {
        var hosted = _node.Create(0);
        _node.Commit(0, "second");
        FailJournalWrites(DiskFault.Broken);

        _node.Append(0, "third");
        _node.Loops.RunAll();

        Assert.False(hosted.Directory.IsOnline);
        Assert.Equal(2, hosted.Log.DurableEnd.Value);
    }

    [Fact]
    public void Flush_ms_needs_no_second_config()
    {
        var log = _node.Node.Log(_node.Directories, 0).Log;
        log.Configure(log.Settings with { FlushesBeforeCommit = false, FlushMs = 5_000 });
        log.AppendOne(Batches.Of("a"));

        _node.Tick(afterMs: 4_000);
        Assert.Equal(0, log.RecoveryPoint.Value);
        _node.Tick(afterMs: 1_000);
        Assert.Equal(1, log.RecoveryPoint.Value);
    }

    private void FailJournalWrites(Func<string, IOException> fault) =>
        _node.Node.Before = call =>
        {
            if (call.Operation == FileOperation.Write && JournalFixture.IsOfJournal(call))
                throw fault(call.Path);
        };

    private void OnceDuringJournalFlush(Action action) =>
        _node.Node.Before = call =>
        {
            if (call.Operation != FileOperation.Flush || !JournalFixture.IsOfJournal(call))
                return;
            _node.Node.Before = null;
            action();
        };
}
