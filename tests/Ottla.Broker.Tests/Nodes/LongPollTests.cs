using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Nodes;

public sealed class LongPollTests
{
    /// <summary>Much longer than any test waits, so a fetch that responds must have been woken.</summary>
    private const int ForeverMs = 10 * 60_000;

    [Fact]
    public async Task A_waiting_fetch_is_woken_by_an_append()
    {
        await using var node = await TestNode.Start();
        using var producer = await node.Connect();
        using var consumer = await node.Connect();
        var topic = await producer.CreateTopic("events", partitions: 2);
        var request = TopicClient.FetchOf(topic, 0, waitMs: ForeverMs);
        request.Topics[0].Partitions.Add(new() { Partition = 1, PartitionMaxBytes = 1 << 20 });
        for (var i = 0; i < 50; i++)
        {
            request.Topics[0].Partitions[1].FetchOffset = i;
            var id = await consumer.Send(ApiKey.Fetch, request, 18);
            await producer.Produce(topic, Batch.Of($"record {i}"), partition: 1);
            var response = await consumer.Receive<FetchResponse>(id, 18);
            Assert.Equal([(i, $"record {i}")], Batch.Read(response.Responses[0].Partitions[1].Records));
        }
    }

    [Fact]
    public async Task A_fetch_that_wants_more_bytes_waits_until_they_are_there()
    {
        await using var node = await TestNode.Start();
        using var producer = await node.Connect();
        using var consumer = await node.Connect();
        var topic = await producer.CreateTopic("events");
        var request = TopicClient.FetchOf(topic, 0, waitMs: ForeverMs);
        request.MinBytes = 3_000;
        var id = await consumer.Send(ApiKey.Fetch, request, 18);
        for (var i = 0; i < 3; i++)
            await producer.Produce(topic, Batch.OfBytes(1_000));
        Assert.Equal(
            3,
            Batch.Read(TopicClient.SinglePartition(await consumer.Receive<FetchResponse>(id, 18)).Records).Count
        );
    }

    [Fact]
    public async Task A_fetch_without_new_records_responds_after_its_maximum_wait()
    {
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        var topic = await client.CreateTopic("events");
        var response = TopicClient.SinglePartition(
            await client.Call<FetchResponse>(TopicClient.FetchOf(topic, 0, waitMs: 50), 18)
        );
        Assert.Equal((ErrorCode.None, 0), (response.ErrorCode, response.Records.Length));
    }

    [Fact]
    public async Task A_node_that_stops_does_not_wait_for_fetches()
    {
        var node = await TestNode.Start();
        using var client = await node.Connect();
        var topic = await client.CreateTopic("events");
        await client.Send(ApiKey.Fetch, TopicClient.FetchOf(topic, 0, waitMs: ForeverMs), 18);
        using var idle = await node.Connect();
        await node.DisposeAsync();
        await idle.AssertClosed();
    }

