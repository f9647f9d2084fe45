using Ottla.Broker.Replication;
using Ottla.Runtime.Files;

namespace Ottla.Broker.Tests.Replication;

public sealed class WriteStallsTests
{
    private readonly ReplicaScene _scene = new(new MemoryFileSystem());

    [Fact]
    public void A_fetch_response_without_records_does_not_make_a_slow_disk_look_fast()
    {
        var partition = _scene.Host("t", [1]);
        var writes = partition.Directory!.Writes;
        using (partition.Stalls.BeginWrite(partition.Hosted!, bytes: 1)) _scene.Time.Advance(TimeSpan.FromMilliseconds(300));
        Assert.Equal(300, writes.TakeSample().CompletedMs);

        partition.Stalls.BeginWrite(partition.Hosted!, bytes: 0).Dispose();
        Assert.Null(writes.TakeSample().CompletedMs);
        partition.Stalls.BeginWrite(partition.Hosted!, bytes: 1).Dispose();
        Assert.Equal(0, writes.TakeSample().CompletedMs);
    }

    [Fact]
    public void A_stalled_write_makes_only_its_partition_slow_for_a_hundred_times_its_length()
    {
        var (partition, other) = (_scene.Host("slow", [1]), _scene.Host("other", [1]));
        using (partition.Stalls.BeginWrite(partition.Hosted!, bytes: 1)) _scene.Time.Advance(TimeSpan.FromMilliseconds(20));
        _scene.Time.Advance(TimeSpan.FromMilliseconds(1_999));
        Assert.Equal((true, false), (partition.Stalls.IsSlow, other.Stalls.IsSlow));
        _scene.Time.Advance(TimeSpan.FromMilliseconds(1));
        Assert.False(partition.Stalls.IsSlow);
    }

    [Fact]
    public void A_single_stall_is_forgiven_after_sixteen_fast_writes_with_records()
    {
        var partition = _scene.Host("t", [1]);
        Write(partition, ms: 200);
        for (var count = 0; count < 100; count++) Write(partition, ms: 0, bytes: 0);
        Assert.Equal(16, FastWritesUntilTrusted(partition));
    }

    [Fact]
    public void A_relapse_needs_a_longer_series_until_a_probation_has_passed()
    {
        var partition = _scene.Host("t", [1]);
        foreach (var series in new[] { 16, 64, 256 })
        {
            Write(partition, ms: 20);
            Assert.Equal(series, FastWritesUntilTrusted(partition));
        }

        _scene.Time.Advance(TimeSpan.FromSeconds(2));
        Write(partition, ms: 20);
        Assert.Equal(16, FastWritesUntilTrusted(partition));
    }

    [Theory]
    [InlineData(0, 1)]
    [InlineData(15, 1)]
    [InlineData(100, 3)]
    [InlineData(1_000, 4)]
    public void A_disk_that_keeps_stalling_surprises_its_callers_only_a_few_times(int fastWritesBetween, int surprisesWanted)
    {
        var partition = _scene.Host("t", [1]);
        var surprises = 0;
        for (var stall = 0; stall < 100; stall++)
        {
            if (!partition.Stalls.IsSlow) surprises++;
            Write(partition, ms: 50);
            for (var count = 0; count < fastWritesBetween; count++) Write(partition, ms: 1);
        }

        Assert.Equal(surprisesWanted, surprises);
    }

    [Fact]
    public void A_short_stall_does_not_shorten_the_probation_of_a_long_one()
    {
        var partition = _scene.Host("t", [1]);
        Write(partition, ms: 500);
        Write(partition, ms: 10);
        _scene.Time.Advance(TimeSpan.FromSeconds(9));
        Assert.True(partition.Stalls.IsSlow);
    }

    [Fact]
    public void A_partition_is_stuck_only_while_a_write_hangs()
    {
        var partition = _scene.Host("hung", [1]);
        using (partition.Stalls.BeginWrite(partition.Hosted!, bytes: 1))
        {
            Assert.False(partition.Stalls.IsStuck);
            _scene.Time.Advance(DiskActivity.Hang);
            Assert.True(partition.Stalls.IsStuck);
        }

        Assert.False(partition.Stalls.IsStuck);
    }

    private void Write(Partition partition, int ms, int bytes = 1)
    {
        using (partition.Stalls.BeginWrite(partition.Hosted!, bytes)) _scene.Time.Advance(TimeSpan.FromMilliseconds(ms));
    }

    private int FastWritesUntilTrusted(Partition partition)
    {
        var count = 0;
        for (; partition.Stalls.IsSlow && count < 10_000; count++) Write(partition, ms: 0);
        return count;
    }
}
