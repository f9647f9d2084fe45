namespace Ottla.Cli.Options;

/// <summary>
/// `OTTLA_BOOTSTRAP_SERVER` and `OTTLA_COMMAND_CONFIG`, which stand in for `--bootstrap-server` and `--command-config`.
/// </summary>
/// <remarks>
/// The file has the credentials for the variable's cluster. It therefore applies only together with that address, and
/// never to one that was typed.
/// </remarks>
/// <param name="ConfigFile">Null if the variable is not set, or if the command line names a file.</param>
public sealed record ClusterVariables(string Servers, string? ConfigFile)
{
    public const string ServersOption = "bootstrap-server";
    public const string ConfigOption = "command-config";

    private const string ServersVariable = "OTTLA_BOOTSTRAP_SERVER";
    private const string ConfigVariable = "OTTLA_COMMAND_CONFIG";

    private static readonly string[] _addressOptions = [ServersOption, "bootstrap-controller", "broker-list"];

    /// <summary>Includes the older names, which some of Kafka's tools still accept.</summary>
    private static readonly string[] _configOptions =
    [
        ConfigOption,
        "admin.config",
        "config-file",
        "consumer.config",
        "consumer-config",
        "producer.config",
    ];

    /// <summary>Returns null if there is no variable with an address.</summary>
    internal static ClusterVariables? Read(CliContext context) =>
        Read(ServersVariable, context) is { } servers ? new(servers, Read(ConfigVariable, context)) : null;

    /// <summary>Returns null if the variable is not set, or if the command line has an address.</summary>
    /// <param name="given">The names of the options on the command line, without dashes.</param>
    /// <param name="words">The command line, in which a property can be an address too.</param>
    public static ClusterVariables? For(
        IReadOnlyCollection<string> given,
        IEnumerable<string> words,
        CliContext context
    )
    {
        var servers = Read(ServersVariable, context);
        var configFile = given.Any(_configOptions.Contains) ? null : Read(ConfigVariable, context);
        var hasAddress =
            given.Any(_addressOptions.Contains)
            || words.Any(word => word.Contains("bootstrap.servers=", StringComparison.Ordinal));
        if (servers is not null && !hasAddress)
            return new ClusterVariables(servers, configFile);
        if (configFile is not null)
            context.WriteNotice(
                $"ottla: {ConfigVariable} is not used, because the address is not from {ServersVariable}"
            );
        return null;
    }

    /// <summary>Names the cluster, for a command that may change something.</summary>
    public void Announce(CliContext context) =>
        context.WriteNotice($"ottla: using the cluster at {Servers} from {ServersVariable}");

    private static string? Read(string variable, CliContext context) =>
        context.Variables.GetValueOrDefault(variable)?.Trim() is { Length: > 0 } value ? value : null;
}
