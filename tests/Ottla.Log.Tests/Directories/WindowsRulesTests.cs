using Ottla.Log.Tests.Compaction;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;

namespace Ottla.Log.Tests.Directories;

/// <summary>Log directories on a file system with Windows' rules for open files and for the case of names.</summary>
public sealed class WindowsRulesTests
{
    private readonly CompactionFixture _fixture = new(directories: 2, windowsRules: true);

    private DirectoriesFixture Node => _fixture.Node;

    [Fact]
    public void A_partition_is_deleted_and_created_again_while_a_consumer_reads_it()
    {
        _fixture.Append(("a", "old"));
        var inFlight = Read();
        Assert.Equal(ErrorCode.None, _fixture.Directories.Delete(DirectoriesFixture.P(0)));
        var (again, error) = _fixture.Directories.GetOrCreate(
            DirectoriesFixture.P(0),
            new Uuid(9, 9),
            Node.Settings,
            new Uuid(7, 200)
        );
        Assert.Equal((ErrorCode.None, 0), (error, again!.Log.LogEndOffset.Value));
        _fixture.Directories.Tick();
        Assert.Single(Batches.Headers(inFlight.Bytes()));
        AssertOnlyRemaining("/a", "weather-0");
    }

    [Fact]
    public void A_topic_that_is_named_like_a_device_fails_alone()
    {
        _fixture.Append(("a", "1"));
        Node.Before = call =>
        {
            if (call.Path.EndsWith("aux.events-0", StringComparison.Ordinal))
                throw new ReservedNameException(call.Path);
        };
        var (_, error) = _fixture.Directories.GetOrCreate(new("aux.events", 0), new Uuid(9, 9), Node.Settings);
        _fixture.Directories.Tick();

        Assert.Equal(ErrorCode.KafkaStorageError, error);
        Assert.Empty(Node.Failures);
        Assert.Equal([(0L, "a", "1")], _fixture.Records());
    }

    [Fact]
    public void A_partition_moves_to_another_directory_while_a_consumer_reads_it()
    {
        _fixture.Append(("a", "1"));
        var inFlight = Read();
        Assert.Equal(ErrorCode.None, _fixture.Directories.BeginMove(DirectoriesFixture.P(0), "/b"));
        _fixture.Directories.Tick();
        _fixture.Directories.Tick();
        Assert.Equal("/b", _fixture.Hosted.Directory.Path);
        Assert.Equal([(0L, "a", "1")], _fixture.Records());
        Assert.Single(Batches.Headers(inFlight.Bytes()));
        AssertOnlyRemaining("/a");
    }

    [Fact]
    public void A_segment_is_compacted_twice_while_a_consumer_reads_its_first_version()
    {
        _fixture.Append(("a", "1"));
        var inFlight = Read();
        for (var value = 2; value <= 3; value++)
        {
            _fixture.Append(("a", $"{value}"));
            _fixture.Roll();
            Assert.Equal(1, _fixture.Clean());
        }

        _fixture.Directories.Tick();
        Assert.Equal([(2L, "a", "3")], _fixture.Records());
        Assert.Single(Batches.Headers(inFlight.Bytes()));
        AssertOnlyRemaining("/a", "weather-0");
        Assert.DoesNotContain(Node.Names("/a/weather-0"), name => name.EndsWith(".deleted", StringComparison.Ordinal));
    }

    [Fact]
    public void A_checkpoint_that_another_program_has_open_is_written_later()
    {
        const string checkpoint = "/a/replication-offset-checkpoint";
        _fixture.Directories.WriteHighWatermarks();
        _fixture.Append(("a", "1"));
        using (Node.Disk.Open(checkpoint, OpenFor.Reading))
            _fixture.Directories.WriteHighWatermarks();
        Assert.Empty(Node.Failures);
        _fixture.Directories.WriteHighWatermarks();
        Assert.Contains("weather 0 1", Node.Text(checkpoint));
    }

    [Fact]
    public void A_topic_whose_name_differs_only_in_case_leaves_the_other_topic_intact()
    {
        _fixture.Append(("a", "1"));
        var (_, error) = _fixture.Directories.GetOrCreate(
            new("Weather", 0),
            new Uuid(9, 9),
            Node.Settings,
            new Uuid(7, 200)
        );
        Assert.Equal(ErrorCode.KafkaStorageError, error);
        _fixture.Directories.Close(DirectoriesFixture.Epoch);
        _fixture.Start();
        Assert.Equal([(0L, "a", "1")], _fixture.Records());
        AssertOnlyRemaining("/a", "weather-0");
    }

    [Fact]
    public void A_crash_during_the_deletion_of_an_open_partition_leaves_a_prefix_of_its_records()
    {
        for (var calls = 0; ; calls++)
        {
            var fixture = new CompactionFixture(windowsRules: true);
            for (var segment = 0; segment < 3; segment++)
            {
                fixture.Append(($"{segment}", "value"));
                fixture.Roll();
            }

            using (fixture.Log.ReadToEnd(Offset.Zero, 1000, atLeastOneBatch: true).Records)
            {
                fixture.Node.CallsUntilCrash = calls;
                var crash = Record.Exception(() => fixture.Directories.Delete(DirectoriesFixture.P(0)));
                if (crash is null)
                    return;
                Assert.IsType<SimulatedCrashException>(crash);
            }

            fixture.Node.CallsUntilCrash = null;
            fixture.Start();
            var offsets = fixture.Records().Select(record => (int)record.Offset).ToList();
            Assert.Equal(Enumerable.Range(0, (int)fixture.Log.LogEndOffset.Value), offsets);
        }
    }

    private LogSlice Read() => _fixture.Log.ReadToEnd(Offset.Zero, 1, atLeastOneBatch: true);

    private void AssertOnlyRemaining(string directory, params string[] partitions)
    {
        Node.Advance(60_000);
        _fixture.Directories.Tick();
        Assert.Empty(Node.Failures);
        Assert.Equal(
            partitions,
            Node.Disk.List(directory).Where(entry => entry.IsDirectory).Select(entry => entry.Name)
        );
    }
}
