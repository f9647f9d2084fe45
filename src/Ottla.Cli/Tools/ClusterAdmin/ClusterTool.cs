using Ottla.Cli.Formatters;
using Ottla.Cli.Options;
using Ottla.Cli.Tools.ClusterAccess;
using Ottla.Cli.Tools.Stopping;
using Ottla.Cli.Tools.Warnings;
using Ottla.Client.Admin;

namespace Ottla.Cli.Tools.ClusterAdmin;

/// <summary>
/// `ottla cluster` shows the cluster ID and nodes, unregisters brokers, and checks whether a node can safely be stopped
/// or removed.
/// </summary>
internal sealed class ClusterTool : CommandTool
{
    private static readonly CommandOption _servers = new(
        "bootstrap-server",
        'b',
        "The brokers to bootstrap from, as HOST:PORT,..."
    )
    {
        ExclusiveGroup = "nodes",
        IsGroupRequired = true,
    };

    private static readonly CommandOption _controllers = new(
        "bootstrap-controller",
        'C',
        "The controllers to bootstrap from, instead of brokers."
    )
    {
        ExclusiveGroup = "nodes",
        IsGroupRequired = true,
    };

    private static readonly CommandOption _deprecatedConfig = new(
        "config",
        CommandOption.NoShortName,
        "Deprecated: use --command-config."
    )
    {
        ExclusiveGroup = "properties",
    };
    private static readonly CommandOption _config = new("command-config", 'c', "Properties file for the admin client.")
    {
        ExclusiveGroup = "properties",
    };
    private static readonly CommandOption _brokerId = new("id", 'i', "The id of the broker.", Required: true)
    {
        IsInteger = true,
    };
    private static readonly CommandOption _includeFenced = new(
        "include-fenced-brokers",
        CommandOption.NoShortName,
        "Include fenced brokers.",
        TakesValue: false
    );

    private static readonly Command _clusterIdCommand = new(
        "cluster-id",
        "Print the cluster's id.",
        _servers,
        _controllers,
        _deprecatedConfig,
        _config
    );
    private static readonly Command _unregisterCommand = new(
        "unregister",
        "Unregister a broker that was permanently removed.",
        _servers,
        _controllers,
        _deprecatedConfig,
        _config,
        _brokerId
    );

    private static readonly Command _listEndpointsCommand = new(
        "list-endpoints",
        "List the nodes and their endpoints.",
        _servers,
        _controllers,
        _deprecatedConfig,
        _config,
        _includeFenced,
        Output
    );

    private static readonly CommandOption _requiredServers = _servers with
    {
        ExclusiveGroup = null,
        IsGroupRequired = false,
        Required = true,
    };
    private static readonly CommandOption _nodeId = new(
        "id",
        'i',
        "The id of the broker or controller.",
        Required: true
    )
    {
        IsInteger = true,
        RejectsConflictingValues = true,
    };
    private static readonly CommandOption _wait = new(
        "wait",
        CommandOption.NoShortName,
        "Repeat the check while other nodes catch up.",
        TakesValue: false
    );
    private static readonly CommandOption _timeout = new(
        "timeout",
        CommandOption.NoShortName,
        "With --wait: give up after this many seconds."
    )
    {
        IsInteger = true,
        Default = "1800",
    };

    private static readonly CommandOption _allowUnavoidableOutage = new(
        SafeToStop.AllowUnavoidableOption,
        CommandOption.NoShortName,
        "Accept an outage that waiting cannot prevent, as with two voters.",
        TakesValue: false
    );

    private static readonly CommandOption _queue = new(
        "queue",
        CommandOption.NoShortName,
        "Announce the stop, and count nodes that announced theirs earlier as down.",
        TakesValue: false
    );

    private static readonly CommandOption _firstId = new(
        "from-id",
        CommandOption.NoShortName,
        "Check the brokers with this id and all higher ones.",
        Required: true
    )
    {
        IsInteger = true,
        RejectsConflictingValues = true,
    };

