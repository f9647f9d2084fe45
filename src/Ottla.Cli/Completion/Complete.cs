using Ottla.Cli.Options;
using Ottla.Cli.Tools.ClusterAccess;
using Ottla.Client;

namespace Ottla.Cli.Completion;

/// <summary>
/// `ottla complete LINE` prints the completions for the end of a command line, one per line.
/// <see cref="CompletionScripts"/> call it.
/// </summary>
/// <remarks>
/// Topic and group names come from the cluster named on the command line. Errors yield no completions, so that they do
/// not disturb typing.
/// </remarks>
internal sealed class Complete(
    IEnumerable<string> verbNames,
    Func<string, IVerb?> findVerb,
    Func<string, string?> verbOfScript
) : IVerb
{
    /// <summary>Short, because the user is waiting at the prompt.</summary>
    private const int TimeoutMs = 1_500;

    private static readonly string[] _topicOptions =
    [
        "--topic",
        "--input-topic",
        "--topics",
        "--topics-include",
        "--include",
    ];
    private static readonly string[] _groupOptions = ["--group", "--group-id", "--application-id"];
    private static readonly string[] _serverOptions = ["--bootstrap-server", "--broker-list"];

    public async Task<int> Run(string[] args, CliContext context)
    {
        var words = string.Join(' ', args).Split(' ', StringSplitOptions.RemoveEmptyEntries).ToList();
        // A trailing space starts a new, empty word.
        if (args.Length == 0 || args[^1].EndsWith(' ') || words.Count == 0)
            words.Add("");
        // Insert the verb after a script name such as kafka-topics, so that the line has the form of `ottla topics`.
        if (words.Count > 1 && verbOfScript(words[0]) is { } verb)
            words.Insert(1, verb);
        var candidates = await GetCompletions(words, context);
        foreach (var candidate in candidates)
        {
            if (candidate.StartsWith(words[^1], StringComparison.Ordinal))
                context.Out.WriteLine(candidate);
        }

        return 0;
    }

    /// <summary>The words are the program, the verb, its arguments, and last the incomplete word.</summary>
    private async Task<IEnumerable<string>> GetCompletions(List<string> words, CliContext context)
    {
        if (words.Count <= 1)
            return [];
        if (words.Count == 2)
            return [.. verbNames, "help", "version"];
        if (words is [_, "help", _])
            return verbNames;
        var previousWord = words[^2];
        if (_serverOptions.Contains(previousWord))
            return ["127.0.0.1:9092"];
        var expectsTopic = _topicOptions.Contains(previousWord);
        if (expectsTopic || _groupOptions.Contains(previousWord))
            return await ListResourceNames(words, listsTopics: expectsTopic, context);
        return findVerb(verbOfScript(words[1]) ?? words[1]) is IHasOptions verb
            ? verb.GetCompletions(words[2..^1])
            : [];
    }

    private static async Task<IEnumerable<string>> ListResourceNames(
        List<string> words,
        bool listsTopics,
        CliContext context
    )
    {
        var serverIndex = words.FindLastIndex(word => _serverOptions.Contains(word));
        var configIndex = words.IndexOf("--command-config");
        var servers = serverIndex >= 0 ? words.ElementAtOrDefault(serverIndex + 1) : null;
        var configFile = configIndex > 0 ? words.ElementAtOrDefault(configIndex + 1) : null;
        if (serverIndex < 0 && ClusterVariables.Read(context) is { } variables)
            (servers, configFile) = (variables.Servers, configFile ?? variables.ConfigFile);
        if (servers is null)
            return [];
        try
        {
            using var admin = Clients.CreateAdmin(servers, configFile, context, timeoutMs: TimeoutMs);
            if (listsTopics)
            {
                var topics = await admin.ListTopics(includeInternal: false, context.Cancelled);
                return topics.Select(topic => topic.Name).Order(StringComparer.Ordinal);
            }

            var groups = await admin.Groups.List([], [], context.Cancelled);
            return groups.Select(group => group.Id);
        }
        catch (Exception failure) when (failure is BrokerException or Options.ToolException)
        {
            return [];
        }
    }
}
