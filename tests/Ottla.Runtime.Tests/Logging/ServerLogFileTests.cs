using System.Text;
using Microsoft.Extensions.Time.Testing;
using Ottla.Runtime.Files;
using Ottla.Runtime.Platform;

namespace Ottla.Runtime.Tests.Logging;

public sealed class ServerLogFileTests
{
    private readonly MemoryFileSystem _files = new();

    [Fact]
    public void The_log_continues_after_a_rename_and_after_its_folder_is_deleted()
    {
        var log = new RollingFile(_files, "/logs");
        log.Write("one\n"u8);

        _files.Rename("/logs/server.log", "/logs/rotated");
        log.Write("two\n"u8);
        Assert.Equal(("one\n", "two\n"), (Read("rotated"), Read("server.log")));

        _files.DeleteDirectory("/logs");
        log.Write("three\n"u8);
        Assert.Equal("three\n", Read("server.log"));
    }

    [Theory]
    [InlineData(FileOperation.Write, "two\n")]
    [InlineData(FileOperation.Open, "one\ntwo\n")]
    public void A_failure_is_reported_and_the_log_continues(FileOperation operation, string expected)
    {
        var fails = false;
        var files = new FaultyFileSystem(_files, call =>
        {
            if (fails && call.Operation == operation)
                throw new IOException("refused");
        });
        List<string> failures = [];
        var log = new RollingFile(files, "/logs") { Failed = (_, failure) => failures.Add(failure.Message) };

        fails = true;
        log.Write("one\n"u8);
        fails = false;
        log.Write("two\n"u8);

        Assert.Equal(["refused"], failures);
        Assert.Equal(expected, Read("server.log"));
    }

    [Fact]
    public void A_flood_of_one_request_does_not_hide_who_has_sent_another()
    {
        var log = new FloodSeparator(
            new RollingFile(_files, "/logs"),
            new RollingFile(_files, "/logs", "overflow", oldFilesMax: 1),
            new FakeTimeProvider()
        );
        for (var line = 0; line < 1_100; line++)
            log.Write(Encoding.UTF8.GetBytes("T INFO  AdminRequests: DeleteRecords by".PadRight(1_023, '.') + "\n"));
        log.Write("T INFO  AdminRequests: DeleteTopics by\n"u8);
        Assert.EndsWith("DeleteTopics by\n", Read("server.log"));
    }

    [Fact]
    public void A_flood_goes_to_its_own_file_until_it_ends()
    {
        var time = new FakeTimeProvider();
        var log = new FloodSeparator(
            new RollingFile(_files, "/logs"),
            new RollingFile(_files, "/logs", "overflow", oldFilesMax: 1),
            time
        );
        var denial = Encoding.UTF8.GetBytes("T INFO  Audit: denied".PadRight(1_023, '.') + "\n");
        const string others = "T INFO  ClusterChanges: deleted\nT INFO  Audit: {\"outcome\":\"success\"}\n";

        for (var line = 0; line < 3_000; line++)
            log.Write(denial);
        log.Write(Encoding.UTF8.GetBytes(others));

        Assert.Equal(3_000 * denial.Length - FloodSeparator.BurstBytes, Read("overflow").Length);
        Assert.EndsWith(
            ".\nT WARN  Audit: Too many INFO lines. Most go to server-overflow.log\n" + others,
            Read("server.log")
        );

        time.Advance(TimeSpan.FromMinutes(1));
        log.Write("T INFO  Audit: later\n"u8);
        Assert.EndsWith("later\n", Read("server.log"));
    }

    private string Read(string name) => Encoding.UTF8.GetString(_files.ReadAll($"/logs/{name}", int.MaxValue));
}
