using Ottla.Conformance.Tests.Clusters;
using Ottla.Conformance.Tests.Comparing;
using Ottla.Conformance.Tests.Recording;

namespace Ottla.Conformance.Tests;

/// <summary>A recording of Kafka is reused only if it is intact and none of its inputs has changed.</summary>
public sealed class RecordingTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("ottla-recordings-").FullName;
    private readonly Transcript _transcript = TranscriptTests.TranscriptOf(new MetadataResponse { ClusterId = "c" });

    private RecordingCache Cache => new(_folder);

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void A_transcript_is_found_under_its_own_key_only()
    {
        Cache.Store("first", _transcript);
        var file = Assert.Single(Directory.GetFiles(_folder));
        File.Copy(file, file.Replace("first", "second"));

        Assert.Equal(_transcript.Responses, Cache.Find("first")?.Responses);
        Assert.Null(Cache.Find("second"));
        Assert.Null(Cache.Find("third"));
    }

    [Fact]
    public void A_damaged_or_incomplete_recording_is_not_reused()
    {
        Cache.Store("key", _transcript);
        var file = Assert.Single(Directory.GetFiles(_folder));
        var intact = File.ReadAllBytes(file);

        for (var position = 0; position < intact.Length; position++)
        {
            File.WriteAllBytes(file, intact[..position]);
            Assert.Null(Cache.Find("key"));
            File.WriteAllBytes(file, [.. intact[..position], (byte)~intact[position], .. intact[(position + 1)..]]);
            Assert.Null(Cache.Find("key"));
        }
    }

    [Fact]
    public void A_transcript_with_a_failed_scenario_is_not_kept()
    {
        _transcript.Failures.Add("FetchScenario failed on Kafka");

        Cache.Store("key", _transcript);

        Assert.Null(Cache.Find("key"));
    }

    [Fact]
    public void The_number_of_recordings_is_bounded()
    {
        for (var key = 0; key <= RecordingCache.FilesMax; key++)
            Cache.Store($"{key}", _transcript);

        Assert.Equal(RecordingCache.FilesMax, Directory.GetFiles(_folder).Length);
        Assert.NotNull(Cache.Find($"{RecordingCache.FilesMax}"));
    }

    [Fact]
    public void The_key_changes_with_the_options_the_jars_and_the_start_scripts()
    {
        var options = new ClusterOptions("4.4", HasAuthorizer: true);
        Write("bin/kafka-server-start.sh", "first");
        Write("libs/kafka.jar", "first");
        List<string> keys = [RecordingKey.Of(_folder, options)];

        Write("logs/server.log", "A run of Kafka writes here.");
        Assert.Equal(keys[0], RecordingKey.Of(_folder, options));

        keys.Add(RecordingKey.Of(_folder, options with { HasAuthorizer = false }));
        keys.Add(RecordingKey.Of(_folder, options with { Release = "3.9" }));
        foreach (var changed in new[] { "libs/kafka.jar", "libs/added.jar", "bin/kafka-server-start.sh" })
        {
            Write(changed, "other");
            keys.Add(RecordingKey.Of(_folder, options));
        }

        Assert.Distinct(keys);
    }

    [Theory]
    [InlineData("Scenarios/FetchScenario.cs", true)]
    [InlineData("Clusters/ComparedCluster.cs", true)]
    [InlineData("Comparing/ResponseFields.cs", true)]
    [InlineData("Nodes/WireClient.cs", true)]
    [InlineData("Wire/MessageReader.cs", true)]
    [InlineData("Tables.g.cs", true)]
    [InlineData("Features/FeatureCatalog.cs", true)]
    [InlineData("Differences/IntendedDifferences.cs", false)]
    [InlineData("Replication/Partition.cs", false)]
    public void The_key_covers_the_script_and_the_codec_but_not_the_broker(string source, bool isCovered) =>
        Assert.Equal(isCovered, RecordingKey.Sources().Any(found => found.Path.Replace('\\', '/').EndsWith(source)));

    private void Write(string name, string text)
    {
        var path = Path.Combine(_folder, name);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, text);
    }
}
