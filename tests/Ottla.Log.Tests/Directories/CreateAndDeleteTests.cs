using Ottla.Log.Directories;
using Ottla.Protocol.Primitives;
using static Ottla.Log.Tests.Directories.DirectoriesFixture;

namespace Ottla.Log.Tests.Directories;

public sealed class CreateAndDeleteTests
{
    private readonly DirectoriesFixture _node = new(3);

    [Fact]
    public void A_new_log_is_created_in_the_directory_with_the_fewest_logs()
    {
        var directories = _node.Start();
        _node.Log(directories, 0, "/b");
        _node.Log(directories, 1, "/b");
        _node.Log(directories, 2, "/a");
        for (var i = 3; i < 9; i++)
            _node.Log(directories, i);
        Assert.Equal([3, 3, 3], directories.All.Select(d => d.PartitionCount));
    }

    [Fact]
    public void Only_the_first_128_logs_of_a_directory_create_their_empty_segment_eagerly()
    {
        var directories = _node.Start();
        var segments = Enumerable
            .Range(0, 200)
            .Select(i => _node.Log(directories, i, "/a").Log.Directory + "/00000000000000000000.log")
            .ToList();
        Assert.Equal(segments[..128], segments.Where(_node.Disk.FileExists));
    }

    [Fact]
    public void A_cordoned_directory_gets_a_new_log_only_on_request_or_if_all_are_cordoned()
    {
        var directories = _node.Start();
        foreach (var path in (string[])["/a", "/b"])
            directories.FindDirectory(path)!.IsCordoned = true;
        Assert.Equal("/c", _node.Log(directories, 0).Directory.Path);
        Assert.Equal("/a", _node.Log(directories, 1, "/a").Directory.Path);
        directories.FindDirectory("/c")!.IsCordoned = true;
        Assert.Equal("/b", _node.Log(directories, 2).Directory.Path);
    }

    [Fact]
    public void Unused_directory_requests_are_forgotten_and_do_not_block_later_ones()
    {
        var directories = _node.Start();
        directories.BeginMove(P(0), "/c");
        var longName = new string('x', 10_000);
        for (var number = 0; number < 1_000; number++)
            directories.BeginMove(new(longName, number), "/c");
        directories.BeginMove(P(1), "/c");

        Assert.Equal("/a", _node.Log(directories, 0).Directory.Path);
        Assert.Equal("/c", _node.Log(directories, 1).Directory.Path);
    }

    [Fact]
    public void GetOrCreate_returns_the_existing_log_and_rejects_a_different_topic_id()
    {
        var directories = _node.Start();
        var log = _node.Log(directories, 0);
        Assert.Same(log, _node.Log(directories, 0));
        Assert.Equal(
            (null, ErrorCode.InconsistentTopicId),
            directories.GetOrCreate(P(0), new Uuid(9, 9), _node.Settings)
        );
    }

