using Ottla.Cli.Options;
using Ottla.Cli.Tools.ClusterAccess;
using Ottla.Cli.Tools.Warnings;
using Ottla.Client;
using Ottla.Client.Admin;

namespace Ottla.Cli.Tools;

/// <summary>The base class for cluster tools with subcommands. It handles help and error output.</summary>
internal abstract class CommandTool : IVerb, IHasOptions
{
    /// <summary>For commands that list or describe.</summary>
    protected static CommandOption Output { get; } =
        new("output", CommandOption.NoShortName, OutputNames.Description) { Choices = ["json", "table"] };

    /// <summary>The exit status after `--help`, which matches the corresponding Apache Kafka tool.</summary>
    protected virtual int HelpStatus => 1;

    /// <summary>Whether running the tool without arguments prints the help and succeeds.</summary>
    protected virtual bool PrintsHelpWithoutArguments => false;

    protected abstract CommandParser Parser { get; }

    public IEnumerable<string> GetCompletions(IReadOnlyList<string> words) => Parser.GetCompletions(words);

    public async Task<int> Run(string[] args, CliContext context)
    {
        try
        {
            if (args.Contains("--version") && Array.Exists(Parser.GlobalOptions, option => option.Name == "version"))
            {
                context.Out.WriteLine(ProgramVersion.Text);
                return 0;
            }

            if (args.Length == 0 && PrintsHelpWithoutArguments)
            {
                Parser.Parse(["--help"], context.Out, context.Error);
                Examples.Write(this, context.Out);
                return 0;
            }

            // The parser returns null after it has printed the help.
            if (Parser.Parse(args, context.Out, context.Error, AddClusterVariables) is not { } parsed)
            {
                Examples.Write(this, context.Out);
                return HelpStatus;
            }

            if (parsed.Text(Output) is { } format)
                context.Format = OutputNames.Parse(format);
            return await Run(parsed, context);
        }
        catch (BrokerException failure)
        {
            context.Error.WriteLine(Failures.FormatWithExceptionName(failure));
            ErrorHints.Print(failure, context);
        }
        catch (OptionException parseError)
        {
            context.Error.WriteLine(parseError.Message);
            if (parseError.Hint is { } hint)
                context.Error.WriteLine($"ottla: {hint}");
        }
        catch (ToolException failure)
        {
            context.Error.WriteLine(failure.Message);
            ErrorHints.Print(failure.Message, context);
        }
        finally
        {
            context.Flush();
        }

        return 1;

        void AddClusterVariables(ParsedCommand command)
        {
            var options = Parser.GlobalOptions.Concat(command.Command.Options).ToList();
            if (
                options.Find(option => option.Name == ClusterVariables.ServersOption) is not { } servers
                || !NeedsAddress(command)
            )
                return;
            var given = command.ValuesByOption.Keys.Select(option =>
                option.Name == "config" ? ClusterVariables.ConfigOption : option.Name
            );
            if (ClusterVariables.For([.. given], args, context) is not { } variables)
                return;
            if (!IsReadOnly(command))
                variables.Announce(context);
            command.ValuesByOption[servers] = [variables.Servers];
            if (variables.ConfigFile is { } file)
                command.ValuesByOption[options.First(option => option.Name == ClusterVariables.ConfigOption)] = [file];
        }
    }

    /// <summary>Whether the command is known to change nothing. Any other names a cluster from a variable.</summary>
    protected virtual bool IsReadOnly(ParsedCommand command) => command.Command.Name is "list" or "describe";

    /// <summary>Whether the command needs an address. A tool that can get one from a file overrides it.</summary>
    protected virtual bool NeedsAddress(ParsedCommand command) => true;

    protected abstract Task<int> Run(ParsedCommand command, CliContext context);

    /// <summary>Creates an admin client for the bootstrap brokers or controllers, whichever were given.</summary>
    protected static AdminClient Connect(
        ParsedCommand command,
        CommandOption servers,
        CommandOption controllers,
        CommandOption config,
        CliContext context
    ) =>
        Clients.CreateAdmin(
            command.Text(servers) ?? command.Text(controllers)!,
            command.Text(config),
            context,
            command.Has(controllers)
        );
}
