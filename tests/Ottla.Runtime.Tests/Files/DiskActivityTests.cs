using Microsoft.Extensions.Time.Testing;
using Ottla.Runtime.Files;
using Ottla.Runtime.Platform;

namespace Ottla.Runtime.Tests.Files;

public sealed class DiskActivityTests
{
    [Theory]
    [InlineData(9, 100, false)]
    [InlineData(10, 100, true)]
    [InlineData(50, 1 << 20, false)]
    [InlineData(100, 100 << 20, true)]
    public void A_large_write_may_take_longer_before_it_counts_as_a_stall(int ms, long bytes, bool isStall) =>
        Assert.Equal(isStall, DiskActivity.IsStall(TimeSpan.FromMilliseconds(ms), bytes));

    [Fact]
    public void An_operation_is_only_as_old_as_its_own_last_fsync()
    {
        var time = new FakeTimeProvider();
        var activity = new DiskActivity(time, stalledMax: 1) { ResetsAgeAtEachFsync = true };
        using var file = File.OpenHandle(
            Path.GetTempFileName(),
            access: FileAccess.Write,
            options: FileOptions.DeleteOnClose
        );
        using (activity.Begin())
        {
            time.Advance(TimeSpan.FromMilliseconds(20_000));
            var other = new Thread(() =>
            {
                using (activity.Begin())
                    FileFlush.DataToDisk(file);
            });
            other.Start();
            other.Join();
            Assert.Equal(20_000, activity.OldestPendingMs);

            FileFlush.DataToDisk(file);
            time.Advance(TimeSpan.FromMilliseconds(1_500));
            Assert.Equal(1_500, activity.OldestPendingMs);
        }

        FileFlush.DataToDisk(file);
        time.Advance(TimeSpan.FromMilliseconds(1_500));
        Assert.Equal(0, activity.OldestPendingMs);
    }
}
