using Ottla.Protocol.Batches;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Nodes;

/// <summary>Brokers 2, 3 and 4 have a partition with six records, which broker 2 leads.</summary>
public sealed class DamagedReplicaTests
{
    private const string Segment = "/data/t-0/00000000000000000000.log";
    private const int Records = 6;

    private static readonly int[] _brokers = [2, 3, 4];

    [Fact]
    public async Task Three_replicas_with_different_bad_batches_in_one_segment_all_heal()
    {
        await using var cluster = await Start(scrubIntervalMs: 1);
        var (_, intactSegment) = await Fill(cluster);
        foreach (var broker in _brokers)
            CorruptBatch(cluster, broker, offset: broker);
        await UntilAllHave(cluster, intactSegment);
        var metrics = await TestWait.Until(
            () => cluster.Metrics(2),
            metrics => metrics["ottla_log_damage_repaired_total"] > 0
        );
        Assert.Equal(0, metrics["ottla_log_damage_lost_total"]);
    }

    [Fact, Long]
    public async Task A_follower_that_meets_a_bad_batch_makes_its_leader_repair_it()
    {
        await using var cluster = await Start(scrubIntervalMs: 0);
        var (_, intactSegment) = await Fill(cluster);
        await cluster.Stop(4);
        cluster.DiskOf(4).DeleteDirectory("/data/t-0");
        CorruptBatch(cluster, 2, offset: 1);
        await cluster.Start(4);
        await UntilAllHave(cluster, intactSegment);
    }

    [Fact, Long]
    public async Task A_fetch_gets_a_retriable_error_until_a_good_copy_is_online()
    {
        await using var cluster = await Start(scrubIntervalMs: 1);
        var (topic, intactSegment) = await Fill(cluster);
        await cluster.Stop(3);
        await cluster.Stop(4);
        CorruptBatch(cluster, 2, offset: 1);
        await TestWait.Until(() => cluster.Metrics(2), metrics => metrics["ottla_log_damaged_partitions"] == 1);
        using var client = await cluster.Connect(2);
        Assert.Equal(["0"], await client.Values(topic));
        Assert.Equal(ErrorCode.KafkaStorageError, (await client.Fetch(topic, 1)).ErrorCode);
        Assert.Equal(["2", "3", "4", "5"], await client.Values(topic, 2));
        await cluster.Start(3);
        await UntilAllHave(cluster, intactSegment);
    }

    [Fact, Long]
    public async Task The_last_leader_waits_without_leading_and_fetches_its_lost_end()
    {
        await using var cluster = await Start(scrubIntervalMs: 0);
        var (topic, intactSegment) = await Fill(cluster);
        foreach (var broker in (int[])[4, 3, 2])
            await cluster.Stop(broker);
        cluster.DiskOf(2).Replace(Segment, intactSegment.AsSpan(0, intactSegment.Length / 2));
        await cluster.Start(2);
        using var client = await cluster.Connect(2);
        await TestWait.Until(() => cluster.Warnings().Contains("but broker 3 is offline, and broker 4 is offline"));
        await TestWait.Until(() => client.FirstPartitionOf("t"), partition => partition.LeaderId == -1);
        Assert.Equal(
            ErrorCode.NotLeaderOrFollower,
            (await client.Produce(topic, Batch.Of("too early"), acks: 1)).ErrorCode
        );
        await cluster.Start(3);
        await cluster.Start(4);
        await TestWait.Until(() => client.FirstPartitionOf("t"), partition => partition.IsrNodes.Count == 3);
        await UntilAllHave(cluster, intactSegment);
    }

