using Ottla.Broker.Audit;
using Ottla.Configuration.Changes;
using Ottla.Configuration.Effective;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Access.Changes;

/// <summary>The audit lines of the APIs that change configs and quotas. Each setting has its own line.</summary>
/// <remarks>
/// Each audit has two functions: one lists the changes in a request, and the other lists the results in its response. A
/// change is matched with its result by a key, which is the config resource or the quota entity.
/// </remarks>
internal static class ConfigAudits
{
    public static ChangeAudit? Of(ApiKey key) =>
        key switch
        {
            ApiKey.AlterConfigs => AuditOfAlterConfigs(),
            ApiKey.IncrementalAlterConfigs => AuditOfIncrementalAlterConfigs(),
            ApiKey.AlterClientQuotas => AuditOfAlterClientQuotas(),
            _ => null,
        };

    /// <summary>NAME=VALUE, without a secret.</summary>
    public static string FormatSetting(ConfigResourceType type, string name, string? value) =>
        value is null ? name : $"{name}={RecordedConfigs.HideIfSecret(type, name, value)}";

    private static ChangeAudit AuditOfAlterConfigs() =>
        ChangeAudit.Of<AlterConfigsRequest, AlterConfigsResponse>(
            request => request.ValidateOnly ? [] : ChangesOfAlterConfigs(request),
            response =>
                response.Responses.Select(result => new ChangeResult(
                    (result.ResourceType, result.ResourceName),
                    result.ErrorCode
                ))
        );

    /// <summary>
    /// AlterConfigs also removes the configs that the request does not name, so each resource starts with a "Replace
    /// all" line.
    /// </summary>
    private static IEnumerable<Change> ChangesOfAlterConfigs(AlterConfigsRequest request)
    {
        foreach (var resource in request.Resources)
        {
            yield return ResourceChange(resource.ResourceType, resource.ResourceName, "Replace all");

            foreach (var config in resource.Configs)
            {
                var setting = FormatSetting((ConfigResourceType)resource.ResourceType, config.Name, config.Value);
                yield return ResourceChange(resource.ResourceType, resource.ResourceName, $"Set {setting}");
            }
        }
    }

    private static ChangeAudit AuditOfIncrementalAlterConfigs() =>
        ChangeAudit.Of<IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse>(
            request => request.ValidateOnly ? [] : ChangesOfIncrementalAlterConfigs(request),
            response =>
                response.Responses.Select(result => new ChangeResult(
                    (result.ResourceType, result.ResourceName),
                    result.ErrorCode
                ))
        );

    private static IEnumerable<Change> ChangesOfIncrementalAlterConfigs(IncrementalAlterConfigsRequest request)
    {
        foreach (var resource in request.Resources)
        {
            foreach (var config in resource.Configs)
            {
                var setting = FormatSetting((ConfigResourceType)resource.ResourceType, config.Name, config.Value);
                var detail = $"{(ConfigOperation)config.ConfigOperation} {setting}";
                yield return ResourceChange(resource.ResourceType, resource.ResourceName, detail);
            }
        }
    }

    private static ChangeAudit AuditOfAlterClientQuotas() =>
        ChangeAudit.Of<AlterClientQuotasRequest, AlterClientQuotasResponse>(
            request => request.ValidateOnly ? [] : ChangesOfAlterClientQuotas(request),
            response =>
                from entry in response.Entries
                select new ChangeResult(
                    AuditNames.OfQuotas(entry.Entity.Select(part => (part.EntityType, part.EntityName))),
                    entry.ErrorCode
                )
        );

    private static IEnumerable<Change> ChangesOfAlterClientQuotas(AlterClientQuotasRequest request)
    {
        foreach (var entry in request.Entries)
        {
            var entity = AuditNames.OfQuotas(entry.Entity.Select(part => (part.EntityType, part.EntityName)));
            foreach (var quota in entry.Ops)
            {
                var detail = quota.Remove ? $"Delete {quota.Key}" : $"Set {quota.Key}={quota.Value}";
                yield return new Change(Resource: entity, detail, Key: entity);
            }
        }
    }

    private static Change ResourceChange(sbyte type, string name, string detail) =>
        new(AuditNames.OfConfigs((ConfigResourceType)type, name), detail, Key: (type, name));
}
