using Ottla.Cli.Options;
using Ottla.Client.Admin;

namespace Ottla.Cli.Tools.Configs;

/// <summary>
/// `configs --alter` sets and deletes the configs of a resource such as a topic, or the quotas or SCRAM credentials of
/// a user, client or IP address.
/// </summary>
internal sealed class AlterConfigsAction(AdminClient admin, CliContext context)
{
    private const string ConnectionRate = "connection_creation_rate";

    private static readonly string[] _clientQuotaNames =
    [
        "producer_byte_rate",
        "consumer_byte_rate",
        "request_percentage",
        "controller_mutation_rate",
    ];

    /// <exception cref="ToolException">The configs are invalid for the entity type.</exception>
    public async Task Apply(IReadOnlyList<Entity> entities, ConfigEdits edits)
    {
        var first = entities[0];
        if (EntityTypes.Quotas.ContainsKey(first.Type))
            await AlterQuotasOrCredentials(entities, edits);
        else
            await AlterResourceConfigs(first, edits);

        context.Out.WriteLine(
            first.Name is { } name
                ? $"Completed updating config for {first.SingularTypeName} {name}."
                : $"Completed updating default config for {first.Type} in the cluster."
        );
    }

    private async Task AlterResourceConfigs(Entity entity, ConfigEdits edits)
    {
        if (entity.Type == EntityTypes.BrokerLoggers)
            await ValidateLoggerNames(entity, edits);

        var additions = edits.Added.Select(c => new ConfigChange(c.Key, ConfigOperation.Set, c.Value));
        var deletions = edits.Deleted.Select(name => new ConfigChange(name, ConfigOperation.Delete, null));
        var changes = new Dictionary<ConfigResource, IReadOnlyList<ConfigChange>>
        {
            [entity.Resource] = additions.Concat(deletions).ToList(),
        };
        foreach (var result in await admin.AlterConfigs(changes, cancellation: context.Cancelled))
            result.ThrowIfFailed();
    }

    private async Task AlterQuotasOrCredentials(IReadOnlyList<Entity> entities, ConfigEdits edits)
    {
        var names = edits.Added.Keys.Concat(edits.Deleted).ToList();
        var isUser = entities is [{ Type: EntityTypes.Users }];
        RejectUnknownNames(names, entities[0].Type, allowsCredentials: isUser);

        var hasCredentials = isUser && names.Any(ScramConfigs.IsMechanismName);
        if (!hasCredentials)
        {
            await AlterQuotas(entities, edits);
            return;
        }

        if (names.Any(_clientQuotaNames.Contains))
            throw new ToolException(
                "Cannot alter both quota and SCRAM credential configs simultaneously for 'users' using --bootstrap-server."
            );
        if (entities[0].Name is not { } user)
            throw new ToolException(
                "The use of --entity-default or --user-defaults is not allowed with User SCRAM Credentials using --bootstrap-server."
            );
        await ScramConfigs.Alter(admin.Scram, user, edits, context.Cancelled);
    }

    private static void RejectUnknownNames(List<string> names, string entityType, bool allowsCredentials)
    {
        var isIp = entityType == EntityTypes.Ips;
        string[] quotaNames = isIp ? [ConnectionRate] : _clientQuotaNames;
        var unknown = names.Where(name => !IsAllowed(name)).ToList();
        if (unknown.Count == 0)
            return;

        var clientConfigKinds = allowsCredentials ? "quota and SCRAM credential" : "quota";
        var allowedKinds = isIp ? "connection quota" : clientConfigKinds;
        throw new ToolException(
            $"Only {allowedKinds} configs can be added for "
                + $"'{entityType}' using --bootstrap-server. Unexpected config names: {string.Join(", ", unknown)}"
        );

        bool IsAllowed(string name) =>
            quotaNames.Contains(name) || (allowsCredentials && ScramConfigs.IsMechanismName(name));
    }

    private async Task AlterQuotas(IReadOnlyList<Entity> entities, ConfigEdits edits)
    {
        var quotaEntity = entities.Select(e => new QuotaEntity(EntityTypes.Quotas[e.Type], e.Name)).ToList();
        if (edits.Deleted.Count > 0)
        {
            var described = await admin.Quotas.Describe(
                [.. quotaEntity.Select(part => new QuotaFilter(part, Any: false))],
                context.Cancelled
            );
            var absent = edits
                .Deleted.Where(name => !described.Any(description => description.Limits.ContainsKey(name)))
                .ToList();
            if (absent.Count > 0)
                throw new ToolException($"Invalid config(s): {string.Join(",", absent)}");
        }

        var changes = new Dictionary<string, double?>();
        // A null value removes the quota.
        foreach (var name in edits.Deleted)
            changes[name] = null;
        foreach (var (name, text) in edits.Added)
        {
            changes[name] = JavaSyntax.Double(text)
                ?? throw new ToolException($"Cannot parse quota configuration value for {name}: {text}");
        }

        await admin.Quotas.Alter(quotaEntity, changes, context.Cancelled);
    }

    private async Task ValidateLoggerNames(Entity node, ConfigEdits edits)
    {
        var described = await admin.DescribeConfigs([node.Resource], context.Cancelled);
        var known = described.SelectMany(d => d.Entries).Select(e => e.Name).ToHashSet();
        var unknown = edits.Added.Keys.Concat(edits.Deleted).Where(n => !known.Contains(n)).ToList();
        if (unknown.Count > 0)
            throw new ToolException($"Invalid broker logger(s): {string.Join(",", unknown)}");
    }
}
