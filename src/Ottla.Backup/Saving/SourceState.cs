using Ottla.Backup.Format;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.ClusterCopy.State;
using Ottla.Protocol.Primitives;

namespace Ottla.Backup.Saving;

/// <summary>
/// Reads a cluster's share groups, ACLs and quotas for a backup. Whatever this user may not read, or no API returns, is
/// reported in a note, which the backup stores and prints.
/// </summary>
internal sealed class SourceState(AdminClient admin, List<Note> notes, CancellationToken cancellation)
{
    public async Task<IReadOnlyList<Acl>> ReadAcls() =>
        await ReadOrAddNote("ACLs, and any topics and groups that this user may not describe", () =>
            AclCopy.Read(admin, cancellation)
        ) ?? [];

    public async Task<IReadOnlyList<QuotaDescription>> ReadQuotas() =>
        await ReadOrAddNote("Quotas", () => admin.Quotas.DescribeAll(cancellation)) ?? [];

    public async Task AddNotesOnUnsavedState()
    {
        notes.Add(
            new(
                Note.NotSaved,
                "SCRAM secrets, delegation tokens, transactional IDs, and the configs of brokers and consumer groups."
            )
        );
        var credentials = await ReadOrAddNote("The names of SCRAM users", () =>
            admin.Scram.Describe(null, cancellation)
        ) ?? [];
        var users = string.Join(
            ", ",
            credentials.Select(credential => credential.User).Distinct().Order(StringComparer.Ordinal)
        );
        if (users.Length > 0)
            notes.Add(new(Note.NotSaved, $"The SCRAM secrets of these users: {users}."));
    }

    public async Task<List<SavedGroup>> ReadShareGroups(HashSet<TopicPartition> partitions)
    {
        var groups = new List<SavedGroup>();
        foreach (var group in (await admin.Groups.List([], [], cancellation)).Where(GroupOffsetCopy.IsShareGroup))
        {
            var shareOffsets = await ReadOrAddNote($"The offsets of share group {group.Id}", () =>
                admin.ShareGroups.Offsets(group.Id, cancellation)
            );
            if (shareOffsets is null)
                continue;

            // A negative start offset means that the group has no position in that partition yet.
            var offsets = shareOffsets
                .Where(entry => partitions.Contains(entry.Key) && entry.Value.StartOffset >= 0)
                .Select(entry => new SavedOffset(entry.Key.Topic, entry.Key.Partition, entry.Value.StartOffset, ""));
            var configs = await ReadOrAddNote(
                $"The configs of share group {group.Id}, such as share.isolation.level",
                () => GroupConfigCopy.Read(admin, group.Id, cancellation)
            );
            groups.Add(new(group.Id, IsShareGroup: true, [.. offsets]) { Configs = configs });
        }

        return groups;
    }

    /// <summary>
    /// Runs a read. After a non-retriable error, it notes that the item was not saved and returns the default value, so
    /// that the backup continues.
    /// </summary>
    private async Task<T?> ReadOrAddNote<T>(string what, Func<Task<T>> read)
    {
        try
        {
            return await read();
        }
        catch (BrokerException refused) when (!refused.IsRetriable)
        {
            notes.Add(new(Note.NotSaved, $"{what} ({refused.ErrorName})."));
            return default;
        }
    }
}
