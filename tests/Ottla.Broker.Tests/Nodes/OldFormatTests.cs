using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Nodes;

/// <summary>A node with messages of format 1, from before Kafka 0.11.</summary>
public sealed class OldFormatTests
{
    private readonly MemoryFileSystem _files = new();

    [Fact]
    public async Task A_compressed_offset_commit_is_loaded()
    {
        // Version 1 of the key: group g, topic t, partition 0. Version 0 of the value: offset 7, no metadata, a time.
        var key = Convert.FromHexString("0001" + "000167" + "000174" + "00000000");
        var value = Convert.FromHexString("0000" + "0000000000000007" + "0000" + "0000100000000000");
        await CreateTopics();
        await using var node = await Restart(
            "__consumer_offsets",
            LegacyBatches.Wrap(0, LegacyBatches.Binary(0, key, value))
        );
        using var client = await node.Connect();

        var request = new OffsetFetchRequest { Groups = [new() { GroupId = "g", Topics = null }] };
        var response = await TestWait.Until(
            () => client.Call<OffsetFetchResponse>(request, 9),
            fetched => fetched.Groups[0].ErrorCode == ErrorCode.None
        );
        Assert.Equal(7, response.Groups[0].Topics[0].Partitions[0].CommittedOffset);
    }

    [Fact]
    public async Task A_share_group_gets_every_record_of_a_compressed_message()
    {
        var topic = await CreateTopics();
        await using var node = await Restart("t", LegacyBatches.Gzip(2, ("k", "a"), ("k", "b"), ("k", "c")));
        using var client = await node.Connect();
        await ShareClient.CreateGroup(client, "s", topic, ("share.auto.offset.reset", "earliest"));
        using var worker = await ShareClient.Connect(node, "s", "a", topic);
        Assert.Equal("0-2x1", await worker.Take());
    }

    private async Task<Topic> CreateTopics()
    {
        await using var node = await TestNode.Start(_files, ("offsets.topic.num.partitions", "1"));
        using var client = await node.Connect();
        var request = new FindCoordinatorRequest { Key = "g" };
        await TestWait.Until(
            () => client.Call<FindCoordinatorResponse>(request, 3),
            found => found.ErrorCode == ErrorCode.None
        );
        return await client.CreateTopic("t", 1, ("retention.ms", "-1"));
    }

    private Task<TestNode> Restart(string topic, byte[] segment)
    {
        _files.DeleteFile("/data/.kafka_cleanshutdown");
        _files.Replace($"/data/{topic}-0/{0:D20}.log", segment);
        return TestNode.Start(_files, ("offsets.topic.num.partitions", "1"));
    }
}
