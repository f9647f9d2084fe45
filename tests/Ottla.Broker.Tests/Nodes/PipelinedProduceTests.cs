using System.Runtime.InteropServices;
using Ottla.Broker.Net;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;
using Ottla.TestSupport.Nodes;
using Ottla.TestSupport.Processes;

namespace Ottla.Broker.Tests.Nodes;

public sealed class PipelinedProduceTests
{
    [Theory]
    [InlineData(true, false, 5)]
    [InlineData(false, false, 1)]
    [InlineData(true, true, 1)]
    public async Task Requests_are_appended_ahead_only_if_each_replica_would_recognize_their_retries(
        bool isIdempotent,
        bool isFollowerKafka,
        int appendedAhead
    )
    {
        await using var cluster = await TestCluster.Start(
            ["broker,controller", "broker"],
            ("replica.lag.time.max.ms", "600000"),
            ("broker.session.timeout.ms", "600000")
        );
        using var disk = new BlockingDisk();
        using var client = await cluster.Connect(1);
        var topic = await client.CreateTopicOn("t", [1, 2]);
        await TestWait.Until(
            () => client.Produce(topic, Batch.From(6, 0, "first")),
            r => r.ErrorCode == ErrorCode.None
        );
        if (isFollowerKafka)
            await client.Call<FetchResponse>(new FetchRequest { ReplicaId = 2 }, 12);

        var appended = 0;
        disk.Block(FileOperation.Write, "/t-0/", ".log");
        cluster.BeforeFileCall = (node, call) =>
        {
            if (node == 2)
                disk.Before(call);
            else if (call is { Operation: FileOperation.Write, Path: "/data/t-0/00000000000000000000.log" })
                appended++;
        };
        var requests = Enumerable
            .Range(0, 6)
            .Select(n => TopicClient.ProduceTo(topic, isIdempotent ? Batch.From(7, n, "x") : Batch.Of("x")));
        await client.SendRaw(
            requests.SelectMany((request, id) => WireClient.Frame(ApiKey.Produce, request, 13, id)).ToArray()
        );
        await disk.WhenBlocked(1);
        await TestWait.Until(() => Volatile.Read(ref appended) == appendedAhead);

        disk.Release();
        for (var id = 0; id < 6; id++)
        {
            var result = (await client.Receive<ProduceResponse>(id, 13)).Responses[0].PartitionResponses[0];
            Assert.Equal((ErrorCode.None, id + 1), (result.ErrorCode, result.BaseOffset));
        }
    }

    [Theory]
    [InlineData("behind a commit")]
    [InlineData("with unknown tags")]
    [InlineData("without a producer ID")]
    [InlineData("queued behind another write")]
    public Task A_waiting_request_does_not_keep_its_frame_alive(string kind) =>
        OwnProcess.Run(() => AssertFrameIsCollectedWhileWaiting(kind));

    private static async Task AssertFrameIsCollectedWhileWaiting(string kind)
    {
        await using var cluster = await TestCluster.Start(
            ["broker,controller", "broker"],
            ("replica.lag.time.max.ms", "600000"),
            ("broker.session.timeout.ms", "600000"),
            ("socket.request.max.bytes", "60000"),
            ("queued.max.request.bytes", "60000")
        );
        using var leaderDisk = new BlockingDisk();
        using var followerDisk = new BlockingDisk();
        using var client = await cluster.Connect(1);
        using var otherClient = await cluster.Connect(1);
        var topic = await client.CreateTopicOn("t", [1, 2]);
        await TestWait.Until(
            () => client.Produce(topic, Batch.From(7, 0, "first")),
            r => r.ErrorCode == ErrorCode.None
        );
        followerDisk.Block(FileOperation.Write, "/t-0/", ".log");
        cluster.BeforeFileCall = (node, call) => (node == 1 ? leaderDisk : followerDisk).Before(call);
        WeakReference? frame = null;
        cluster.BeforeReceive = buffer =>
        {
            if (MemoryMarshal.TryGetArray(buffer, out var part) && part.Array!.Length > FrameMemory.PooledBytesMax)
                frame = new(part.Array);
        };

        // Its buffer of 64 KiB exceeds the memory for requests, so it is not pooled.
        var value = new string('x', 50_000);
        var large = kind switch
        {
            "behind a commit" => TopicClient.ProduceTo(topic, Batch.Of(value), acks: 1),
            "with unknown tags" => TopicClient.ProduceTo(topic, Batch.From(7, 2, value)),
            _ => TopicClient.ProduceTo(topic, Batch.Of(value)),
        };
        large.TimeoutMs = int.MaxValue;
        if (kind == "with unknown tags")
            large.TopicData[0].UnknownTags = [new(99, new byte[1])];
        var small = TopicClient.ProduceTo(topic, Batch.From(7, 1, "small"));
        small.TimeoutMs = int.MaxValue;
        var isQueued = kind == "queued behind another write";
        if (isQueued)
            leaderDisk.Block(FileOperation.Write, "/t-0/", ".log");
        var smallClient = isQueued ? otherClient : client;
        var first = await smallClient.Send(ApiKey.Produce, small, 13);
        await leaderDisk.WhenBlocked(isQueued ? 1 : 0);
        var second = await client.Send(ApiKey.Produce, large, 13);
        await TestWait.Until(() => frame is not null);
        if (isQueued)
        {
            // After a stalled write, the partition counts as slow, so the batch is queued even if it comes late.
            await Task.Delay(DiskActivity.Stall);
            leaderDisk.Release();
        }

        await TestWait.Until(() =>
        {
            GC.Collect();
            return !frame!.IsAlive;
        });

        followerDisk.Release();
        ProduceResponse[] responses =
        [
            await smallClient.Receive<ProduceResponse>(first, 13),
            await client.Receive<ProduceResponse>(second, 13),
        ];
        Assert.All(responses, response =>
            Assert.Equal(ErrorCode.None, response.Responses[0].PartitionResponses[0].ErrorCode)
        );
    }
}