    [Fact, Long]
    public async Task A_leader_that_has_lost_all_evidence_of_its_start_deletes_nothing_and_adopts_the_start_of_the_others()
    {
        await using var cluster = await TestCluster.Start(
            ["controller", "broker", "broker", "broker"],
            ("log.segment.bytes", "1048576")
        );
        var (topic, _) = await Fill(cluster, valueLength: 600_000);
        using (var leader = await cluster.Connect(2))
            Assert.Equal(2, await leader.DeleteRecords(topic, upTo: 2));
        await cluster.Stop(4);
        await cluster.Stop(3);
        await cluster.Kill(2);
        var disk = cluster.DiskOf(2);
        var others = disk.List("/data/t-0")
            .Select(file => file.Name)
            .Except(["partition.metadata", "00000000000000000005.log"]);
        foreach (var name in others.ToList())
            disk.DeleteFile($"/data/t-0/{name}");
        disk.DeleteFile("/data/log-start-offset-checkpoint");

        await cluster.Start(2);
        using var client = await cluster.Connect(2);
        await TestWait.Until(() => client.FirstPartitionOf("t"), partition => partition.LeaderId == 2);
        await cluster.Start(3);
        await cluster.Start(4);
        await TestWait.Until(() => cluster.Metrics(2), metrics => metrics["ottla_log_damaged_partitions"] == 0);
        await TestWait.Until(() => client.FirstPartitionOf("t"), partition => partition.IsrNodes.Count == 3);
        for (var offset = 2; offset < Records; offset++)
            Assert.Equal($"{offset}", (await client.Values(topic, offset))[0].TrimEnd());
        Assert.Equal(ErrorCode.OffsetOutOfRange, (await client.Fetch(topic, 1)).ErrorCode);
        Assert.Equal(0, (await cluster.Metrics(2))["ottla_log_damage_lost_total"]);
    }

    [Fact]
    public async Task Records_that_are_deleted_during_their_repair_are_not_reported_as_lost()
    {
        await using var cluster = await Start(scrubIntervalMs: 1);
        // A fetch returns one of these batches, so the repair is held after the first one.
        var (topic, intactSegment) = await Fill(cluster, valueLength: 600_000);
        using var disk = new BlockingDisk();
        disk.Block(FileOperation.Write, "/t-0/ottla-repair-", ".tmp");
        cluster.BeforeFileCall = (_, call) => disk.Before(call);
        using (var file = cluster.DiskOf(3).Open(Segment, OpenFor.Writing))
            file.Write(0, new byte[intactSegment.Length / Records * 4]);
        await disk.WhenBlocked(1);

        using (var leader = await cluster.Connect(2))
            Assert.Equal(3, await leader.DeleteRecords(topic, upTo: 3));
        disk.Release();

        var metrics = await TestWait.Until(
            () => cluster.Metrics(3),
            metrics => metrics["ottla_log_damage_repaired_total"] > 0
        );
        Assert.Equal(0, metrics["ottla_log_damage_lost_total"]);
    }

    [Fact, Long]
    public async Task An_empty_replica_that_is_elected_uncleanly_hands_over_to_a_running_one()
    {
        await using var cluster = await Start(scrubIntervalMs: 0);
        var (_, intactSegment) = await Fill(cluster);
        foreach (var broker in (int[])[2, 3, 4])
            await cluster.Stop(broker);
        cluster.DiskOf(2).DeleteDirectory("/data/t-0");
        cluster.DiskOf(2).DeleteFile("/data/replication-offset-checkpoint");
        await cluster.Start(2);
        await cluster.Start(3);
        using var client = await cluster.Connect(2);
        await TestWait.Until(
            () => client.Call<MetadataResponse>(new MetadataRequest(), 12),
            metadata => metadata.Brokers.Count == 2
        );
        await client.Call<ElectLeadersResponse>(
            new ElectLeadersRequest { ElectionType = 1, TopicPartitions = null },
            2
        );
        await TestWait.Until(
            () => client.FirstPartitionOf("t"),
            partition => partition is { LeaderId: 3, IsrNodes.Count: 2 }
        );
        await UntilAllHave(cluster, intactSegment);
    }

