using Ottla.Runtime.Platform;

namespace Ottla.Broker.Tests.Replication;

public sealed class WritebackSupportTests
{
    private const int InputOutputError = 5;
    private const int AccessDenied = 13;
    private const int NoSpace = 28;
    private const int NotImplemented = 38;

    [Theory]
    [InlineData(NotImplemented, true, true)]
    [InlineData(AccessDenied, true, false)]
    [InlineData(InputOutputError, false, false)]
    [InlineData(NoSpace, false, false)]
    public void Only_an_error_that_hides_no_failed_write_allows_a_fallback(int error, bool atStart, bool atWait)
    {
        Assert.Equal(atStart, PageCacheCalls.MeansUnsupported(error, waits: false));
        Assert.Equal(atWait, PageCacheCalls.MeansUnsupported(error, waits: true));
    }

    [Fact]
    public void A_file_on_tmpfs_has_no_writeback()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "It needs /dev/shm.");
        var path = $"/dev/shm/{Path.GetRandomFileName()}";
        var handle = File.OpenHandle(
            path,
            FileMode.CreateNew,
            FileAccess.ReadWrite,
            options: FileOptions.DeleteOnClose
        );
        using var file = new OsFile(path, handle, delay: null);
        file.Write(0, "a"u8);
        Assert.False(file.TryStartWriteback(0, 1));
    }
}
