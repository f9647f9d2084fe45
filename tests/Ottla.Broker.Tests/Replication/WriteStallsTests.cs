using Ottla.Runtime.Files;

namespace Ottla.Broker.Tests.Replication;

public sealed class WriteStallsTests
{
    private readonly ReplicaFixture _fixture = new(new MemoryFileSystem());

    [Fact]
    public void A_fetch_response_without_records_does_not_make_a_slow_disk_look_fast()
    {
        var partition = _fixture.Host("t", [1]);
        var writes = partition.Directory!.Writes;
        using (partition.WriteMonitor.EnterWriterLockAndTimeWrite(partition.Hosted!, bytes: 1))
            _fixture.Time.Advance(TimeSpan.FromMilliseconds(300));
        Assert.Equal(300, writes.TakeSample().CompletedMs);

        partition.WriteMonitor.EnterWriterLockAndTimeWrite(partition.Hosted!, bytes: 0).Dispose();
        Assert.Null(writes.TakeSample().CompletedMs);
        partition.WriteMonitor.EnterWriterLockAndTimeWrite(partition.Hosted!, bytes: 1).Dispose();
        Assert.Equal(0, writes.TakeSample().CompletedMs);
    }

    [Fact]
    public void A_stalled_write_makes_only_its_partition_slow_for_a_hundred_times_its_length()
    {
        var (partition, other) = (_fixture.Host("slow", [1]), _fixture.Host("other", [1]));
        using (partition.WriteMonitor.EnterWriterLockAndTimeWrite(partition.Hosted!, bytes: 1))
            _fixture.Time.Advance(TimeSpan.FromMilliseconds(20));
        _fixture.Time.Advance(TimeSpan.FromMilliseconds(1_999));
        Assert.Equal((true, false), (partition.WriteMonitor.IsSlow, other.WriteMonitor.IsSlow));
        _fixture.Time.Advance(TimeSpan.FromMilliseconds(1));
        Assert.False(partition.WriteMonitor.IsSlow);
    }

    [Fact]
    public void Only_writes_that_append_records_end_the_slowness_early()
    {
        var partition = _fixture.Host("t", [1]);
        using (partition.WriteMonitor.EnterWriterLockAndTimeWrite(partition.Hosted!, bytes: 1))
            _fixture.Time.Advance(TimeSpan.FromMilliseconds(20));

        // These stand for duplicates, refused batches and fetch responses without records.
        for (var count = 0; count < 100; count++)
            partition.WriteMonitor.EnterWriterLockAndTimeWrite(partition.Hosted!, bytes: 1).Dispose();
        for (var count = 0; count < 15; count++)
            ReplicaFixture.Append(partition, "v");
        Assert.True(partition.WriteMonitor.IsSlow);
        ReplicaFixture.Append(partition, "v");
        Assert.False(partition.WriteMonitor.IsSlow);
    }

    [Fact]
    public void A_partition_is_stuck_only_while_a_write_hangs()
    {
        var partition = _fixture.Host("hung", [1]);
        using (partition.WriteMonitor.EnterWriterLockAndTimeWrite(partition.Hosted!, bytes: 1))
        {
            Assert.False(partition.WriteMonitor.IsHung);
            _fixture.Time.Advance(DiskActivity.Hang);
            Assert.True(partition.WriteMonitor.IsHung);
        }

        Assert.False(partition.WriteMonitor.IsHung);
    }
}