    private static readonly Command _safeToStopCommand = new(
        "safe-to-stop",
        "Ottla only: check that a node can stop without an outage.",
        _requiredServers,
        _config,
        _nodeId,
        _wait,
        _timeout,
        _allowUnavoidableOutage,
        _queue
    );

    private static readonly Command _safeToRemoveCommand = new(
        "safe-to-remove",
        "Ottla only: check before a scale-down that brokers have no replicas and no vote.",
        _requiredServers,
        _config,
        _firstId
    );

    protected override CommandParser Parser { get; } =
        new(
            "kafka-cluster",
            "Shows and changes the membership of a cluster.",
            _clusterIdCommand,
            _unregisterCommand,
            _listEndpointsCommand,
            _safeToStopCommand,
            _safeToRemoveCommand
        );

    protected override async Task<int> Run(ParsedCommand command, CliContext context)
    {
        if (command.Command == _safeToStopCommand || command.Command == _safeToRemoveCommand)
            return await CheckSafety(command, context);
        if (command.Has(_includeFenced) && command.Has(_controllers))
            throw new ToolException(
                "The option --include-fenced-brokers is only supported with --bootstrap-server option"
            );
        if (command.Has(_deprecatedConfig))
            context.Out.WriteLine(
                "Option --config has been deprecated and will be removed in a future version. Use --command-config instead."
            );
        using var admin = Connect(
            command,
            _servers,
            _controllers,
            command.Has(_deprecatedConfig) ? _deprecatedConfig : _config,
            context
        );
        if (command.Command == _unregisterCommand)
        {
            var id = command.Int(_brokerId);
            await admin.Nodes.Unregister(id, context.Cancelled);
            context.Out.WriteLine($"Broker {id} is no longer registered.");
            if (!command.Has(_controllers))
                await new FollowUpWarnings(admin, context).WarnOfReplicasOn(id);
            return 0;
        }

        var cluster = await admin.Nodes.Describe(command.Has(_includeFenced), context.Cancelled);
        if (command.Command == _clusterIdCommand)
        {
            context.Out.WriteLine($"Cluster ID: {cluster.ClusterId}");
            return 0;
        }

        PrintEndpoints(cluster.Nodes, listsControllers: command.Has(_controllers), context);
        return 0;
    }

    private static void PrintEndpoints(IEnumerable<NodeDescription> nodes, bool listsControllers, CliContext context)
    {
        // Only brokers can be fenced, so controllers have no STATE column.
        var endpointType = listsControllers ? "controller" : "broker";
        (string, int)[] stateColumn = listsControllers ? [] : [("STATE", 10)];
        var table = new Table([
            ("ID", 10),
            ("HOST", 9),
            ("PORT", 10),
            ("RACK", 10),
            .. stateColumn,
            ("ENDPOINT_TYPE", 10),
        ]);
        foreach (var node in nodes)
        {
            List<string> cells = [$"{node.Id}", node.Host, $"{node.Port}", node.Rack ?? "null"];
            if (!listsControllers)
                cells.Add(node.IsFenced ? "fenced" : "unfenced");

            table.Add([.. cells, endpointType]);
        }

        table.Write(context);
    }

    private static async Task<int> CheckSafety(ParsedCommand command, CliContext context)
    {
        if (command.Has(_timeout) && !command.Has(_wait))
            throw new ToolException("--timeout has no effect without --wait.");
        var (servers, config) = (command.Text(_requiredServers)!, command.Text(_config));
        using var admin = Clients.CreateAdmin(servers, config, context);
        if (command.Command == _safeToRemoveCommand)
        {
            var connectionArguments =
                $"--bootstrap-server {servers}{(config is null ? "" : $" --command-config {config}")}";
            return await SafeToRemove.Run(admin, command.Int(_firstId), connectionArguments, context);
        }

        var wait = TimeSpan.FromSeconds(command.Has(_wait) ? command.Int(_timeout) : 0);
        var node = command.Int(_nodeId);
        var check = new SafeToStop(admin, node, command.Has(_allowUnavoidableOutage), context)
        {
            Queue = command.Has(_queue) ? new StopQueueClient(admin, node, context) : null,
        };
        return await check.Run(wait);
    }
}
