using Ottla.Metadata.Log;
using Ottla.Metadata.Service;
using Ottla.Protocol.Wire;
using Ottla.Runtime.Files;
using static Ottla.Metadata.Tests.Service.ControllerServiceTests;

namespace Ottla.Metadata.Tests.Service;

/// <summary>
/// A sole voter either starts with all its topics, or refuses to start and leaves its files as they are.
/// </summary>
public sealed class SoleVoterDamageTests
{
    private const string FlushedFile = $"{Disk.LogDirectory}/ottla-flushed.deleted";

    private static readonly MetadataLogLimits _snapshotting = new()
    {
        RecordBytesBetweenSnapshotsMax = 500,
        SegmentBytes = 1_000,
    };

    [Fact]
    public async Task No_changed_bit_in_the_log_loses_a_topic()
    {
        var original = await WithTopics(3);
        var segment = original.Paths(".log").Single();
        for (var position = 0; position < original.Bytes(segment).Length; position++)
        {
            var disk = original.Copy();
            disk.FlipBit(segment, position);
            await StartsOrRefuses(disk, topics: 3);
        }
    }

    [Fact]
    public async Task No_changed_truncated_or_missing_file_loses_a_topic()
    {
        var original = await WithTopics(12, _snapshotting with { RetentionBytes = 4_000 });
        foreach (var path in original.Paths(".log").Concat(original.Paths(".checkpoint")))
        {
            var length = original.Bytes(path).Length;
            Action<Disk>[] faults =
            [
                disk => disk.FlipBit(path, length / 2),
                disk => disk.Truncate(path, length / 2),
                disk => disk.Truncate(path, 0),
                disk => disk.Files.DeleteFile(path),
            ];
            foreach (var fault in faults)
            {
                var disk = original.Copy();
                fault(disk);
                await StartsOrRefuses(disk, topics: 12);
            }
        }
    }

    [Theory]
    [InlineData(".log")]
    [InlineData(".checkpoint")]
    public async Task Damage_that_other_files_cover_is_removed(string suffix)
    {
        var disk = await WithTopics(12, _snapshotting with { SegmentBytes = 1 << 20 });
        disk.FlipBit(disk.Paths(suffix)[^1], 100);
        Assert.True(await StartsOrRefuses(disk, topics: 12));
        Assert.True(await StartsOrRefuses(disk.Copy(), topics: 12));
    }

    [Fact]
    public async Task A_power_loss_at_any_step_of_a_repair_loses_nothing()
    {
        var original = await WithTopics(12, _snapshotting with { SegmentBytes = 1 << 20 });
        var (service, _) = await Start(original);
        await Create(service, "only-in-the-log", partitions: 1);
        await service.Stop();
        original.FlipBit(original.Paths(".log").Single(), 100);

        var isComplete = false;
        for (var step = 0; !isComplete; step++)
        {
            var calls = 0;
            var disk = original.Copy(_ =>
            {
                if (calls++ >= step)
                    throw new IOException("The power is off.");
            });
            isComplete =
                Record.Exception(() => MetadataLogRecovery.Run(Options(disk), new(disk.Context.Logger))) is null;
            disk.Files.Crash(new Random(step));
            Assert.True(await StartsOrRefuses(disk.Copy(), topics: 13));
        }
    }

    [Fact]
    public async Task Without_a_flushed_end_later_batches_prove_the_damage()
    {
        var disk = await WithTopics(3);
        disk.Files.DeleteFile(FlushedFile);
        FlipName(disk, "topic-1");
        Assert.False(await StartsOrRefuses(disk, topics: 3));
    }

    [Fact]
    public async Task A_hole_in_the_unflushed_end_is_cut()
    {
        var disk = await WithTopics(1);
        var flushed = disk.Bytes(FlushedFile);
        var (service, _) = await Start(disk);
        await Create(service, "torn", partitions: 1);
        await Create(service, "after", partitions: 1);
        await service.Stop();
        disk.Files.Overwrite(FlushedFile, flushed);
        FlipName(disk, "torn");
        Assert.True(await StartsOrRefuses(disk.Copy(), topics: 1));
    }

    [Fact]
    public async Task The_operator_accepts_one_loss_and_the_removed_bytes_are_kept()
    {
        var disk = await WithTopics(3);
        FlipName(disk, "topic-1");
        disk.Files.Overwrite($"{Disk.LogDirectory}/{MetadataLogRecovery.AcceptLossFile}", []);
        Assert.True(await StartsOrRefuses(disk, topics: 1));
        Assert.True(disk.Bytes(disk.Paths(".damaged").Single()).AsSpan().IndexOf("topic-2"u8) >= 0);

        FlipName(disk, "topic-0");
        Assert.False(await StartsOrRefuses(disk.Copy(), topics: 1));
    }

    private static void FlipName(Disk disk, string topic)
    {
        var segment = disk.Paths(".log").Single();
        disk.FlipBit(segment, disk.Bytes(segment).AsSpan().IndexOf(System.Text.Encoding.ASCII.GetBytes(topic)));
    }

    private static async Task<Disk> WithTopics(int count, MetadataLogLimits? limits = null)
    {
        var disk = Formatted();
        var (service, _) = await Start(disk, limits: limits);
        for (var i = 0; i < count; i++)
            await Create(service, $"topic-{i}", partitions: 1);

        await service.Stop();
        return disk.Copy();
    }

    /// <returns>Whether it has started.</returns>
    private static async Task<bool> StartsOrRefuses(Disk disk, int topics)
    {
        var before = Contents();
        try
        {
            var (service, _) = await Start(disk);
            await service.Stop();
            Assert.Equal(topics, service.Image.Topics.Count);
            return true;
        }
        catch (MalformedMessageException refusal)
        {
            Assert.Contains(MetadataLogRecovery.AcceptLossFile, refusal.Message);
            Assert.Equal(before, Contents());
            return false;
        }

        List<string> Contents() =>
            [.. disk.Paths("").Select(path => $"{path} {Convert.ToHexString(disk.Bytes(path))}")];
    }
}