    [Fact]
    public async Task A_waiting_fetch_reports_that_its_topic_was_deleted()
    {
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        using var consumer = await node.Connect();
        var topic = await client.CreateTopic("events");
        await client.Produce(topic, Batch.Of("a"));
        var id = await consumer.SendAndWaitUntilPending(
            ApiKey.Fetch,
            TopicClient.FetchOf(topic, 1, waitMs: ForeverMs),
            18
        );
        await client.DeleteTopic(topic);
        var response = await consumer.Receive<FetchResponse>(id, 18);
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, TopicClient.SinglePartition(response).ErrorCode);
        Assert.Equal(ErrorCode.UnknownTopicId, (await client.Fetch(topic, 0)).ErrorCode);
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, (await client.Fetch(topic, 0, version: 12)).ErrorCode);
        Assert.Equal(ErrorCode.UnknownTopicId, (await client.Produce(topic, Batch.Of("b"))).ErrorCode);
        var again = await client.CreateTopic("events");
        Assert.Equal(0, (await client.Produce(again, Batch.Of("new"))).BaseOffset);
        Assert.Equal(["new"], await client.Values(again));
    }

    [Fact]
    public async Task A_session_reports_a_deleted_and_a_recreated_topic()
    {
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        var topic = await client.CreateTopic("events");
        var request = TopicClient.FetchOf(topic, 0);
        request.SessionEpoch = 0;
        var begun = await client.Call<FetchResponse>(request, 18);
        await client.DeleteTopic(topic);
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, await Next(1));
        await client.CreateTopic("events");
        Assert.Equal(ErrorCode.InconsistentTopicId, await Next(2));

        async Task<ErrorCode> Next(int epoch) =>
            TopicClient
                .SinglePartition(
                    await client.Call<FetchResponse>(
                        new FetchRequest
                        {
                            SessionId = begun.SessionId,
                            SessionEpoch = epoch,
                            MaxBytes = 1 << 20,
                        },
                        18
                    )
                )
                .ErrorCode;
    }

    [Fact]
    public async Task Unknown_partitions_do_not_end_the_wait_for_the_others()
    {
        await using var node = await TestNode.Start();
        using var producer = await node.Connect();
        using var consumer = await node.Connect();
        var topic = await producer.CreateTopic("events");
        var request = TopicClient.FetchOf(topic, 0, waitMs: ForeverMs);
        request.Topics[0].Partitions.Add(new() { Partition = 7, PartitionMaxBytes = 1 << 20 });
        request.Topics.Add(
            new()
            {
                Topic = "gone",
                TopicId = new Uuid(1, 2),
                Partitions = [new() { PartitionMaxBytes = 1 << 20 }],
            }
        );
        foreach (var version in (short[])[12, 18])
        {
            request.Topics[0].Partitions[0].FetchOffset = version == 12 ? 0 : 1;
            var id = await consumer.Send(ApiKey.Fetch, request, version);
            await producer.Produce(topic, Batch.Of("a"));
            var responses = (await consumer.Receive<FetchResponse>(id, version))
                .Responses.SelectMany(t => t.Partitions)
                .Select(p => p.ErrorCode);
            var unknownTopic = version == 12 ? ErrorCode.UnknownTopicOrPartition : ErrorCode.UnknownTopicId;
            Assert.Equal([ErrorCode.None, ErrorCode.UnknownTopicOrPartition, unknownTopic], responses);
        }
    }

    [Fact]
    public async Task A_fetch_of_only_unknown_partitions_responds_immediately()
    {
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        var response = await client.Call<FetchResponse>(
            TopicClient.FetchOf(new Topic("gone", new Uuid(1, 2)), 0, waitMs: ForeverMs),
            18
        );
        Assert.Equal(ErrorCode.UnknownTopicId, TopicClient.SinglePartition(response).ErrorCode);
    }

    [Fact]
    public async Task MinBytes_is_capped_at_MaxBytes()
    {
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        var topic = await client.CreateTopic("events");
        await client.Produce(topic, Batch.OfBytes(2_000));
        var request = TopicClient.FetchOf(topic, 0, bytesMax: 1_000, waitMs: ForeverMs);
        request.MinBytes = 1 << 20;
        Assert.NotEqual(0, TopicClient.SinglePartition(await client.Call<FetchResponse>(request, 18)).Records.Length);
    }

    [Fact]
    public async Task A_replica_fetch_from_a_broker_that_is_not_a_follower_is_rejected()
    {
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        var topic = await client.CreateTopic("events");
        await client.Produce(topic, Batch.Of("a"));
        foreach (var replica in (int[])[1, 5])
        {
            var request = TopicClient.FetchOf(topic, 0, waitMs: ForeverMs);
            request.ReplicaState.ReplicaId = replica;
            Assert.Equal(
                ErrorCode.NotLeaderOrFollower,
                TopicClient.SinglePartition(await client.Call<FetchResponse>(request, 18)).ErrorCode
            );
        }
    }

    [Fact]
    public async Task A_topic_that_is_deleted_and_made_again_under_readers_never_shows_old_records()
    {
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        using var reader = await node.Connect();
        for (var round = 0; round < 10; round++)
        {
            var topic = await client.CreateTopic("events");
            await client.Produce(topic, Batch.Of($"round {round}", new string('x', 40_000)));
            var reading = reader.Fetch(topic, 0, version: 12);
            await client.DeleteTopic(topic);
            var response = await reading;
            if (response.ErrorCode == ErrorCode.None)
                Assert.Equal($"round {round}", Batch.Values(response.Records)[0]);
            else
                Assert.Equal(ErrorCode.UnknownTopicOrPartition, response.ErrorCode);
        }
    }

    [Fact]
    public async Task A_session_returns_only_changed_partitions()
    {
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        var topic = await client.CreateTopic("events", partitions: 3);
        var first = TopicClient.FetchOf(topic, 0);
        first.SessionEpoch = 0;
        for (var i = 1; i < 3; i++)
            first.Topics[0].Partitions.Add(new() { Partition = i, PartitionMaxBytes = 1 << 20 });
        var opened = await client.Call<FetchResponse>(first, 18);
        Assert.NotEqual(0, opened.SessionId);
        Assert.Equal(3, opened.Responses[0].Partitions.Count);

        var next = new FetchRequest
        {
            SessionId = opened.SessionId,
            SessionEpoch = 1,
            MinBytes = 1,
        };
        Assert.Empty((await client.Call<FetchResponse>(next, 18)).Responses);
        await client.Produce(topic, Batch.Of("a"), partition: 2);
        next.SessionEpoch = 2;
        var changed = TopicClient.SinglePartition(await client.Call<FetchResponse>(next, 18));
        Assert.Equal((2, "a"), (changed.PartitionIndex, Batch.Values(changed.Records)[0]));

        next.SessionEpoch = 9;
        Assert.Equal(ErrorCode.InvalidFetchSessionEpoch, (await client.Call<FetchResponse>(next, 18)).ErrorCode);
        next.SessionId ^= 1;
        Assert.Equal(ErrorCode.FetchSessionIdNotFound, (await client.Call<FetchResponse>(next, 18)).ErrorCode);
    }

    [Fact]
    public async Task A_fetch_without_a_wait_time_still_waits_for_records_from_remote_storage()
    {
        var files = new MemoryFileSystem();
        files.CreateDirectory("/remote");
        await using var node = await TestNode.Start(
            files,
            ("remote.log.storage.system.enable", "true"),
            ("rsm.config.storage.root", "/remote"),
            ("rlmm.config.remote.log.metadata.topic.num.partitions", "1"),
            ("rlmm.config.remote.log.metadata.topic.replication.factor", "1"),
            ("remote.fetch.max.wait.ms", "600000"),
            ("remote.log.manager.task.interval.ms", "50"),
            ("log.retention.check.interval.ms", "50"),
            ("log.initial.task.delay.ms", "0")
        );
        using var client = await node.Connect();
        var topic = await client.CreateTopic(
            "t",
            1,
            ("remote.storage.enable", "true"),
            ("internal.segment.bytes", "1024"),
            ("local.retention.bytes", "1")
        );
        await client.Produce(topic, Batch.OfBytes(800));
        await client.Produce(topic, Batch.OfBytes(800));
        await TestWait.Until(() => files.Status("/data/t-0/00000000000000000000.log") is null);

        Assert.NotEmpty(await client.Values(topic));
    }
}
