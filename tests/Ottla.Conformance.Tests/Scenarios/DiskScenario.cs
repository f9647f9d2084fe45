using Ottla.TestSupport.Nodes;
using static Ottla.Conformance.Tests.Scenarios.RecordRequests;
using static Ottla.Conformance.Tests.Scenarios.TopicRequests;

namespace Ottla.Conformance.Tests.Scenarios;

/// <summary>Log directories, and the failure of one. It runs last, because coordinators may be on that disk.</summary>
internal sealed class DiskScenario : Scenario
{
    public override async Task Run()
    {
        var cluster = Session.Cluster;
        var healthy = await CreateTopicIn(cluster.FirstDisk, "healthy");
        await Compare("a partition", LogDirs(healthy));
        await Compare("a name given twice", LogDirs(healthy).Twice(request => request.Topics));
        await Compare("a missing topic", LogDirs(Missing));
        await Compare("no topic", new DescribeLogDirsRequest { Topics = [] });
        await Compare("the current directory", MoveTo(cluster.FirstDisk, healthy));
        await Compare("a name given twice", MoveTo(cluster.FirstDisk, healthy).Twice(request => request.Dirs));
        await Compare("an unknown directory", MoveTo("/no/such/directory", healthy));
        await Compare("a relative path", MoveTo("data", healthy));
        await Compare("a missing topic", MoveTo(cluster.FirstDisk, Missing));
        await Compare("a missing partition", MoveTo(cluster.FirstDisk, healthy, partition: 9));
        if (!cluster.HasSecondDisk)
            return;

        var lost = await CreateTopicIn(cluster.SecondDisk, "lost");
        cluster.BreakSecondDisk();
        // A timestamp beyond segment.ms makes the log roll.
        var late = TestRecord.BuildBatch(new(), new TestRecord(TimestampMs + 60_000, "k", "v"));
        await CompareAs(Clusters.User.Anonymous, 3, "a write that finds the failed disk", Produce(lost, new(late)));
        await CallUntil<MetadataResponse>(MetadataOf(lost.Name), described =>
            described.Topics[0].Partitions[0].LeaderId == -1
        );
        await Session.WaitForMetadata();

        foreach (var request in ToLeaderOf(lost))
            await Compare("a failed disk", request);
        await Compare("a failed disk", MetadataOf(lost.Name));
        await Compare("a failed disk", DescribePartitions(lost.Name));
        await Compare("a failed disk", LogDirs(lost));
        await Compare("a failed disk", MoveTo(cluster.SecondDisk, healthy));
        await Compare("a replica on a failed disk", MoveTo(cluster.FirstDisk, lost));
        await Compare("a healthy disk beside a failed one", Produce(healthy, BatchOf("b")));
    }

    /// <summary>Creates topics until one lands in the directory. A move would leave the timing to the broker.</summary>
    private async Task<Topic> CreateTopicIn(string directory, string name)
    {
        // The other directory's replicas are kept, so that this one soon has the fewest.
        for (var attempt = 0; ; attempt++)
        {
            var topic = await CreateTopic(NewTopicOn(name, [1], ("segment.ms", "1000")));
            await Append(topic, BatchOf("a"));
            if (Directory.Exists(Path.Combine(directory, $"{name}-0")))
                return topic;

            await Call<DeleteTopicsResponse>(Delete(name));
            await CreateTopic(NewTopicOn($"filler-{name}-{attempt}", [1]));
            Assert.True(attempt < 100, $"No new partition was placed in {directory}.");
        }
    }
}