    [Fact]
    public void A_deleted_log_is_renamed_at_once_and_removed_after_its_delay()
    {
        var directories = _node.Start();
        _node.Log(directories, 0, "/a").Log.AppendOne(Batches.Of("one"));
        Assert.Equal(ErrorCode.None, directories.Delete(P(0)));
        Assert.Null(directories.Find(P(0)));
        Assert.Null(directories.Find(Topic, 0));
        Assert.True(DirectoryName.TryParse(Assert.Single(_node.Names("/a")), out var name));
        Assert.Equal(new DirectoryName(P(0), DirectoryKind.Deleted), name);
        _node.Advance(59_999);
        directories.Tick();
        Assert.Contains(_node.Names("/a"), n => n.EndsWith("-delete", StringComparison.Ordinal));
        _node.Advance(1);
        directories.Tick();
        Assert.DoesNotContain(_node.Names("/a"), n => n.EndsWith("-delete", StringComparison.Ordinal));
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, directories.Delete(P(0)));
    }

    [Fact]
    public void Deletions_pending_from_before_a_restart_complete_on_the_first_tick()
    {
        var before = _node.Start();
        _node.Log(before, 0, "/a").Log.AppendOne(Batches.Of("one"));
        before.Delete(P(0));
        var after = _node.Start();
        Assert.Equal(0, after.Count);
        after.Tick();
        Assert.DoesNotContain(_node.Names("/a"), n => n.StartsWith("weather", StringComparison.Ordinal));
    }

    [Fact]
    public void A_recreated_topic_is_not_affected_by_checkpoints_of_the_deleted_topic()
    {
        var before = _node.Start();
        var log = _node.Log(before, 0, "/a").Log;
        for (var i = 0; i < 5; i++)
            log.AppendOne(Batches.Of($"old {i}"));
        log.DeleteRecords(new(4));
        var directory = before.FindDirectory("/a")!;
        var (other, _) = before.GetOrCreate(new("other", 1), new Uuid(6, 6), _node.Settings, directory.Id);
        other!.Log.AppendOne(Batches.Of("one"));
        directory.CleanerOffsets.Set(P(0), new(4));
        directory.CleanerOffsets.Set(other.Partition, new(1));
        before.WriteCheckpoints();
        Assert.Equal("0\n2\nweather 0 4\nother 1 1\n", _node.Text("/a/cleaner-offset-checkpoint"));
        before.Delete(P(0));
        var (recreated, _) = before.GetOrCreate(P(0), new Uuid(5, 5), _node.Settings, before.FindDirectory("/a")!.Id);
        recreated!.Log.AppendOne(Batches.Of("new"));

        var after = _node.Start();
        Assert.Equal(["new"], after.Find(P(0))!.Log.Values());
        Assert.Equal("0\n1\nother 1 1\n", _node.Text("/a/cleaner-offset-checkpoint"));
    }

    [Fact]
    public void A_crash_at_any_step_of_creation_leaves_a_usable_log_or_none()
    {
        for (var step = 0; ; step++)
        {
            var node = new DirectoriesFixture();
            var before = node.Start();
            var completed = StartAndStopTests.CompletesBeforeCrash(node, step, () =>
            {
                node.Log(before, 0).Log.AppendOne(Batches.Of("one"));
                before.Tick();
            });
            var after = node.Start();
            Assert.InRange(after.Count, 0, 1);
            Assert.Equal(after.Count, node.Names("/a").Count(n => n == "weather-0"));
            var (log, error) = after.GetOrCreate(P(0), Topic, node.Settings);
            Assert.Equal(ErrorCode.None, error);
            log!.Log.AppendOne(Batches.Of("two"));
            Assert.Equal("two", log.Log.Values()[^1]);
            if (completed)
                break;
        }
    }

    [Fact]
    public void A_crash_at_any_step_of_deletion_leaves_the_log_intact_or_deleted()
    {
        for (var step = 0; ; step++)
        {
            var node = new DirectoriesFixture();
            var before = node.Start();
            node.Log(before, 0).Log.AppendOne(Batches.Of("one"));
            node.Log(before, 0).Log.Flush();
            before.Tick();
            var completed = StartAndStopTests.CompletesBeforeCrash(node, step, () =>
            {
                before.Delete(P(0));
                before.Tick();
                node.Advance(100_000);
                before.Tick();
            });
            node.Disk.Crash(new Random(step));
            var after = node.Start();
            if (after.Find(P(0)) is { } log)
                Assert.Equal(["one"], log.Log.Values());
            if (completed)
                break;
        }
    }

    [Fact]
    public void Stray_logs_are_renamed_and_keep_their_data()
    {
        var before = _node.Start();
        _node.Log(before, 0, "/a").Log.AppendOne(Batches.Of("stays"));
        _node.Log(before, 1, "/a").Log.AppendOne(Batches.Of("stray"));
        before.Close(Epoch);
        var after = _node.Start();
        Assert.Equal([P(1)], after.RemoveStrays((partition, id) => id == Topic && partition.Partition == 0));
        Assert.Null(after.Find(P(1)));
        var stray = Assert.Single(_node.Names("/a"), n => n.EndsWith("-stray", StringComparison.Ordinal));
        Assert.Contains("00000000000000000000.log", _node.Names($"/a/{stray}"));
        after.Close(Epoch);

        var again = _node.Start();
        again.Tick();
        Assert.Equal(["stays"], again.Find(P(0))!.Log.Values());
        Assert.Contains(stray, _node.Names("/a"));
    }

    [Fact]
    public void A_log_found_in_two_directories_uses_the_longer_copy_and_keeps_the_other_as_a_stray()
    {
        var before = _node.Start();
        var log = _node.Log(before, 0, "/a").Log;
        log.AppendOne(Batches.Of("one"));
        Copy("/a/weather-0", "/b/weather-0");
        log.AppendOne(Batches.Of("two"));
        var after = _node.Start();
        Assert.Equal(["one", "two"], after.Find(P(0))!.Log.Values());
        Assert.Equal("/a", after.Find(P(0))!.Directory.Path);
        Assert.Contains(_node.Names("/b"), n => n.EndsWith("-stray", StringComparison.Ordinal));
        Assert.Equal([1, 0, 0], after.All.Select(d => d.PartitionCount));
    }

    [Fact]
    public void The_topic_id_in_the_metadata_decides_between_two_logs_with_the_same_name()
    {
        var before = _node.Start();
        _node.Log(before, 0, "/a").Log.AppendOne(Batches.Of("old"));
        before.Close(Epoch);
        _node.Disk.Rename("/a/weather-0", "/b/kept");
        before = _node.Start();
        var (recreated, _) = before.GetOrCreate(P(0), new Uuid(5, 5), _node.Settings, before.FindDirectory("/a")!.Id);
        recreated!.Log.AppendOne(Batches.Of("new"));
        before.Close(Epoch);
        _node.Disk.Rename("/b/kept", "/b/weather-0");

        var after = _node.Start();
        after.RemoveStrays((_, id) => id == Topic);
        Assert.Equal(["old"], after.Find(P(0))!.Log.Values());
        Assert.Contains(_node.Names("/a"), n => n.EndsWith("-stray", StringComparison.Ordinal));
    }

    private void Copy(string from, string to)
    {
        _node.Disk.CreateDirectory(to);
        foreach (var entry in _node.Disk.List(from))
            _node.Disk.Replace($"{to}/{entry.Name}", _node.Disk.ReadAll($"{from}/{entry.Name}", 1 << 20));
    }
}
