using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;

namespace Ottla.Docs;

/// <summary>Runs the commands in the documentation, and compares their output with the page.</summary>
[Long]
public sealed partial class PagesTests
{
    internal static readonly string Folder = Path.Combine(Root(), "docs");

    public static TheoryData<string> Pages =>
        [
            .. Directory
                .EnumerateFiles(Folder, "*.md", SearchOption.AllDirectories)
                .Select(static path => Path.GetRelativePath(Folder, path))
                .Order(StringComparer.Ordinal),
        ];

    [Theory]
    [MemberData(nameof(Pages))]
    public async Task A_page_says_what_happens(string page)
    {
        using var reader = new Reader();
        if (page == TicketsCluster.Page)
            await TicketsCluster.Start(reader);
        foreach (var step in Step.Of(await File.ReadAllLinesAsync(Path.Combine(Folder, page))))
        {
            if (await reader.Type(step) is { } printed)
                Assert.Fail(
                    $"docs/{page}, line {step.Line}: $ {step.Command}\nprinted\n{printed}\nThe page says\n{string.Join('\n', step.Output)}"
                );
        }
    }

    /// <summary>
    /// Covers commands in sentences and tables. HOST:PORT becomes a node's address, and other capitalized placeholders
    /// become names.
    /// </summary>
    [Fact]
    public async Task Every_command_in_a_sentence_can_be_typed()
    {
        using var reader = new Reader();
        Assert.Null(await reader.Type(new Step(0, "ottla start", ["…", "… serves PLAINTEXT://127.0.0.1:9092 …"])));
        var commands = PlainCommand
            .All.Select(static command => command.Text)
            .Where(static text => OfTool().IsMatch(text))
            .Distinct()
            .ToList();
        Assert.True(commands.Count > 10, $"Only {commands.Count} commands were found");
        foreach (var command in commands)
        {
            var typed = command
                .Replace("HOST:PORT", "127.0.0.1:9092", StringComparison.Ordinal)
                .Replace(" N", " 1000", StringComparison.Ordinal)
                .Replace("ottla bench ", "ottla bench --warmup 0 --duration 1 ", StringComparison.Ordinal);
            var printed = await reader.Run(typed);
            Assert.False(Misunderstood().IsMatch(printed), $"$ {command}\nprinted\n{printed}");
        }
    }

    /// <summary>
    /// This test is in the class of the pages, so that it does not compete with their labs for ports.
    /// </summary>
    [Fact]
    public async Task A_lab_prints_its_console_first_even_if_the_usual_port_is_in_use()
    {
        using var occupant = new TcpListener(IPAddress.Loopback, 8090);
        try
        {
            occupant.Start();
        }
        catch (SocketException failure) when (failure.SocketErrorCode == SocketError.AddressAlreadyInUse)
        {
            // Another process occupies the port, which has the same effect.
        }

        using var reader = new Reader();
        string[] output = ["Node 1 is starting …", "…", "Web console, … http://127.0.0.1:…/live#…", "One node is up:"];
        Assert.Null(await reader.Type(new Step(0, "ottla lab 1", output)));
    }

    /// <summary>`nohup` makes the standard input write-only.</summary>
    [Fact]
    public async Task A_lab_keeps_running_if_its_input_cannot_be_read()
    {
        using var reader = new Reader();
        Assert.Null(await reader.Type(new Step(0, "ottla lab 1 0> /dev/null", ["…", "One node is up:"])));
        await reader.Does("sleep 1 && ottla lab status");
    }

    [Fact]
    public async Task A_lab_survives_SIGQUIT_as_its_nodes_do()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "It needs the prlimit and env of Linux.");
        using var reader = new Reader();
        await reader.Does(
            """
            prlimit --core=0 env --default-signal=QUIT ottla lab 1 > printed 2>&1 &
            until grep -qs 'Schema registry:' printed; do sleep 0.1; done
            kill -QUIT $! && kill $! && wait $!
            """
        );
    }

    [GeneratedRegex(@"^ottla (?!help|start|lab|storage|console|tools)[a-z-]+ (?!\.\.\.)")]
    internal static partial Regex OfTool();

    // Matches usage errors only. An error from the cluster is acceptable.
    [GeneratedRegex(
        "usage:|must be specified|unrecognized|not a recognized option|[Mm]issing required|Command line error|does not know|unknown argument|unknown option|knows no"
    )]
    private static partial Regex Misunderstood();

    [Fact]
    public void A_page_that_says_something_else_is_found()
    {
        var step = Assert.Single(Step.Of(["```console", "$ ottla topics --list", "first", "…", "last of …", "```"]));
        Assert.True(step.Matches("first\n\nsecond\nthird\nlast  of all\n"));
        Assert.False(step.Matches("first\nsecond\n"));
        Assert.False(step.Matches("first\nlast of all\nmore\n"));
    }

    private static string Root()
    {
        var folder = AppContext.BaseDirectory;
        while (!File.Exists(Path.Combine(folder, "Ottla.slnx")))
            folder = Path.GetDirectoryName(folder)!;
        return folder;
    }
}
