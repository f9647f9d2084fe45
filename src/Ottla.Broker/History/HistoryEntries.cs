using Ottla.Broker.Audit;
using Ottla.Configuration.Definitions;
using Ottla.Coordination.Groups;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Primitives;
using Ottla.Security;

namespace Ottla.Broker.History;

/// <summary>Converts audit events and commits into entries of the history, with texts of a bounded length.</summary>
internal static class HistoryEntries
{
    private const int TextCharsMax = 1_000;

    public static string? Shorten(string? text) => text is null ? null : Printable.Of(text, TextCharsMax);

    /// <summary>Splits a resource of the audit log, which has the form TYPE:NAME or TYPE.</summary>
    public static (string Type, string Name) SplitResource(string resource) =>
        resource.Split(':', count: 2) is [var type, var name] ? (type, Shorten(name)!) : (resource, "");

    public static HistoryBody.Jump Of(OffsetJump jump, long nowMs) =>
        new()
        {
            TimeMs = nowMs,
            Group = jump.Group,
            Topic = jump.Partition.Topic,
            TopicId = jump.TopicId,
            Partition = jump.Partition.Partition,
            From = jump.From ?? -1,
            To = jump.To,
            By = Requester($"User:{jump.By.User}", jump.By.ClientHost.TrimStart('/'), jump.By.ClientId),
        };

    /// <summary>
    /// Returns one entry for each resource, if the metadata log shows what has changed. Otherwise each item has an
    /// entry, with what was requested.
    /// </summary>
    public static IEnumerable<HistoryBody.Change> Of(
        ApiKey api,
        IEnumerable<AuditEvent> events,
        MetadataRange range,
        long nowMs
    )
    {
        var kind = KindOf(api);
        var items = kind == ChangeKind.Operation ? events : events.DistinctBy(static item => item.Resource);
        foreach (var item in items)
        {
            // The broker that has forwarded an operation has recorded it.
            if (kind == ChangeKind.Operation && item.Source.IsForwarded)
                continue;

            var (type, name) = SplitResource(item.Resource!);
            yield return new HistoryBody.Change
            {
                TimeMs = nowMs,
                Kind = kind,
                Action = ActionOf(api),
                Source = item.Outcome == AuditEvent.Success ? ChangeSource.Requested : ChangeSource.Attempted,
                ResourceType = type,
                ResourceName = name,
                Topic = item.Topic,
                Setting = item.Action,
                NewValue = kind == ChangeKind.Operation ? Shorten(item.Detail) : null,
                MetadataFrom = range.From.Value,
                MetadataTo = range.To.Value,
                By = Requester(item.Source.Principal, item.Source.Address, item.Source.ClientId),
            };
        }
    }

    private static HistoryBody.Requester Requester(string? principal, string host, string? clientId) =>
        new()
        {
            Principal = Quote.Of(principal) ?? "",
            Host = host,
            ClientId = Quote.Of(clientId) ?? "",
        };

    private static ChangeAction ActionOf(ApiKey api) =>
        api switch
        {
            ApiKey.CreateTopics or ApiKey.CreateAcls => ChangeAction.Created,
            ApiKey.DeleteTopics or ApiKey.DeleteAcls or ApiKey.DeleteGroups => ChangeAction.Deleted,
            _ => ChangeAction.Changed,
        };

    private static ChangeKind KindOf(ApiKey api) =>
        api switch
        {
            ApiKey.CreateTopics or ApiKey.CreatePartitions or ApiKey.DeleteTopics => ChangeKind.Topic,
            ApiKey.AlterConfigs or ApiKey.IncrementalAlterConfigs => ChangeKind.Config,
            ApiKey.CreateAcls or ApiKey.DeleteAcls => ChangeKind.Acl,
            ApiKey.AlterUserScramCredentials => ChangeKind.User,
            ApiKey.AlterClientQuotas => ChangeKind.Quota,
            _ => ChangeKind.Operation,
        };
}
