using Ottla.Backup.Format;
using Ottla.Backup.Saving;
using Ottla.Backup.Storage;
using Ottla.Protocol.Primitives;
using Ottla.TestSupport.Tools;

namespace Ottla.Backup.Tests.Completeness;

/// <summary>Leaders that return no records, and the copies that earlier releases have made of them.</summary>
public sealed class EmptyResponseTests
{
    private readonly TestStore _store = new();
    private volatile bool _isSilent;

    [Fact, Long]
    public async Task A_backup_skips_offsets_only_when_the_operator_accepts_it_and_copies_them_if_they_return()
    {
        await using var source = await StartSource();
        await _store.Backup(source);
        await source.Write("users", "bob:Rome");
        _isSilent = true;

        var partial = await BackUpBriefly(source, until: "users-0: its leader returns no records");
        Assert.Contains("--accept-loss", TestStore.Fails(partial));

        TestStore.Succeeds(await BackUpBriefly(source, until: "is complete", "--accept-loss"));
        Assert.Equal(new OffsetRange(0, 2), (await _store.Newest()).Topics[0].Partitions[0].AssumedGap);
        Assert.Contains("users-0: the offsets 0 to 1 were skipped", await _store.Backup(source));

        _isSilent = false;
        Assert.DoesNotContain("skipped", await _store.Backup(source));
        Assert.Equal(2, (await _store.Newest()).Files.Last().File.End);
    }

    [Fact, Long]
    public async Task A_mirror_waits_visibly_until_the_operator_accepts_the_skip()
    {
        await using var source = await StartSource();
        await using var destination = await TestCluster.Start();
        _isSilent = true;
        var properties = _store.Config($"bootstrap.servers={source.Servers}")[1];
        TestStore.Succeeds(await Mirror("--create", "--source", properties, "--topics", "users"));

        await TestWait.Until(() => Mirror("--describe"), run => run.Out.Contains("no records for the offsets 0 to 0"));
        Assert.Contains("--accept-loss", TestStore.Fails(await Mirror("--promote", "--timeout-ms", "1")));

        TestStore.Succeeds(await Mirror("--resume", "--accept-loss"));
        Assert.Contains("users-0: the offsets 0 to 0 are skipped", TestStore.Succeeds(await Mirror("--promote")));

        Task<ToolRun> Mirror(params string[] args) =>
            _store.Run("mirror", ["--bootstrap-server", destination.Servers, "--name", "standby", .. args]);
    }

    [Fact]
    public async Task An_unmarked_compacted_partition_is_reported_and_copied_again()
    {
        await using var source = await TestCluster.Start();
        await source.Create("users", 1, "cleanup.policy=compact");
        await source.Write("users", "alice:Oslo");
        await source.Write("users", "bob:Rome");
        await _store.BackupInSteps(source);
        var older = await ReplaceWithIncompleteCopyOfEarlierRelease();

        Assert.Contains("may lack records", TestStore.Succeeds(await _store.Manage("--verify")));
        Assert.Contains("may lack records", await _store.Restore(source, "--rename", "users=older"));
        Assert.Contains(
            "an earlier release may have skipped records",
            await _store.Backup(source, "--topics", "users")
        );

        var newer = await _store.Newest();
        Assert.NotEqual(older.Id, newer.Id);
        Assert.DoesNotContain("may lack", TestStore.Succeeds(await _store.Manage("--verify", "--backup", newer.Id)));
        Assert.DoesNotContain("may lack", await _store.Restore(source, "--rename", "users=newer"));
        Assert.Equal("0=Oslo 1=Rome", await source.Read("newer"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_copy_ends_after_a_gap_and_records_it_unless_it_is_confirmed(bool isConfirmed)
    {
        var copy = CopyWithGapAfterFirstBatch(isConfirmed);

        Assert.True(copy.IsDone);
        Assert.Equal(
            (5, isConfirmed ? null : new OffsetRange(1, 5)),
            (copy.Snapshot().End, copy.Snapshot().AssumedGap)
        );
    }

    [Fact]
    public void A_record_within_an_assumed_gap_makes_the_next_run_copy_the_partition_again()
    {
        var earlier = CopyWithGapAfterFirstBatch(isConfirmed: false);
        var copy = new PartitionCopy(earlier.Topic, 0, new(0, 5, 0), new Random(1), []);
        copy.ContinueFrom(earlier.Topic with { Partitions = [earlier.Snapshot()] }, nowMs: 0);

        copy.OnBatchesFetched((byte[])[.. Batches.Of(0, "a"), .. Batches.Of(3, "b")], new(40), 5, sentAtMs: 0);

        Assert.Equal((5, null), (copy.OffsetsLeft, copy.Snapshot().AssumedGap));
    }

    private static PartitionCopy CopyWithGapAfterFirstBatch(bool isConfirmed)
    {
        var topic = Batches.Topic(new() { ["cleanup.policy"] = "compact" });
        var copy = new PartitionCopy(topic, 0, new(0, 5, 0), new Random(1), []);
        var epoch = new LeaderEpoch(40);
        copy.OnBatchesFetched(Batches.Of(0, "a"), epoch, highWatermark: 5, sentAtMs: 0);
        copy.SkipGap(epoch, gapEnd: 5, highWatermark: 5, isConfirmed);
        copy.FinishIfComplete(nowMs: 0);
        return copy;
    }

    private async Task<TestCluster> StartSource()
    {
        var source = await TestCluster.Start();
        await source.Create("users", 1, "cleanup.policy=compact");
        await EmptyFetchStream.Install(source, "users", source.Kafka.Brokers[0].Id, () => _isSilent);
        await source.Write("users", "alice:Oslo");
        return source;
    }

    /// <summary>On a busy machine, the short timeout can also end a run for another reason.</summary>
    private Task<ToolRun> BackUpBriefly(TestCluster source, string until, params string[] args)
    {
        var timeoutMs = CopyTool.ShortTimeout.TotalMilliseconds;
        var config = _store.Config($"default.api.timeout.ms={timeoutMs}", $"request.timeout.ms={timeoutMs}");
        return TestWait.Until(() => _store.TryBackup(source, [.. config, .. args]), run => run.Out.Contains(until));
    }

    /// <summary>The first file is missing, as if the run had skipped it, and the partition has no mark.</summary>
    private async Task<Manifest> ReplaceWithIncompleteCopyOfEarlierRelease()
    {
        var manifest = await _store.Newest();
        var saved = manifest.Topics[0].Partitions[0];
        var partition = saved with { Files = [saved.Files[1]], AreGapsChecked = false };
        manifest = manifest with { Topics = [manifest.Topics[0] with { Partitions = [partition] }] };
        var key = BackupStore.KeyOf(BackupStore.ManifestsFolder, manifest.Id);
        await _store.Objects.Put(key, ManifestFile.Write(manifest), default);
        return manifest;
    }
}
