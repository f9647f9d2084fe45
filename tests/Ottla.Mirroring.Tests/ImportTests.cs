using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Connections;
using Ottla.Client.Consuming.Shares;
using Ottla.Client.Settings;
using Ottla.ClusterCopy.Importing;
using Ottla.Log.Importing;
using Ottla.Network.Connections;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using static Ottla.Mirroring.Tests.Batches;

namespace Ottla.Mirroring.Tests;

public sealed class ImportTests
{
    private const string Owner = "test:1";

    private static readonly TopicPartition _partition = new("t", 0);

    [Theory, Long]
    [InlineData(10_000_000_000, 1_000_000)]
    [InlineData(10_000_000_000_000, 1L << 62)]
    public async Task Gaps_offsets_and_producers_are_right_on_every_replica_after_kills(long far, long emptyAt)
    {
        await using var cluster = await TestCluster.Start(3);
        var import = await BeginImport(cluster, replicas: 3);
        await import.Append(
            [Chunk(At(5, 3, producer: 0), At(far, producer: 1)) with { Start = new(6), End = new(far + 5) }],
            default
        );
        await import.Append([new(new("t", 1), Offset.Zero, default) { Start = new(emptyAt) }], default);
        await import.Finish(["t"], default);
        foreach (var broker in cluster.Kafka.Brokers)
            await broker.KillAsync();
        await Task.WhenAll(cluster.Kafka.Brokers.Select(broker => broker.StartAsync()));
        await cluster.Kafka.WaitForReplicationAsync();
        foreach (var broker in cluster.Kafka.Brokers)
        {
            await cluster.Kafka.Faults.MoveLeaderAsync("t", 0, broker.Id);
            await cluster.Kafka.Faults.MoveLeaderAsync("t", 1, broker.Id);
            Assert.Equal($"6=6 7=7 {far}={far}", await cluster.Read("t"));
            Assert.Equal($"6-{far + 5}", await cluster.Range("t"));
            Assert.Equal($"{emptyAt}-{emptyAt}", await cluster.Range("t", 1));
        }

        Assert.Equal(far + 5, await cluster.Produce("t", At(0, producer: 1)));
    }

    [Theory]
    [InlineData(5_000_000_000)]
    [InlineData(10_000_000_000_000)]
    public async Task A_gap_at_a_roll_survives_a_kill_and_replay_brings_back_no_colliding_producer(long far)
    {
        await using var cluster = await TestCluster.Start();
        var import = await BeginImport(cluster);
        await import.Append([Chunk(At(0), At(far, producer: 0))], default);
        await import.Finish(["t"], default);
        await cluster.Kafka.Brokers[0].KillAsync();
        await cluster.Kafka.Brokers[0].StartAsync();
        await cluster.Produce("t", At(0, producer: 0));
        Assert.Equal($"0=0 {far}={far} {far + 1}=0", await cluster.Read("t"));
    }

    [Fact]
    public async Task A_share_group_skips_the_gaps_of_an_import()
    {
        long[] offsets = [0, 3_000_000_000, 3_000_100_000, 100_000_000_000];
        await using var cluster = await TestCluster.Start();
        var import = await BeginImport(cluster);
        await import.Append([Chunk([.. offsets.Select(offset => At(offset))])], default);
        await import.Finish(["t"], default);
        await using var worker = await StartWorker(cluster, "t");

        List<long> delivered = [];
        await TestWait.Until(
            async () =>
            {
                foreach (var record in await worker.Poll(100))
                {
                    delivered.Add(record.Offset.Value);
                    worker.Acknowledge(record, AcknowledgeType.Accept);
                }

                return delivered.Count;
            },
            count => count == offsets.Length
        );
        Assert.Equal(offsets, delivered);
    }

    [Fact]
    public void Producer_IDs_stay_distinct_and_positive_in_a_mirror_of_a_mirror()
    {
        long[] ids = [0, 7, ImportBatches.MapProducerId(0), ImportBatches.MapProducerId(7), long.MaxValue];
        var mapped = Array.ConvertAll(ids, ImportBatches.MapProducerId);
        Assert.Distinct(mapped);
        Assert.All(mapped, id => Assert.True(id >= ImportBatches.FirstProducerId));
    }

