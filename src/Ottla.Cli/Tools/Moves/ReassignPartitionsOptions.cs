using Ottla.Cli.Options;

namespace Ottla.Cli.Tools.Moves;

/// <summary>The options of `reassign-partitions`, and which of them go with which action.</summary>
internal sealed class ReassignPartitionsOptions(OptionParser parser)
{
    public Option BootstrapServer { get; } =
        parser.OptionalValue(
            "bootstrap-server",
            "String: Server(s) to use for bootstrapping",
            "The brokers to bootstrap from, as HOST:PORT,..."
        );

    public Option BootstrapController { get; } =
        parser.OptionalValue(
            "bootstrap-controller",
            "String: bootstrap controller to connect to",
            "The controllers to bootstrap from, instead of brokers."
        );

    public Option CommandConfig { get; } =
        parser.Value("command-config", "String: Admin client property file", "Properties file for the admin client.");

    public Option Generate { get; } =
        parser.Flag("generate", "Propose a reassignment of topics to brokers. Nothing is moved.");

    public Option Execute { get; } = parser.Flag("execute", "Start the reassignment in --reassignment-json-file.");

    public Option Verify { get; } =
        parser.Flag("verify", "Show the progress of the reassignment, and remove the throttles if it is complete.");

    public Option Cancel { get; } = parser.Flag("cancel", "Cancel the reassignment.");

    public Option List { get; } = parser.Flag("list", "List the reassignments in progress.");

    public Option PlanFile { get; } =
        parser.Value(
            "reassignment-json-file",
            "String: manual assignment json file path",
            "JSON file with the reassignment: "
                + "{\"partitions\": [{\"topic\": \"foo\", \"partition\": 1, \"replicas\": [1,2,3], \"log_dirs\": [\"any\",\"any\",\"any\"]}], \"version\": 1}"
        );

    public Option TopicsFile { get; } =
        parser.Value(
            "topics-to-move-json-file",
            "String: topics to reassign json file path",
            "With --generate: JSON file with the topics: {\"topics\": [{\"topic\": \"foo\"}], \"version\": 1}"
        );

    public Option BrokerList { get; } =
        parser.Value("broker-list", "String: brokerlist", "With --generate: the target brokers, such as `0,1,2`.");

    public Option DisableRackAware { get; } = parser.Flag("disable-rack-aware", "With --generate: ignore racks.");

    public Option Throttle { get; } =
        parser.Value(
            "throttle",
            "Long: throttle",
            "With --execute: limit replication between brokers to this many bytes per second.",
            "-1"
        );

    public Option DirectoryThrottle { get; } =
        parser.Value(
            "replica-alter-log-dirs-throttle",
            "Long: replicaAlterLogDirsThrottle",
            "With --execute: limit moves between a broker's log directories to this many bytes per second.",
            "-1"
        );

    public Option Timeout { get; } =
        parser.Value("timeout", "Long: timeout", "Timeout for moves between log directories, in ms.", "10000");

    public Option Additional { get; } =
        parser.Flag("additional", "With --execute: start even if other reassignments are in progress.");

    public Option DisallowReplicationFactorChange { get; } =
        parser.Flag("disallow-replication-factor-change", "With --execute: reject changes to the replication factor.");

    public Option PreserveThrottles { get; } =
        parser.Flag("preserve-throttles", "With --verify, --cancel: keep the throttles.");

    public Option Wait { get; } =
        parser.Flag(
            "wait",
            "Ottla only, with --execute or --verify: wait for the reassignment to complete, then remove the throttles."
        );

    /// <exception cref="UsageException">Options are missing, or exclude each other.</exception>
    public void Validate(ParsedOptions options)
    {
        Option[] actions = [Generate, Execute, Verify, Cancel, List];
        var chosen = actions.Where(options.Has).ToList();
        if (chosen.Count != 1)
            throw new UsageException(
                "Command must include exactly one action: --generate, --execute, --verify, --cancel, --list"
            );
        var hasServers = options.Text(BootstrapServer) is not null;
        var hasControllers = options.Text(BootstrapController) is not null;
        if (hasServers == hasControllers)
            throw new UsageException("Please specify either --bootstrap-server or --bootstrap-controller");
        var action = chosen[0];
        if (action == Generate)
            options.Require(TopicsFile, BrokerList);
        else if (action != List)
            options.Require(PlanFile);
        RejectOptionsOfOtherActions(action, options);
    }

    private void RejectOptionsOfOtherActions(Option action, ParsedOptions options)
    {
        Option[] all =
        [
            TopicsFile,
            BrokerList,
            DisableRackAware,
            PlanFile,
            Throttle,
            DirectoryThrottle,
            Timeout,
            Additional,
            DisallowReplicationFactorChange,
            PreserveThrottles,
            Wait,
        ];
        if (all.Except(OptionsOf(action)).FirstOrDefault(options.Has) is { } option)
            throw new UsageException($"Option \"{option}\" can't be used with action \"{action}\"");
    }

    private Option[] OptionsOf(Option action)
    {
        if (action == Generate)
            return [TopicsFile, BrokerList, DisableRackAware];
        if (action == Execute)
            return [PlanFile, Throttle, DirectoryThrottle, Timeout, Additional, DisallowReplicationFactorChange, Wait];
        if (action == Verify)
            return [PlanFile, PreserveThrottles, Wait];
        if (action == Cancel)
            return [PlanFile, PreserveThrottles, Timeout];
        return [];
    }
}
