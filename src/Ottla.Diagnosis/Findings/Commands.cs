namespace Ottla.Diagnosis.Findings;

/// <summary>Builds the commands of remedies, ready to paste into a POSIX shell.</summary>
/// <param name="ConfigFile">The user's --command-config, if any.</param>
public sealed record Commands(string BootstrapServers, string? ConfigFile = null)
{
    /// <summary>Puts each different command on its own line. Returns null if there is none.</summary>
    public static string? Join(IEnumerable<string?> commands) =>
        string.Join('\n', commands.OfType<string>().Distinct()) is { Length: > 0 } lines ? lines : null;

    public string Of(string verb, params string[] arguments) => Join([verb], arguments);

    /// <summary>For a tool whose options follow the name of an action.</summary>
    public string OfAction(string verb, string action, params string[] arguments) => Join([verb, action], arguments);

    public string SetTopicConfigs(string topic, string configs) =>
        Of("configs", "--alter", "--topic", topic, "--add-config", configs);

    public string SetBrokerDefault(string config) =>
        Of("configs", "--alter", "--entity-type", "brokers", "--entity-default", "--add-config", config);

    public string ResetOffsets(string group, string topic, IEnumerable<int> partitions, params string[] target) =>
        Of(
            "consumer-groups",
            [
                "--group",
                group,
                "--topic",
                $"{topic}:{string.Join(',', partitions)}",
                "--reset-offsets",
                .. target,
                "--execute",
            ]
        );

    private string Join(string[] command, string[] arguments)
    {
        string[] config = ConfigFile is null ? [] : ["--command-config", ConfigFile];
        string[] words = ["ottla", .. command, "--bootstrap-server", BootstrapServers, .. config, .. arguments];
        return string.Join(' ', words.Select(ShellWord.Quote));
    }
}
