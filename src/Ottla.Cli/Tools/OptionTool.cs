using Ottla.Cli.Options;
using Ottla.Cli.Tools.Warnings;
using Ottla.Client;

namespace Ottla.Cli.Tools;

/// <summary>The base class for tools without subcommands. It handles --help, --version and error output.</summary>
/// <remarks>
/// As in Apache Kafka's tools, help goes to standard error with exit status 1. Help for Ottla-only tools, and the
/// version, go to standard output with status 0. Unlike in Kafka, a usage error is not followed by the option table,
/// which would push it off the screen.
/// </remarks>
internal abstract class OptionTool : IVerb, IHasOptions
{
    private const string UsageAdvice = "Nothing was changed. --help lists the options.";

    private readonly Option _help;
    private readonly Option _version;
    private Option? _output;
    private Option? _strict;

    protected OptionTool()
    {
        _help = Parser.Flag("help", "Print this help.");
        _version = Parser.Flag("version", "Print the version.");
    }

    protected OptionParser Parser { get; } = new();

    /// <summary>Adds the `--output json|table` option, for tools that list or describe.</summary>
    protected void AddOutputOption() => _output = Parser.Value("output", "json|table", OutputNames.Description);

    /// <summary>
    /// Adds `--strict`, for tools that imitate Kafka by exiting with status 0 after a failed read. Such a tool must set
    /// <see cref="CliContext.HasFailure"/>, and override <see cref="IsChange"/> if it can also change something.
    /// </summary>
    protected void AddStrictOption() =>
        _strict = Parser.Flag(
            "strict",
            "Ottla only: exit with status 1 after a failed read too, not only after a failed change."
        );

    /// <summary>Whether the command changes something. It then exits with status 1 if any part has failed.</summary>
    protected virtual bool IsChange(ParsedOptions options) => false;

    /// <summary>Whether the command is known to change nothing. Any other names a cluster from a variable.</summary>
    protected virtual bool IsReadOnly(ParsedOptions options) =>
        options.OptionsInOrder.Any(option => option.Name is "list" or "describe");

    /// <summary>Whether the command works on a cluster. Only tools that can also do without one override it.</summary>
    protected virtual bool UsesCluster(ParsedOptions options) => true;

    /// <summary>The sentence above the table of options.</summary>
    protected abstract string Purpose { get; }

    /// <summary>Whether the tool has no counterpart in Apache Kafka.</summary>
    protected virtual bool IsOttlaOnly => false;

    public IEnumerable<string> GetCompletions(IReadOnlyList<string> words) =>
        Parser.Options.Select(option => $"--{option.Name}").Order(StringComparer.Ordinal);

    public async Task<int> Run(string[] args, CliContext context)
    {
        try
        {
            var words = TranslateLegacyArguments(args, context);
            var options = Parser.Parse(words);
            if (options.Has(_version))
            {
                context.Out.WriteLine(ProgramVersion.Text);
                return 0;
            }

            if (_output is not null && options.Text(_output) is { } format)
                context.Format = OutputNames.Parse(format);
            if (!options.Has(_help))
                options = AddClusterVariables(options, words, context);
            if (options.IsEmpty || options.Has(_help))
                return PrintHelp(options, context);

            var toolStatus = await Run(options, context);
            var isStrict = _strict is not null && options.Has(_strict);
            return context.HasFailure && (isStrict || IsChange(options)) ? 1 : toolStatus;
        }
        catch (UsageException usageError)
        {
            context.Error.WriteLine(usageError.Message);
            context.Error.WriteLine(UsageAdvice);
        }
        catch (OptionException parseError)
        {
            context.Error.WriteLine(parseError.Message);
            if (parseError.Hint is { } hint)
                context.Error.WriteLine($"ottla: {hint}");
            context.Error.WriteLine(UsageAdvice);
        }
        catch (ToolException toolError)
        {
            context.Error.WriteLine(toolError.Message);
            ErrorHints.Print(toolError.Message, context);
        }
        catch (BrokerException failed)
        {
            context.Error.WriteLine(Failures.Message(failed));
            ErrorHints.Print(failed, context);
        }
        finally
        {
            context.Flush();
        }

        return 1;
    }

    /// <summary>Converts a tool's legacy positional arguments to options.</summary>
    /// <exception cref="ToolException">The arguments are invalid.</exception>
    protected virtual string[] TranslateLegacyArguments(string[] args, CliContext context) => args;

    /// <summary>Does the tool's work after the command line has been parsed, and returns the exit status.</summary>
    protected abstract Task<int> Run(ParsedOptions options, CliContext context);

    private ParsedOptions AddClusterVariables(ParsedOptions options, string[] words, CliContext context)
    {
        if (!Parser.IsKnownOption($"--{ClusterVariables.ServersOption}") || !UsesCluster(options))
            return options;
        var given = options.OptionsInOrder.Select(option => option.Name).ToList();
        if (ClusterVariables.For(given, words, context) is not { } variables)
            return options;
        if (!IsReadOnly(options))
            variables.Announce(context);
        string[] config = variables.ConfigFile is { } file ? [$"--{ClusterVariables.ConfigOption}={file}"] : [];
        return Parser.Parse([$"--{ClusterVariables.ServersOption}={variables.Servers}", .. config, .. words]);
    }

    /// <summary>Prints the help and returns the exit status.</summary>
    private int PrintHelp(ParsedOptions options, CliContext context)
    {
        var isSuccess = IsOttlaOnly && options.Has(_help);
        var writer = isSuccess ? context.Out : context.Error;
        foreach (var line in TextWrapper.Wrap(Purpose, TextWrapper.ColumnsMax, ""))
            writer.WriteLine(line);

        OptionTable.Write(writer, Parser.Options);
        Examples.Write(this, writer);
        return isSuccess ? 0 : 1;
    }
}
