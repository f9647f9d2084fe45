using Ottla.Backup.Format;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.ClusterCopy.State;

namespace Ottla.Backup.Saving;

/// <summary>
/// Reads a cluster's ACLs and quotas for a backup. Whatever this user may not read, or no API returns, is reported in a
/// note, which the backup stores and prints.
/// </summary>
internal sealed class SourceState(AdminClient admin, Losses losses, List<Note> notes, CancellationToken cancellation)
{
    public Task<IReadOnlyList<Acl>> ReadAcls(Manifest? previous) =>
        ReadOrKeepPrevious(
            "the ACLs",
            "ACLs, and any topics and groups that this user may not describe",
            async () => await AclCopy.Read(admin, cancellation) ?? [],
            previous?.Acls ?? []
        );

    public Task<IReadOnlyList<QuotaDescription>> ReadQuotas(Manifest? previous) =>
        ReadOrKeepPrevious(
            "the quotas",
            "Quotas",
            () => admin.Quotas.DescribeAll(cancellation),
            previous?.Quotas ?? []
        );

    public async Task AddNotesOnUnsavedState()
    {
        notes.Add(
            new(
                Note.NotSaved,
                "SCRAM secrets, delegation tokens, transactional IDs, and the configs of brokers and consumer groups."
            )
        );
        var credentials = await ReadOrKeepPrevious(
            "the SCRAM users",
            "The names of SCRAM users",
            () => admin.Scram.Describe(null, cancellation),
            previous: []
        );
        var users = string.Join(
            ", ",
            credentials.Select(credential => credential.User).Distinct().Order(StringComparer.Ordinal)
        );
        if (users.Length > 0)
            notes.Add(new(Note.NotSaved, $"The SCRAM secrets of these users: {users}."));
    }

    /// <summary>
    /// Runs a read. The backup continues after a non-retriable error, with the previous items if it had any.
    /// </summary>
    /// <param name="notSaved">The note if there are no previous items.</param>
    private async Task<IReadOnlyList<T>> ReadOrKeepPrevious<T>(
        string what,
        string notSaved,
        Func<Task<IReadOnlyList<T>>> read,
        IReadOnlyList<T> previous
    )
    {
        try
        {
            return await read();
        }
        catch (BrokerException refused) when (!refused.IsRetriable)
        {
            if (previous.Count > 0)
                return losses.KeepsPreviousCopy(what, refused.ErrorName) ? previous : [];
            notes.Add(new(Note.NotSaved, $"{notSaved} ({refused.ErrorName})."));
            return [];
        }
    }
}
