using System.Text;
using Ottla.Cli;
using Ottla.Runtime.Files;
using Ottla.Runtime.Platform;

namespace Ottla.Lab.Tests;

/// <summary>Tests commands sent from another terminal, and the port file through which they find the lab.</summary>
public sealed class LabVerbTests
{
    private readonly MemoryFileSystem _files = new();

    [Fact]
    public async Task Another_terminal_finds_the_lab_by_its_port_file_and_gets_a_response()
    {
        using var transport = new OsTransport();
        using var lab = new LabCluster(
            LabPlan.Create("/lab", [new(9092, 9093, 8080)]),
            new ScriptedProcesses(),
            new MemoryFileSystem(),
            TimeProvider.System,
            new StubProbe(),
            Task.FromResult
        );
        using var listener = new LabCommandListener(transport, lab, TimeProvider.System);
        _files.CreateDirectory("/tmp");
        _files.Replace("/tmp/ottla-lab-me", Encoding.UTF8.GetBytes($"{listener.Port}"));
        Assert.Equal((0, "Node 1 is starting as process 100.\n", ""), await Run("start", "1"));
        Assert.Equal((0, "Node 1 was killed.\n", ""), await Run("kill", "1"));
        Assert.Equal((1, "", "There is no node '7': nodes are numbered from 1 to 1.\n"), await Run("kill", "7"));
        var (status, _, error) = await Run("3");
        Assert.Equal(
            (1, "A lab is already running: ottla lab status shows it, ottla lab quit stops it.\n"),
            (status, error)
        );
    }

    [Fact]
    public async Task Without_a_lab_a_command_explains_how_to_start_one()
    {
        Assert.Equal(
            (1, "", "You have no lab running on this machine. Start one with ottla lab.\n"),
            await Run("kill", "2")
        );
        _files.CreateDirectory("/tmp");
        _files.Replace("/tmp/ottla-lab-me", "1"u8);
        Assert.Equal(
            (1, "", "You have no lab running on this machine. Start one with ottla lab.\n"),
            await Run("kill", "2")
        );
    }

    [Fact]
    public async Task A_client_that_sends_an_oversized_line_is_disconnected_and_the_next_one_is_served()
    {
        using var transport = new OsTransport();
        using var lab = new LabCluster(
            LabPlan.Create("/lab", [new(9092, 9093, 8080)]),
            new ScriptedProcesses(),
            new MemoryFileSystem(),
            TimeProvider.System,
            new StubProbe(),
            Task.FromResult
        );
        using var listener = new LabCommandListener(transport, lab, TimeProvider.System);
        Assert.Null(
            await LabCommandListener.SendCommand(
                transport,
                listener.Port,
                new string('x', 10 * LabCommandListener.LineBytesMax),
                CancellationToken.None
            )
        );
        Assert.Equal(
            "error: status takes no arguments.\n",
            await LabCommandListener.SendCommand(transport, listener.Port, "status 1", CancellationToken.None)
        );
    }

    private async Task<(int Status, string Out, string Error)> Run(params string[] args)
    {
        using var output = new MemoryStream();
        using var error = new MemoryStream();
        using var transport = new OsTransport();
        using var context = new CliContext(new MemoryStream(), output, error)
        {
            Transport = transport,
            Files = _files,
            Time = TimeProvider.System,
            Random = new Random(1),
            Program = new OsProgram(),
        };
        var status = await new LabVerb(new ScriptedProcesses(), "/tmp", "me").Run(args, context);
        return (status, Encoding.UTF8.GetString(output.ToArray()), Encoding.UTF8.GetString(error.ToArray()));
    }

    private sealed class StubProbe : ILabProbe
    {
        public Task<int> CountNodes(IReadOnlyList<string> addresses, CancellationToken cancellation) =>
            Task.FromResult(0);

        public Task<string> Describe(IReadOnlyList<string> addresses) => Task.FromResult("");
    }
}
