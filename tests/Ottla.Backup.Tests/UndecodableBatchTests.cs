using Ottla.Protocol.Batches;
using Ottla.TestSupport.Nodes;

namespace Ottla.Backup.Tests;

public sealed class UndecodableBatchTests
{
    private readonly TestStore _store = new();

    [Theory, Long]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_undecodable_batch_stops_neither_a_lookup_nor_a_backup_nor_a_restore(bool decompresses)
    {
        var now = Batch.TimestampMs;
        await using var cluster = await TestCluster.Start();
        await cluster.Create("orders", 1, "ottla.compressed.batch.validation=header");
        await cluster.Write("orders", $"a@{now - 2_000}");
        var faulty = decompresses ? FaultyBatch.WithForeignOffset(now) : FaultyBatch.WithInvalidCompression(now);
        await FaultyBatch.Produce(cluster.Servers, "orders", faulty);
        await cluster.Write("orders", $"b@{now + 2_000}");
        Assert.Equal(1, await cluster.OffsetAt(new("orders", 0), now));
        Assert.Equal(4, await cluster.OffsetAt(new("orders", 0), now + 1));

        await _store.Backup(cluster);
        await _store.Restore(cluster, "--rename", "orders=whole");
        Assert.Equal("0-5", await cluster.Range("whole"));
        var until = DateTimeOffset.FromUnixTimeMilliseconds(now - 1_000).ToString("yyyy-MM-ddTHH:mm:ss.fffZ");
        await _store.Restore(cluster, "--rename", "orders=early", "--until", until);
        Assert.Equal("0=a", await cluster.Read("early"));

        // The log now starts in the middle of the batch.
        await cluster.Admin.DeleteRecords(TestCluster.At("orders", 2));
        var backup = await _store.TryBackup(cluster);
        TestStore.Succeeds(backup);
        Assert.Contains("keeps that whole batch", backup.Out + backup.Error);
        await _store.Restore(cluster, "--rename", "orders=rest", "--topic", "orders");
        Assert.Equal("2-5", await cluster.Range("rest"));
        var failure = await Assert.ThrowsAnyAsync<Exception>(() => cluster.Read("rest"));
        Assert.Contains("batch at offset 1", failure.Message);

        await cluster.Admin.DeleteRecords(TestCluster.At("rest", 4));
        Assert.Equal("4=b", await cluster.Read("rest"));
    }

    [Fact, Long]
    public async Task A_log_that_starts_inside_a_batch_beyond_the_decompression_limit_is_restored()
    {
        using var builder = new BatchBuilder(new BatchOptions { Compression = CompressionType.Gzip });
        var value = new byte[BatchRecords.DecompressedBytesMaxDefault / 2];
        for (var i = 0; i < 3; i++)
            builder.Append(Batch.TimestampMs, "key"u8, value.AsSpan());

        await using var cluster = await TestCluster.Start();
        await cluster.Create("orders", 1, "ottla.compressed.batch.validation=header");
        await cluster.Write("orders", "deleted");
        await FaultyBatch.Produce(cluster.Servers, "orders", builder.Build().ToArray());
        await _store.Backup(cluster);
        await cluster.Admin.DeleteRecords(TestCluster.At("orders", 2));
        await _store.Backup(cluster);
        var files = await _store.Keys("data/");
        await _store.Backup(cluster);
        Assert.Equal(files, await _store.Keys("data/"));

        await _store.Restore(cluster, "--rename", "orders=copy");
        Assert.Equal("2-4", await cluster.Range("copy"));
    }
}