    [Fact]
    public async Task A_batch_that_is_corrupt_on_all_replicas_becomes_the_same_gap_on_each()
    {
        await using var cluster = await Start(scrubIntervalMs: 1);
        var (topic, _) = await Fill(cluster);
        foreach (var broker in _brokers)
            CorruptBatch(cluster, broker, offset: 3);
        await TestWait.Until(() => cluster.Metrics(2), metrics => metrics["ottla_log_damage_lost_total"] == 1);
        await UntilAllHave(cluster, cluster.DiskOf(2).ReadAll(Segment, int.MaxValue));
        using var client = await cluster.Connect(2);
        Assert.Equal(["0", "1", "2", "4", "5"], await client.Values(topic));
        Assert.Equal(0, (await cluster.Metrics(3))["ottla_log_damage_lost_total"]);
    }

    [Fact, Long]
    public async Task A_leader_that_has_no_space_for_its_repair_hands_over()
    {
        await using var cluster = await Start(scrubIntervalMs: 1);
        var (_, intactSegment) = await Fill(cluster, valueLength: 600_000);
        var disk = cluster.DiskOf(2);
        disk.CapacityBytes = disk.UsedBytes + intactSegment.Length;
        CorruptBatch(cluster, 2, offset: 1);
        using var client = await cluster.Connect(3);
        await TestWait.Until(() => cluster.Warnings().Contains("too little free space"));
        await TestWait.Until(() => client.FirstPartitionOf("t"), partition => partition.LeaderId > 2);
        disk.CapacityBytes = disk.UsedBytes + (10L * intactSegment.Length);
        await UntilAllHave(cluster, intactSegment);
    }

    [Fact, Long]
    public async Task Adding_a_replica_does_not_give_up_the_only_copy_of_a_corrupt_batch()
    {
        await using var cluster = await Start(scrubIntervalMs: 1);
        using var client = await cluster.Connect(2);
        var topic = await client.CreateTopicOn("t", [2]);
        for (var offset = 0; offset < Records; offset++)
            await TestWait.Until(() => client.Produce(topic, Batch.Of("a")), r => r.ErrorCode == ErrorCode.None);
        CorruptBatch(cluster, 2, offset: 1);
        var damagedSegment = cluster.DiskOf(2).ReadAll(Segment, int.MaxValue);
        await TestWait.Until(() => cluster.Metrics(2), metrics => metrics["ottla_log_damaged_partitions"] == 1);

        var move = new AlterPartitionReassignmentsRequest
        {
            Topics = [new() { Name = "t", Partitions = [new() { Replicas = [2, 3] }] }],
        };
        await client.Call<AlterPartitionReassignmentsResponse>(move, 0);
        await TestWait.Until(() => cluster.Warnings().Contains("no other replica has reached offset 1. To give up"));
        Assert.Equal(damagedSegment, cluster.DiskOf(2).ReadAll(Segment, int.MaxValue));
    }

    [Fact, Long]
    public async Task A_compacted_replica_keeps_the_keys_that_its_donor_lacks()
    {
        await using var cluster = await Start(scrubIntervalMs: 1);
        using var client = await cluster.Connect(2);
        var topic = await FillDifferingCompactedReplicas(cluster);
        CorruptThirdSegment(cluster);
        await TestWait.Until(() => cluster.Metrics(2), metrics => metrics["ottla_log_damage_repaired_total"] > 0);
        Assert.Equal(1, Assert.Single(Batch.Read((await client.Fetch(topic, 1)).Records)).Offset);
        Assert.Contains("broker 3 lacks 1 record(s) that are intact here", cluster.Warnings());
    }

    [Fact, Long]
    public async Task A_copy_of_a_compacted_log_that_keeps_running_out_of_space_is_reported()
    {
        await using var cluster = await Start(scrubIntervalMs: 1);
        await FillDifferingCompactedReplicas(cluster, "a", "b", "c");
        var disk = cluster.DiskOf(2);
        const int EnoughForOneSegment = 3_500_000;
        disk.CapacityBytes = disk.UsedBytes + EnoughForOneSegment;

        CorruptThirdSegment(cluster);

        await TestWait.Until(() => cluster.Warnings().Contains("too little free space"));
        disk.CapacityBytes += 10 * EnoughForOneSegment;
        await TestWait.Until(() => cluster.Metrics(2), metrics => metrics["ottla_log_damaged_partitions"] == 0);
    }

