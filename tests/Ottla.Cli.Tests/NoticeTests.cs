using System.Text;
using Ottla.Runtime.Files;
using Ottla.Runtime.Platform;

namespace Ottla.Cli.Tests;

public sealed class NoticeTests
{
    [Fact]
    public async Task A_notice_from_another_thread_does_not_garble_the_errors_of_a_tool()
    {
        const int Lines = 100_000;
        using var error = new MemoryStream();
        using var transport = new OsTransport();
        using var context = new CliContext(Stream.Null, Stream.Null, error)
        {
            Transport = transport,
            Files = new MemoryFileSystem(),
            Time = TimeProvider.System,
            Random = new Random(1),
            Program = new OsProgram(),
        };
        await Task.WhenAll(Repeat(() => context.WriteNotice("notice")), Repeat(() => context.Error.WriteLine("error")));
        var counts = Encoding.UTF8.GetString(error.ToArray()).TrimEnd().Split('\n').CountBy(line => line);
        Assert.Equal([new("error", Lines), new("notice", Lines)], counts.OrderBy(count => count.Key));

        static Task Repeat(Action write) =>
            Task.Run(() =>
            {
                for (var i = 0; i < Lines; i++)
                    write();
            });
    }
}
