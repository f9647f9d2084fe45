using Ottla.Cli.Formatters;
using Ottla.Cli.Options;
using Ottla.Cli.Tools.ClusterAccess;
using Ottla.Cli.Tools.Warnings;
using Ottla.Client;
using Ottla.Client.Admin;

namespace Ottla.Cli.Tools.Groups;

/// <summary>`ottla groups`: lists groups of all kinds.</summary>
internal sealed class GroupsTool : OptionTool
{
    private const string Consumer = "consumer";

    private static readonly string[] _types = ["classic", "consumer", "share", "streams"];

    private readonly Option _server;
    private readonly Option _config;
    private readonly Option _list;
    private readonly Option _type;
    private readonly Option _protocol;
    private readonly Option _consumer;
    private readonly Option _share;
    private readonly Option _streams;

    public GroupsTool()
    {
        _server = Parser.Value(
            "bootstrap-server",
            "String: server to connect to",
            "The brokers to bootstrap from, as HOST:PORT,...",
            required: true
        );
        _config = Parser.Value(
            "command-config",
            "String: command config property file",
            "Properties file for the admin client."
        );
        _list = Parser.Flag("list", "List the groups.");
        _type = Parser.Value(
            "group-type",
            "String: type",
            "Only groups of this type: classic, consumer, share or streams."
        );
        _protocol = Parser.Value("protocol", "String: protocol", "Only groups that use this protocol.");
        _consumer = Parser.Flag("consumer", "Only consumer groups, with either the classic or the consumer protocol.");
        _share = Parser.Flag("share", "Only share groups.");
        _streams = Parser.Flag("streams", "Only streams groups.");
        AddOutputOption();
    }

    protected override string Purpose => "This tool helps to list groups of all types.";

    protected override async Task<int> Run(ParsedOptions options, CliContext context)
    {
        if (!options.Has(_server))
            throw new UsageException($"Missing required option(s) {_server}");
        if (!options.Has(_list))
            throw new UsageException("Command must include exactly one action: --list.");
        options.RejectCombination(_consumer, _type, _protocol, _share, _streams);
        options.RejectCombination(_share, _consumer, _type, _protocol, _streams);
        options.RejectCombination(_streams, _consumer, _share, _type, _protocol);
        var requestedType = options.Text(_type)?.ToLowerInvariant();
        if (requestedType is not null && !_types.Contains(requestedType))
            throw new ToolException("--group-type must be a valid group type.");
        using var admin = Clients.CreateAdmin(options.Text(_server)!, options.Text(_config), context);
        try
        {
            var table = new Table(("GROUP", 20), ("TYPE", 20), ("PROTOCOL", 20));
            var allGroups = await ListedGroups.Read(admin, [], [], context);
            foreach (var group in allGroups.Where(g => MatchesFilter(g, requestedType, options)))
                table.Add(group.Id, GroupFilter.Capitalize(group.KnownType), group.ProtocolType);
            table.Write(context);
            return 0;
        }
        catch (BrokerException failure)
        {
            context.Out.WriteLine($"Error while executing groups command : {Failures.Message(failure)}");
            context.Error.WriteLine(Failures.FormatWithExceptionName(failure));
            return 1;
        }
    }

    private bool MatchesFilter(GroupListing group, string? requestedType, ParsedOptions options)
    {
        var groupType = group.KnownType.ToLowerInvariant();
        // A group that only commits offsets has no protocol type.
        var isClassicConsumerGroup = groupType == "classic" && group.ProtocolType is (Consumer or "");
        if (options.Has(_consumer))
            return groupType == Consumer || isClassicConsumerGroup;
        if (options.Has(_share))
            return groupType == "share";
        if (options.Has(_streams))
            return groupType == "streams";
        if (requestedType is not null && groupType != requestedType)
            return false;

        var protocol = options.Text(_protocol);
        return protocol is null || group.ProtocolType == protocol;
    }
}
