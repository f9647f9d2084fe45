using Ottla.Client.Admin;
using Ottla.Protocol.Primitives;

namespace Ottla.Backup.Tests.Completeness;

internal enum ItemKind
{
    Record,
    GroupOffset,
    ShareOffset,
    Schema,
    Config,
    Acl,
}

/// <summary>One thing that a cluster stores, in a form that is equal in the source and in a correct copy.</summary>
/// <param name="Owner">The topic, group or subject that it belongs to.</param>
/// <param name="Key">What identifies it within its owner.</param>
internal sealed record Item(ItemKind Kind, string Owner, string Key, string? Value)
{
    public static Item OfRecord(TopicPartition partition, long offset, string? key, string? value) =>
        new(ItemKind.Record, partition.Topic, $"{partition.Partition}@{offset}", $"{key}:{value}");

    public static Item OfOffset(ItemKind kind, string group, TopicPartition partition, long offset) =>
        new(kind, group, $"{partition}", $"{offset}");

    public static Item OfSchema(string subject, int id, string? field) => new(ItemKind.Schema, subject, $"{id}", field);

    public static Item OfAcl(Acl acl) =>
        new(
            ItemKind.Acl,
            acl.Resource.Name!,
            $"{acl.Entry.Principal}",
            $"{acl.Entry.Permission} {acl.Entry.Operation}"
        );

    public override string ToString() => $"{Kind} {Owner} {Key}={Value}";
}
