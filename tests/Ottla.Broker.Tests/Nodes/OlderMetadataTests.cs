using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Nodes;

/// <summary>The metadata log is replaced with an earlier copy, while the partitions keep their later records.</summary>
public sealed class OlderMetadataTests
{
    private const string MetadataFolder = "/data/__cluster_metadata-0";
    private const string SeenFile = "/data/ottla-metadata-seen";

    private readonly MemoryFileSystem _files = new();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Producer_IDs_and_leader_epochs_continue_above_those_in_the_logs(bool keepsSeenFile)
    {
        var (topic, restoreMetadata) = await CreateTopicAndCopyMetadata();
        var (oldProducer, oldEpoch) = (0L, 0);
        for (var start = 0; start < 3; start++)
        {
            await using var node = await StartAsAfterCrash();
            using var client = await node.Connect();
            oldProducer = await NewProducerId(client);
            await client.Produce(topic, Batch.From(oldProducer, 0, "old"));
            oldEpoch = (await client.FirstPartitionOf("t")).LeaderEpoch;
        }

        restoreMetadata();
        if (!keepsSeenFile)
            _files.DeleteFile(SeenFile);
        int raisedEpoch;
        await using (var node = await TestNode.Start(_files))
        {
            using var client = await node.Connect();
            var producer = await NewProducerId(client);
            raisedEpoch = (await client.FirstPartitionOf("t")).LeaderEpoch;
            Assert.True(producer > oldProducer, $"The producer ID is {producer}.");
            Assert.True(raisedEpoch > oldEpoch, $"The leader epoch is {raisedEpoch}.");
            await client.Produce(topic, Batch.From(producer, 0, "new"));
            Assert.Equal(["old", "old", "old", "new"], await client.Values(topic));
            Assert.Contains("The leader epochs of 1 partitions were raised", node.Logged());
        }

        await using var restarted = await TestNode.Start(_files);
        using var reader = await restarted.Connect();
        Assert.Equal(raisedEpoch, (await reader.FirstPartitionOf("t")).LeaderEpoch);
        Assert.DoesNotContain("older than", restarted.Logged());
    }

    [Fact]
    public async Task An_ID_and_an_epoch_that_no_record_has_are_not_issued_again()
    {
        var (_, restoreMetadata) = await CreateTopicAndCopyMetadata();
        long oldProducer;
        int oldEpoch;
        await using (var node = await StartAsAfterCrash())
        {
            using var client = await node.Connect();
            oldProducer = await NewProducerId(client);
            oldEpoch = (await client.FirstPartitionOf("t")).LeaderEpoch;
        }

        restoreMetadata();
        await using var restored = await TestNode.Start(_files);
        using var again = await restored.Connect();
        Assert.True(await NewProducerId(again) > oldProducer);
        Assert.True((await again.FirstPartitionOf("t")).LeaderEpoch > oldEpoch);
    }

    [Fact]
    public async Task A_producer_ID_that_a_client_has_made_up_cannot_exhaust_the_IDs()
    {
        var (topic, _) = await CreateTopicAndCopyMetadata();
        await using (var node = await TestNode.Start(_files))
        {
            using var client = await node.Connect();
            Assert.Equal(ErrorCode.None, (await client.Produce(topic, Batch.From((1L << 48) - 1, 0, "a"))).ErrorCode);
        }

        await using var restarted = await TestNode.Start(_files);
        using var again = await restarted.Connect();
        Assert.Equal(0, await NewProducerId(again));
    }

    [Fact, Long]
    public async Task Brokers_replicate_again_after_their_controller_was_restored()
    {
        await using var cluster = await TestCluster.Start(["controller", "broker", "broker"]);
        Topic topic;
        using (var client = await cluster.Connect(2))
            topic = await client.CreateTopicOn("t", [2, 3]);
        await cluster.Stop(1);
        var restoreMetadata = CopyMetadata(cluster.DiskOf(1));
        await cluster.Start(1);
        foreach (var broker in (int[])[2, 3, 2, 3])
        {
            await cluster.Stop(broker);
            await cluster.Start(broker);
            await ProduceToBothReplicas(cluster, topic);
        }

        foreach (var node in (int[])[3, 2, 1])
            await cluster.Stop(node);
        restoreMetadata();
        cluster.DiskOf(2).DeleteDirectory(MetadataFolder);
        cluster.DiskOf(3).DeleteDirectory(MetadataFolder);
        await Task.WhenAll(cluster.Start(1), cluster.Start(2), cluster.Start(3));
        Assert.Equal(4, await ProduceToBothReplicas(cluster, topic));
    }

    /// <summary>Writes one record of a new producer, and returns its offset.</summary>
    private static async Task<long> ProduceToBothReplicas(TestCluster cluster, Topic topic)
    {
        using var any = await cluster.Connect(2);
        var partition = await TestWait.Until(() => any.FirstPartitionOf("t"), found => found.IsrNodes.Count == 2);
        using var leader = await cluster.Connect(partition.LeaderId);
        var batch = Batch.From(await NewProducerId(leader), 0, "value");
        var result = await TestWait.Until(() => leader.Produce(topic, batch), sent => sent.ErrorCode == ErrorCode.None);
        Assert.Equal(2, (await leader.FirstPartitionOf("t")).IsrNodes.Count);
        return result.BaseOffset;
    }

    private async Task<(Topic Topic, Action RestoreMetadata)> CreateTopicAndCopyMetadata()
    {
        Topic topic;
        await using (var node = await TestNode.Start(_files))
        {
            using var client = await node.Connect();
            topic = await client.CreateTopic("t");
        }

        return (topic, CopyMetadata(_files));
    }

    /// <summary>An unclean start raises the leader epoch.</summary>
    private Task<TestNode> StartAsAfterCrash()
    {
        _files.DeleteFile("/data/.kafka_cleanshutdown");
        return TestNode.Start(_files);
    }

    private static Action CopyMetadata(MemoryFileSystem files)
    {
        var paths = files.List(MetadataFolder).Select(file => $"{MetadataFolder}/{file.Name}");
        var copies = paths.ToDictionary(path => path, path => files.ReadAll(path, int.MaxValue));
        return () =>
        {
            files.DeleteDirectory(MetadataFolder);
            files.CreateDirectory(MetadataFolder);
            foreach (var (path, bytes) in copies)
                files.Replace(path, bytes);
        };
    }

    internal static async Task<long> NewProducerId(WireClient client)
    {
        var response = await TestWait.Until(
            () => client.Call<InitProducerIdResponse>(new InitProducerIdRequest { TransactionalId = null }, 4),
            response => response.ErrorCode == ErrorCode.None
        );
        return response.ProducerId;
    }
}