    [Fact]
    public async Task Repeated_chunks_are_harmless_and_invalid_ones_write_nothing()
    {
        await using var cluster = await TestCluster.Start();
        var import = await BeginImport(cluster);
        await import.Append([Chunk(At(0, 2))], default);
        await import.Append([Chunk(At(0, 2))], default);
        await import.Append([Chunk(At(1, 3))], default);
        var damaged = At(5);
        damaged[^1] ^= 1;
        await AssertRefused(ErrorCode.InvalidRecord, import.Append([Chunk(At(4), damaged)], default));
        await AssertRefused(ErrorCode.InvalidRecord, import.Append([Chunk(At(6), At(5))], default));
        await AssertRefused(ErrorCode.InvalidRequest, import.Append([Chunk(At(long.MaxValue - 1))], default));
        await AssertRefused(ErrorCode.OffsetOutOfRange, import.Append([Chunk(At(9)) with { From = new(9) }], default));
        await AssertRefused(
            ErrorCode.PolicyViolation,
            new ImportClient(cluster.Admin, "test:2").Append([Chunk(At(4))], default)
        );
        Assert.Equal(new(4), (await import.ReadPositions([_partition], default))[_partition].End);
        await import.Finish(["t"], default);
        Assert.Equal("0=0 1=1 2=2 3=3", await cluster.Read("t"));
    }

    [Fact]
    public async Task Finishing_aborts_open_transactions_and_fences_late_imports()
    {
        await using var cluster = await TestCluster.Start();
        var import = await BeginImport(cluster);
        await import.Append([Chunk(At(0, 1, 1, true), At(1, 1, 2, true), Marker(2, 2, commits: true))], default);
        await import.Seal(["t"], default);
        await AssertRefused(ErrorCode.PolicyViolation, import.Append([Chunk(At(3))], default));
        Assert.Equal(ErrorCode.InvalidConfig, (await cluster.AlterConfig("t", "ottla.import.sealed", null)).Error);
        Assert.Equal(new(Offset.Zero, new(4), 1), (await import.Finish(["t"], default))[_partition]);
        Assert.Empty(await import.Finish(["t"], default));
        await AssertRefused(ErrorCode.PolicyViolation, import.Append([Chunk(At(4))], default));
        Assert.Equal(ErrorCode.InvalidConfig, (await cluster.AlterConfig("t", "ottla.import", Owner)).Error);
        Assert.Equal("1=1", await cluster.Read("t"));
    }

    [Fact]
    public async Task A_later_marker_does_not_commit_a_transaction_whose_own_marker_was_lost()
    {
        await using var cluster = await TestCluster.Start();
        var import = await BeginImport(cluster);
        await import.Append([Chunk(At(0, 1, 1, true))], default);
        await import.Append(
            [Chunk(At(9, 1, 1, true), Marker(10, 1, commits: true)) with { LostUpTo = new(9) }],
            default
        );
        await import.Finish(["t"], default);
        Assert.Equal("9=9", await cluster.Read("t"));
    }

    [Fact]
    public async Task Messages_of_format_1_are_imported_at_their_offsets()
    {
        await using var cluster = await TestCluster.Start();
        var import = await BeginImport(cluster);
        var chunk = Chunk(LegacyBatches.Gzip(6, ("k", "a"), ("k", "b"), ("k", "c")), LegacyBatches.Plain(9, "k", "d"));
        await import.Append([chunk with { Start = new(5) }], default);
        await import.Finish(["t"], default);
        Assert.Equal("5=b 6=c 9=d", await cluster.Read("t"));
    }

    [Fact]
    public async Task Only_the_import_can_append_and_its_state_survives_the_legacy_AlterConfigs()
    {
        await using var cluster = await TestCluster.Start();
        var import = await BeginImport(cluster);
        var broker = await cluster.Admin.Calls.Cluster.ConnectToAny(default);
        var replacement = new AlterConfigsRequest { Resources = [new() { ResourceType = 2, ResourceName = "t" }] };
        var replaced = await broker.SendRequest(
            new Api<AlterConfigsRequest, AlterConfigsResponse>(),
            replacement,
            default
        );
        Assert.Equal(ErrorCode.InvalidConfig, replaced.Responses[0].ErrorCode);
        Assert.Equal(ErrorCode.InvalidConfig, (await cluster.AlterConfig("t", "ottla.import", null)).Error);
        Assert.Contains(Owner, (await AssertRefused(ErrorCode.PolicyViolation, cluster.Produce("t", At(0)))).Message);
        var markers = new WriteTxnMarkersRequest
        {
            Markers = [new() { Topics = [new() { Name = "t", PartitionIndexes = [0] }] }],
        };
        var written = await broker.SendRequest(Apis.WriteTxnMarkers, markers, default);
        Assert.Equal(ErrorCode.None, written.Markers[0].Topics[0].Partitions[0].ErrorCode);
        Assert.Equal(Offset.Zero, (await import.ReadPositions([_partition], default))[_partition].End);
    }

