using Ottla.Conformance.Tests.Clusters;
using Ottla.Protocol.Batches;
using Ottla.TestSupport.Nodes;
using static Ottla.Conformance.Tests.Scenarios.RecordRequests;

namespace Ottla.Conformance.Tests.Scenarios;

/// <summary>Writes without a transaction.</summary>
internal sealed class ProduceScenario : Scenario
{
    public override async Task Run()
    {
        var topic = await CreateTopic("produced", partitions: 2);
        await Compare("acks=all", Produce(topic, BatchOf("a", "b")));
        await Compare("acks=1", Produce(topic, BatchOf("a"), acks: 1));
        await Compare("invalid acks", Produce(topic, BatchOf("a"), acks: 2));
        await Compare("no topic", Produce(topic, BatchOf("a")).With(request => request.TopicData = []));
        await Compare(
            "an internal topic",
            Produce(new Topic("__consumer_offsets", Uuid.Zero), BatchOf("a")),
            until: 12
        );
        await Compare("a timeout of 0", Produce(topic, BatchOf("a")).With(request => request.TimeoutMs = 0));
        foreach (var request in ToLeaderOf(Missing))
            await Compare("a missing topic", request);
        foreach (var request in ToLeaderOf(topic, partition: 9))
            await Compare("a missing partition", request);
        foreach (var request in ToLeaderOf(topic, partition: -1))
            await Compare("a negative partition", request);

        await Compare(
            "a name given twice",
            Produce(await CreateTopic("produced-twice"), BatchOf("a")).Twice(request => request.TopicData)
        );
        await Compare(
            "a partition given twice",
            Produce(await CreateTopic("produced-again"), BatchOf("a"))
                .Twice(request => request.TopicData[0].PartitionData)
        );

        var plain = await CreateTopic("plain-batches");
        await CompareAs(
            User.TopicsOnly,
            "a plain batch with an empty transactional ID",
            Produce(plain, BatchOf("a")).With(request => request.TransactionalId = "")
        );
        await CompareAs(
            User.TopicsOnly,
            "a plain batch with an unused transactional ID",
            Produce(plain, BatchOf("a")).With(request => request.TransactionalId = "unused")
        );
        await CompareAs(
            User.TopicsOnly,
            "an idempotent batch with an unused transactional ID",
            Produce(plain, BatchOf(6_000, 0, 0)).With(request => request.TransactionalId = "unused")
        );

        await CompareCodecs();
        await CompareInvalidBatches(topic);
        await CompareTopicConfigs();
        await CompareIdempotence();
    }

    private async Task CompareCodecs()
    {
        foreach (var codec in Enum.GetValues<CompressionType>())
        {
            var name = codec == CompressionType.None ? "uncompressed" : codec.ToString().ToLowerInvariant();
            var batch = BatchOf(new BatchOptions { Compression = codec }, "a", "b");
            var topic = await CreateTopic($"sent-{name}");
            await Compare($"batches in {name}", Produce(topic, batch));
            await Compare($"batches in {name}", Fetch(topic));
            await Compare($"batches in {name}", ListOffsets(topic, TimestampMs + 1));

            var recompressed = await CreateTopic($"stored-{name}", 1, ("compression.type", name));
            await Compare(
                $"a topic in {name}",
                Produce(recompressed, BatchOf(new BatchOptions { Compression = CompressionType.Gzip }, "a"))
            );
            await Compare($"a topic in {name}", Fetch(recompressed));
        }
    }

    private async Task CompareInvalidBatches(Topic topic)
    {
        var valid = BatchOf("a").Memory.ToArray();
        byte[] wrongChecksum = [.. valid[..^1], 9];
        await Compare("a wrong checksum", Produce(topic, new(wrongChecksum)));
        await Compare("two batches", Produce(topic, new((byte[])[.. valid, .. valid])));
        await Compare("a partial batch", Produce(topic, new(valid.AsMemory(..^1))));
        await Compare("no batch", Produce(topic, Records.Empty));
        await Compare("message format 1", Produce(topic, new(LegacyBatches.Plain(0, "k", "v"))));
        await Compare("a control batch", Produce(topic, BatchOf(new BatchOptions { IsControl = true }, "a")));
        await Compare("a base offset", Produce(topic, BatchOf(new BatchOptions { BaseOffset = new(5) }, "a")));
        await Compare(
            "a timestamp in the future",
            Produce(topic, new(TestRecord.BuildBatch(new(), new TestRecord(long.MaxValue / 2, "k", "v"))))
        );

        var mixed = Produce(await CreateTopic("partly-valid", partitions: 2), BatchOf("a"));
        mixed.TopicData[0].PartitionData.Add(new() { Index = 1, Records = new(wrongChecksum) });
        await Compare("a valid and an invalid batch", mixed);
    }

    private async Task CompareTopicConfigs()
    {
        var small = await CreateTopic("small", 1, ("max.message.bytes", "100"));
        await Compare("a batch that is too large", Produce(small, BatchOf(new string('x', 200))));

        var compacted = await CreateTopic("compacted", 1, ("cleanup.policy", "compact"));
        var withoutKey = TestRecord.BuildBatch(
            new(),
            new TestRecord(TimestampMs, "k", "v"),
            new TestRecord(TimestampMs, null, "v")
        );
        await Compare("a record without a key", Produce(compacted, new(withoutKey)));
        await Compare("a compacted topic", DeleteRecords(compacted, 0));

        var stamped = await CreateTopic("stamped", 1, ("message.timestamp.type", "LogAppendTime"));
        await Compare("log append time", Produce(stamped, BatchOf("a")));
        await Compare("log append time", Fetch(stamped));
    }

    private async Task CompareIdempotence()
    {
        var topic = await CreateTopic("idempotent");
        await CompareAt(
            13,
            "a first sequence above 0 in an empty log",
            Produce(await CreateTopic("never-written"), BatchOf(6_999, 0, 5))
        );
        foreach (var version in Versions(ApiKey.Produce))
        {
            var producer = 7_000 + version;
            await CompareAt(version, "a new producer", Produce(topic, BatchOf(producer, 1, 0)));
            await CompareAt(version, "a duplicate", Produce(topic, BatchOf(producer, 1, 0)));
            await CompareAt(version, "a gap in the sequence", Produce(topic, BatchOf(producer, 1, 5)));
            await CompareAt(version, "a stale producer epoch", Produce(topic, BatchOf(producer, 0, 1)));
            await CompareAt(version, "a new epoch with an old sequence", Produce(topic, BatchOf(producer, 2, 1)));
            await CompareAt(version, "an unknown producer", Produce(topic, BatchOf(producer + 100, 0, 5)));
        }

        var described = await CreateTopic("one-producer");
        await Append(described, BatchOf(7_000, 1, 0));
        await Compare("an idempotent producer", DescribeProducers(described));
        await Compare("a name given twice", DescribeProducers(described).Twice(request => request.Topics));
        await Compare("an invalid name", DescribeProducers(Missing with { Name = "a b" }));
    }
}
