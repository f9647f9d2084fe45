using Ottla.Cli.Options;
using Ottla.Runtime.Processes;

namespace Ottla.Cli.Tools.LocalNode;

/// <summary>
/// `ottla server-stop`: gracefully stops the current user's nodes on this machine, optionally filtered by role or ID.
/// </summary>
internal sealed class ServerStop : IVerb
{
    private const string RoleOption = "--process-role=";
    private const string NodeIdOption = "--node-id=";

    private static readonly string[] _startCommands =
    [
        "start",
        "server-start",
        "kafka-server-start",
        "kafka-server-start.sh",
    ];

    public Task<int> Run(string[] args, CliContext context)
    {
        try
        {
            return Task.FromResult(Stop(args, context));
        }
        catch (Exception failure) when (failure is IOException or ToolException)
        {
            context.Error.WriteLine(failure.Message);
            return Task.FromResult(1);
        }
    }

    private static int Stop(string[] args, CliContext context)
    {
        var areArgumentsValid = args.All(arg =>
            arg.StartsWith(RoleOption, StringComparison.Ordinal)
            || arg.StartsWith(NodeIdOption, StringComparison.Ordinal)
        );
        if (!areArgumentsValid)
        {
            context.Error.WriteLine($"usage: ottla server-stop [{RoleOption}ROLE] [{NodeIdOption}ID]");
            context.Error.WriteLine(
                "Stops the current user's nodes on this machine: all of them, or those with the given role (broker, controller) or id."
            );
            return 1;
        }

        var (role, id) = (OptionValue(args, RoleOption), OptionValue(args, NodeIdOption));
        var nodes = context
            .Program.Others()
            .Where(IsNode)
            .Where(node => MatchesFilter(node, role, id, context))
            .ToList();
        if (nodes.Count == 0)
        {
            context.Out.WriteLine(
                role is null && id is null
                    ? "No kafka server to stop"
                    : "No matching kafka server to stop; ottla server-stop without options stops all"
            );
            return 1;
        }

        foreach (var node in nodes)
            context.Program.Terminate(node.Process);
        return 0;
    }

    private static string? OptionValue(string[] args, string option) =>
        Array.Find(args, arg => arg.StartsWith(option, StringComparison.Ordinal))?[option.Length..];

    /// <summary>Whether the program's name or one of its first two arguments is a start command.</summary>
    private static bool IsNode(RunningProgram program) =>
        _startCommands.Contains(Path.GetFileName(program.Words[0]))
        || program.Words.Skip(1).Take(2).Any(word => _startCommands.Contains(word));

    /// <summary>
    /// Matches the role and ID against the properties file and the overrides on the node's command line.
    /// </summary>
    private static bool MatchesFilter(RunningProgram node, string? role, string? id, CliContext context)
    {
        if (role is null && id is null)
            return true;
        var file = node.Words.Skip(1).FirstOrDefault(CouldBePropertiesFile);
        var properties = file is null ? [] : PropertyList.ReadFile(Path.Combine(node.Directory, file), context);
        var overrides = node.Words.Where(word => word.Split('=')[0] is "node.id" or "process.roles");
        PropertyList.Add(properties, overrides);
        if (id is not null && properties.GetValueOrDefault("node.id") != id)
            return false;
        if (role is null)
            return true;

        var nodeRoles = properties.GetValueOrDefault("process.roles", "broker,controller").Split(',');
        return nodeRoles.Any(nodeRole => nodeRole.Trim() == role);
    }

    /// <summary>Whether an argument is not an option, the start command or an override.</summary>
    private static bool CouldBePropertiesFile(string word) =>
        !word.StartsWith('-') && !_startCommands.Contains(word) && !word.Contains('=', StringComparison.Ordinal);
}