    private static async Task<Topic> FillDifferingCompactedReplicas(TestCluster cluster, params string[] laterKeys)
    {
        using var client = await cluster.Connect(2);
        var topic = await client.CreateTopicOn("t", [2, 3]);
        await client.SetConfig(2, "t", "min.compaction.lag.ms", "3600000");
        await client.SetConfig(2, "t", "cleanup.policy", "compact");
        await client.SetConfig(2, "t", "segment.bytes", "1048576");
        foreach (var key in (string[])["first", "only here", "hot", "hot", "hot", .. laterKeys])
        {
            var record = new TestRecord(Batch.TimestampMs, key, new string('x', 600_000));
            var batch = TestRecord.BuildBatch(new BatchOptions(), record);
            await TestWait.Until(() => client.Produce(topic, new(batch)), r => r.ErrorCode == ErrorCode.None);
        }

        // Broker 3 loses offset 1 together with the files that would show that, and has compacted offset 2 away.
        await cluster.Kill(3);
        var lostPrefixes = (string[])[$"{1:D20}", $"{2:D20}", "ottla-"];
        foreach (var file in cluster.DiskOf(3).List("/data/t-0").ToList())
        {
            if (lostPrefixes.Any(file.Name.StartsWith))
                cluster.DiskOf(3).DeleteFile($"/data/t-0/{file.Name}");
        }

        cluster.DiskOf(3).Replace("/data/recovery-point-offset-checkpoint", "0\n1\nt 0 4\n"u8);
        await cluster.Start(3);
        await TestWait.Until(() => client.FirstPartitionOf("t"), partition => partition.IsrNodes.Count == 2);
        return topic;
    }

    private static void CorruptThirdSegment(TestCluster cluster)
    {
        using var file = cluster.DiskOf(2).Open($"/data/t-0/{2:D20}.log", OpenFor.Writing);
        file.Write(1_000, "X"u8);
    }

    private static Task<TestCluster> Start(int scrubIntervalMs) =>
        TestCluster.Start(
            ["controller", "broker", "broker", "broker"],
            ("ottla.log.scrub.interval.ms", $"{scrubIntervalMs}")
        );

    private static async Task<(Topic Topic, byte[] Segment)> Fill(TestCluster cluster, int valueLength = 1)
    {
        using var client = await cluster.Connect(2);
        var topic = await client.CreateTopicOn("t", [.. _brokers]);
        for (var offset = 0; offset < Records; offset++)
        {
            var value = $"{offset}".PadRight(valueLength);
            await TestWait.Until(
                () => client.Produce(topic, Batch.From(7, offset, value)),
                r => r.ErrorCode == ErrorCode.None
            );
        }

        var intactSegment = cluster.DiskOf(2).ReadAll(Segment, int.MaxValue);
        await UntilAllHave(cluster, intactSegment);
        return (topic, intactSegment);
    }

    private static void CorruptBatch(TestCluster cluster, int broker, int offset)
    {
        using var file = cluster.DiskOf(broker).Open(Segment, OpenFor.Writing);
        file.Write((file.Length / Records * (offset + 1)) - 2, "X"u8);
    }

    private static Task UntilAllHave(TestCluster cluster, byte[] intactSegment) =>
        TestWait.Until(() =>
            _brokers.All(broker =>
            {
                try
                {
                    return cluster.DiskOf(broker).ReadAll(Segment, int.MaxValue).SequenceEqual(intactSegment);
                }
                catch (IOException)
                {
                    // The file is being replaced.
                    return false;
                }
            })
        );
}
