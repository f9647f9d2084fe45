using System.Text;
using Ottla.Cli;
using Ottla.Runtime.Files;
using Ottla.Runtime.Platform;
using Ottla.Simulator.Nodes;

namespace Ottla.Simulator.Runs;

/// <summary>Runs a command-line tool against the simulated cluster.</summary>
internal static class SimulatedTool
{
    /// <returns>The tool's output if it fails, and otherwise null.</returns>
    public static async Task<string?> Run(Cluster cluster, string verb, params string[] args)
    {
        var (options, platform) = cluster.Client(verb);
        using var output = new MemoryStream();
        using var errors = new MemoryStream();
        using var context = new CliContext(Stream.Null, output, errors)
        {
            Transport = platform.Transport,
            Time = platform.Time,
            Random = platform.Random,
            Files = new MemoryFileSystem(),
            Program = new OsProgram(),
            OpenBucket = (_, _) => cluster.Bucket.ClientOf(new(verb, verb)),
        };
        string[] allArgs = [.. args, "--bootstrap-server", $"{options.BootstrapServers[0]}"];
        var status = await Verbs.Find(verb)!.Run(allArgs, context).ConfigureAwait(false);
        return status == 0 ? null : Encoding.UTF8.GetString([.. output.ToArray(), .. errors.ToArray()]);
    }
}
