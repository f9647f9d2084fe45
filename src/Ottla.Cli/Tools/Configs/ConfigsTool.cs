using Ottla.Cli.Options;
using Ottla.Cli.Tools.ClusterAccess;
using Ottla.Cli.Tools.Warnings;
using Ottla.Client;
using Ottla.Client.Admin;

namespace Ottla.Cli.Tools.Configs;

/// <summary>
/// `ottla configs` describes and alters the configs of topics, brokers, groups and client metrics, and the quotas of
/// users, clients and IP addresses.
/// </summary>
internal sealed class ConfigsTool : OptionTool
{
    private readonly ConfigsOptions _options;

    public ConfigsTool()
    {
        _options = new ConfigsOptions(Parser);
        AddOutputOption();
    }

    protected override string Purpose =>
        "This tool helps to manipulate and describe entity config for a topic, client, user, broker, ip, client-metrics or group";

    protected override async Task<int> Run(ParsedOptions options, CliContext context)
    {
        var entities = _options.ValidateAndGetEntities(options);
        await ValidateIpNames(entities, context);

        // Null means --describe. The edits are parsed first, so that a syntax error is reported before connecting.
        var changes = options.Has(_options.Alter)
            ? ConfigEdits.Parse(options.Text(_options.AddConfig), options.Text(_options.DeleteConfig))
            : null;
        var toControllers = options.Has(_options.BootstrapController);
        using var admin = Clients.CreateAdmin(
            options.Text(toControllers ? _options.BootstrapController : _options.BootstrapServer)!,
            options.Text(_options.CommandConfig),
            context,
            toControllers
        );
        try
        {
            if (changes is null)
                await new DescribeConfigsAction(admin, options.Has(_options.All), context).Print(entities);
            else
                await Alter(admin, entities, changes, options, context);

            return 0;
        }
        catch (BrokerException failure)
        {
            context.Error.WriteLine($"Error while executing config command with args '{options.CommandLine}'");
            context.Error.WriteLine(Failures.FormatWithExceptionName(failure));
            ErrorHints.Print(failure, context);
        }
        catch (ToolException unreadable) when (options.Has(_options.AddConfigFile))
        {
            context.Error.WriteLine($"Error while executing config command with args '{options.CommandLine}'");
            context.Error.WriteLine(unreadable.Message);
        }

        return 1;
    }

    private static async Task ValidateIpNames(IReadOnlyList<Entity> entities, CliContext context)
    {
        foreach (var entity in entities)
        {
            if (entity.Type != EntityTypes.Ips || entity.Name is not { } name)
                continue;

            var addresses = await context.Transport.AddressesOf(name);
            if (addresses.Count == 0)
                throw new ToolException(
                    $"The entity name for ips must be a valid IP or resolvable host, but it is: {name}"
                );
        }
    }

    private async Task Alter(
        AdminClient admin,
        IReadOnlyList<Entity> entities,
        ConfigEdits changes,
        ParsedOptions options,
        CliContext context
    )
    {
        if (options.Text(_options.AddConfigFile) is { } file)
            changes = changes.With(PropertyList.ReadFile(file, context));

        await new AlterConfigsAction(admin, context).Apply(entities, changes);
        if (entities is [{ Type: EntityTypes.Brokers } broker])
        {
            // A cluster-wide default has no effect on a broker that overrides it. Looking for overrides needs a
            // connection to the brokers.
            var isClusterDefault = broker.Name is null;
            var checksOverrides = isClusterDefault && !options.Has(_options.BootstrapController);
            await new FollowUpWarnings(admin, context).WarnOfIgnoredBrokerConfigs(
                [.. changes.Added.Keys],
                checksOverrides
            );
        }
    }
}
