using Ottla.NodeStartup;
using Ottla.Runtime.Files;
using Ottla.Runtime.Platform;

namespace Ottla.EntryPoints;

/// <summary>`ottla server-start [-daemon] FILE [--override K=V]...`: what `kafka-server-start.sh` does.</summary>
internal static class ServerStart
{
    public const string Usage =
        $"USAGE: kafka-server-start.sh [{Daemon}] server.properties [--override property=value]*";

    private const string Daemon = "-daemon";

    /// <summary>Where Kafka's scripts put what a daemon prints: `LOG_DIR`, else `logs`.</summary>
    private const string OutputFile = "kafkaServer.out";

    public static async Task<int> Run(string[] args)
    {
        var isDaemon = args is [Daemon, ..];
        if (isDaemon)
            args = args[1..];
        if (args.Length == 0 || args[0].StartsWith('-'))
        {
            System.Console.Error.WriteLine(Usage);
            return 1;
        }

        if (!isDaemon)
            return await Start.Run(args);
        try
        {
            var file = ChooseOutputFile();
            var process = new OsProgram().StartDetached(["start", .. args], file);
            System.Console.Error.WriteLine(
                $"ottla: the node runs as process {process} and writes to {file}; stop it with ottla server-stop"
            );
            return 0;
        }
        catch (IOException refused)
        {
            System.Console.Error.WriteLine(refused.Message);
            return 1;
        }
    }

    /// <summary>An unwritable LOG_DIR must not stop a start, so the temporary directory is the fallback.</summary>
    private static string ChooseOutputFile()
    {
        var folder = Variables.OfProcess().GetValueOrDefault(ServerLog.FolderVariable);
        var file = Path.GetFullPath(Path.Combine(string.IsNullOrWhiteSpace(folder) ? "logs" : folder, OutputFile));
        try
        {
            var files = new OsFileSystem();
            files.CreateDirectory(Path.GetDirectoryName(file)!);
            files.Open(file, OpenFor.WritingOrCreating).Dispose();
            return file;
        }
        catch (IOException refused)
        {
            System.Console.Error.WriteLine($"ottla: cannot write to {file}: {refused.Message}");
            return Path.Combine(Path.GetTempPath(), $"{Machine.NewToken()}-{OutputFile}");
        }
    }
}
