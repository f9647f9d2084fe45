using System.Globalization;
using Ottla.Broker.Audit;
using Ottla.Configuration.Effective;
using Ottla.Metadata.Image;
using Ottla.Protocol.Extensions;
using Ottla.Runtime.Text;
using Ottla.Security.Authorization;

namespace Ottla.Broker.History;

/// <summary>Lists what one step of the metadata has changed, with the old values and without secrets.</summary>
/// <remarks>
/// Every broker records these, whoever has caused them. So a change is known even if its request went to a controller,
/// to a Kafka broker, or to a broker that is gone.
/// </remarks>
internal sealed class MetadataChanges(MetadataImage image, MetadataDelta delta, long nowMs)
{
    private MetadataImage Old => delta.Old;

    public IEnumerable<HistoryBody.Change> All() =>
        Topics().Concat(Configs()).Concat(Acls()).Concat(Users()).Concat(Quotas());

    public IEnumerable<int> RemovedBrokers() =>
        from broker in delta.ClusterChanged ? Old.Cluster.Brokers.Values : []
        where image.Cluster.Broker(broker.Id) is null
        select broker.Id.Value;

    private static string Describe(TopicImage topic) =>
        $"{Amounts.Count(topic.PartitionCount, "partition")}, "
        + $"{Amounts.Count(topic.Partition(0)?.Replicas.Length ?? 0, "replica")}, ID {topic.Id}";

    private IEnumerable<HistoryBody.Change> Topics()
    {
        foreach (var topic in delta.Topics.Deleted)
            yield return Change(ChangeKind.Topic, $"Topic:{topic.Name}", "", Describe(topic), after: null);
        foreach (var change in delta.Topics.Changed)
        {
            var (old, topic) = (change.Old, image.Topics.Find(change.Id)!);
            var resource = $"Topic:{topic.Name}";
            if (old is null)
                yield return Change(ChangeKind.Topic, resource, "", before: null, Describe(topic));
            else if (old.PartitionCount != topic.PartitionCount)
                yield return Change(
                    ChangeKind.Topic,
                    resource,
                    "partitions",
                    $"{old.PartitionCount}",
                    $"{topic.PartitionCount}"
                );
        }
    }

    private IEnumerable<HistoryBody.Change> Configs() =>
        from resource in delta.ChangedConfigs
        let before = Old.Configs.Of(resource)
        let after = image.Configs.Of(resource)
        from name in before.Keys.Union(after.Keys)
        where before.GetValueOrDefault(name) != after.GetValueOrDefault(name)
        where !RecordedConfigs.IsInternalState(resource.Type, name)
        select Change(
            ChangeKind.Config,
            AuditNames.OfConfigs(resource.Type, resource.Name),
            name,
            RecordedConfigs.HideIfSecret(resource.Type, name, before.GetValueOrDefault(name)),
            RecordedConfigs.HideIfSecret(resource.Type, name, after.GetValueOrDefault(name))
        );

    private IEnumerable<HistoryBody.Change> Acls()
    {
        // After a snapshot, the delta lists the unchanged ACLs as both removed and added.
        var (removed, added) = delta.AclChanges();
        foreach (var acl in removed.Except(added))
            yield return Change(ChangeKind.Acl, ResourceOf(acl), "", $"{acl}", after: null);
        foreach (var acl in added.Except(removed))
            yield return Change(ChangeKind.Acl, ResourceOf(acl), "", before: null, $"{acl}");

        static string ResourceOf(AclRule acl) => $"{acl.Type}:{acl.Name}";
    }

    private IEnumerable<HistoryBody.Change> Users()
    {
        var (before, after) = (Old.Security.Scram, image.Security.Scram);
        if (ReferenceEquals(before, after))
            yield break;

        foreach (var user in before.Keys.Union(after.Keys))
        {
            var (old, current) = (before.GetValueOrDefault(user), after.GetValueOrDefault(user));
            if (old is not null && current is not null && old.StoredKey.Span.SequenceEqual(current.StoredKey.Span))
                continue;

            yield return Change(
                ChangeKind.User,
                $"User:{user.User}",
                AuditNames.OfMechanism(user.Mechanism),
                old is null ? null : RecordedConfigs.Hidden,
                current is null ? null : RecordedConfigs.Hidden
            );
        }
    }

    private IEnumerable<HistoryBody.Change> Quotas()
    {
        if (!delta.QuotasChanged)
            yield break;

        foreach (var entity in Old.Quotas.ByEntity.Keys.Union(image.Quotas.ByEntity.Keys))
        {
            var (before, after) = (Old.Quotas.Of(entity), image.Quotas.Of(entity));
            if (ReferenceEquals(before, after))
                continue;

            foreach (var name in (before?.Keys ?? []).Union(after?.Keys ?? []))
            {
                var (old, current) = (ValueOf(before, name), ValueOf(after, name));
                if (old != current)
                    yield return Change(ChangeKind.Quota, AuditNames.OfQuotas(entity.Parts), name, old, current);
            }
        }

        static string? ValueOf(IReadOnlyDictionary<string, double>? quotas, string name) =>
            quotas is not null && quotas.TryGetValue(name, out var value)
                ? value.ToString(CultureInfo.InvariantCulture)
                : null;
    }

    /// <param name="resource">As in the audit log, so that the change finds its request.</param>
    private HistoryBody.Change Change(ChangeKind kind, string resource, string setting, string? before, string? after)
    {
        var (type, name) = HistoryEntries.SplitResource(resource);
        return new HistoryBody.Change
        {
            TimeMs = nowMs,
            Kind = kind,
            Action = (before, after) switch
            {
                (null, _) => ChangeAction.Created,
                (_, null) => ChangeAction.Deleted,
                _ => ChangeAction.Changed,
            },
            ResourceType = type,
            ResourceName = name,
            Setting = HistoryEntries.Shorten(setting)!,
            OldValue = HistoryEntries.Shorten(before),
            NewValue = HistoryEntries.Shorten(after),
            MetadataFrom = Old.Provenance.EndOffset.Value,
            MetadataTo = image.Provenance.EndOffset.Value,
        };
    }
}