    [Fact, Long]
    public async Task A_dead_letter_waits_until_the_import_of_its_topic_has_finished()
    {
        await using var cluster = await TestCluster.Start(1, options => options.Config[DeadLetters.PrefixConfig] = "t");
        var import = await BeginImport(cluster);
        await cluster.AlterConfig("t", DeadLetters.EnableConfig, "true");
        await cluster.Kafka.ProduceAsync("jobs", "bad");
        await using var worker = await StartWorker(
            cluster,
            "jobs",
            new ConfigChange(DeadLetters.TopicConfig, ConfigOperation.Set, "t")
        );
        worker.Acknowledge(
            (await TestWait.Until(() => worker.Poll(100).AsTask(), jobs => jobs.Count > 0))[0],
            AcknowledgeType.Reject
        );
        await worker.Commit();
        await TestWait.Until(() => cluster.Log.Any(line => line.Contains("cannot write dead letters")));
        await import.Append([Chunk(At(0))], default);
        await import.Finish(["t"], default);
        Assert.Equal(
            "0",
            (await cluster.Kafka.WaitForRecordsAsync("t", 2))
                .Single(record => record is { Partition: 0, Offset: 0 })
                .Value
        );
    }

    [Fact, Long]
    public async Task Success_waits_for_the_followers_also_for_a_repeated_chunk()
    {
        await using var cluster = await TestCluster.Start(3, options => options.Config["min.insync.replicas"] = "3");
        var import = await BeginImport(cluster, replicas: 3);
        await import.ReadPositions([_partition], default);
        var leader = await cluster.Kafka.GetLeaderAsync("t");
        using var firstClient = cluster.Connect(timeoutMs: 1_000);
        using var retryingClient = cluster.Connect(timeoutMs: 1_000);
        foreach (var client in new[] { firstClient, retryingClient })
            await TestWait.Until(() => client.DescribeAll(), all => all.Topic("t") is not null);
        var follower = cluster.Kafka.Brokers.First(broker => broker.Id != leader);
        follower.Freeze();
        await AssertRefused(
            ErrorCode.RequestTimedOut,
            new ImportClient(firstClient, Owner).Append([Chunk(At(0))], default)
        );
        await AssertRefused(
            ErrorCode.RequestTimedOut,
            new ImportClient(retryingClient, Owner).Append([Chunk(At(0))], default)
        );
        follower.Resume();
        Assert.Equal(new(1), (await import.Append([Chunk(At(0))], default))[_partition].End);
    }

    [Fact]
    public async Task An_import_needs_Alter_on_the_cluster()
    {
        await using var cluster = await TestCluster.Start(1, TestCluster.WithAcls);
        await BeginImport(cluster);
        await cluster.Allow(AclResourceType.Topic, "*", AclOperation.All);
        using var alice = cluster.Connect("alice");
        var import = new ImportClient(alice, Owner);
        await AssertRefused(ErrorCode.ClusterAuthorizationFailed, import.Append([Chunk(At(0))], default));
        await AssertRefused(ErrorCode.ClusterAuthorizationFailed, import.Seal(["t"], default));
        Assert.Equal(
            ErrorCode.ClusterAuthorizationFailed,
            (await alice.CreateTopics([import.WithImportOwner(new("u"))]))[0].Error
        );
        await cluster.Allow(AclResourceType.Cluster, "kafka-cluster", AclOperation.Alter);
        await import.Append([Chunk(At(0))], default);
        await import.Finish(["t"], default);
        Assert.Equal("0=0", await cluster.Read("t"));
    }

    internal static async Task<BrokerException> AssertRefused(ErrorCode expected, Task call)
    {
        var failure = await Assert.ThrowsAsync<BrokerException>(() => call);
        Assert.True(expected == failure.Code, $"{failure.Code}: {failure.Message}");
        return failure;
    }

    /// <summary>Starts a member of a share group that reads the topic from its start.</summary>
    private static async Task<ShareConsumer> StartWorker(
        TestCluster cluster,
        string topic,
        params ConfigChange[] groupConfigs
    )
    {
        await cluster.Admin.AlterConfigs(
            new Dictionary<ConfigResource, IReadOnlyList<ConfigChange>>
            {
                [new(ConfigResourceType.Group, "g")] =
                [
                    .. groupConfigs,
                    new("share.auto.offset.reset", ConfigOperation.Set, "earliest"),
                ],
            }
        );
        var settings = new ClientSettings(
            new Dictionary<string, string> { ["group.id"] = "g", ["share.acknowledgement.mode"] = "explicit" }
        );
        var worker = new ShareConsumer(
            cluster.Admin.Calls.Options,
            ShareConsumerOptions.From(settings),
            TestCluster.Platform
        );
        worker.Subscribe([topic]);
        return worker;
    }

    private static ImportChunk Chunk(params byte[][] batches) =>
        new(_partition, Offset.Zero, batches.SelectMany(batch => batch).ToArray());

    private static async Task<ImportClient> BeginImport(TestCluster cluster, short replicas = 1)
    {
        var import = new ImportClient(cluster.Admin, Owner);
        await import.CheckBrokers(default);
        (
            await cluster.Admin.CreateTopics([
                import.WithImportOwner(new("t") { Partitions = 2, ReplicationFactor = replicas }),
            ])
        )[0]
            .ThrowIfFailed();
        return import;
    }
}
