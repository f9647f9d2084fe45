using Ottla.Backup.Format;
using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.ClusterCopy.State;
using Ottla.Protocol.Primitives;

namespace Ottla.Backup.Restoring;

/// <summary>
/// Adds the ACLs and quotas that the destination lacks. It never changes or removes one that was there.
/// </summary>
/// <remarks>
/// A full restore adds the backup's ACLs. A selective restore, which covers only some topics, adds only the entries
/// that apply to those topics. If it also restores records, it adds only their Deny entries, because Allow entries
/// could bring back permissions that were revoked after the backup. `--only acls` restores no records, and adds both.
/// A renamed topic gets the entries of its old name in the same way.
/// </remarks>
/// <param name="notes">
/// Collects messages for the final report. A <see cref="Note.NotRestored"/> message is printed after the label "Not
/// restored".
/// </param>
internal sealed class AccessRestore(
    AdminClient admin,
    RestoreOptions options,
    List<Note> notes,
    CancellationToken cancellation
)
{
    public HashSet<Acl> AclsToAdd { get; } = [];

    public List<QuotaDescription> QuotasToAdd { get; } = [];

    /// <summary>Plans the ACLs and quotas to add, without changing the destination.</summary>
    /// <param name="isSelective">Whether only some of the backup's topics are restored.</param>
    public async Task Plan(RestorePlan plan, bool isSelective)
    {
        var manifest = plan.Manifest;
        // A rename matters even if the backup has no ACLs, because the destination may have ACLs for the old name. Read
        // returns null if the destination has no authorizer.
        if (options.Includes(RestorePart.Acls) && (manifest.Acls.Count > 0 || options.Renames.Count > 0))
        {
            if (await AclCopy.Read(admin, cancellation) is { } existing)
                PlanAcls(plan, existing, isSelective);
            else if (manifest.Acls.Count > 0)
                notes.Add(
                    new Note(
                        Note.NotRestored,
                        "ACLs, because the destination has no authorizer. Every client can read the topics."
                    )
                );
        }

        if (manifest.Quotas.Count == 0 || !options.Includes(RestorePart.Quotas))
            return;
        if (options.RestoresRecords && isSelective)
        {
            notes.Add(
                new Note(
                    Note.NotRestored,
                    "Quotas, because only some topics are restored. Add them with --only quotas."
                )
            );
        }
        else
        {
            var existing = await admin.Quotas.DescribeAll(cancellation);
            QuotasToAdd.AddRange(
                manifest.Quotas.ExceptBy(existing.Select(EntityOf), EntityOf, HashSet<QuotaEntity>.CreateSetComparer())
            );
        }
    }

    /// <summary>
    /// Adds all planned ACLs except cluster ACLs, so that the records are protected from the start. If the new ACLs
    /// take away a right that this user needs for the restore, it removes them again and throws.
    /// </summary>
    /// <param name="findDenied">Returns the topics and groups on which this user lacks a right.</param>
    public async Task ApplyBeforeRecords(Func<Task<List<string>>> findDenied)
    {
        var nonClusterAcls = AclsToAdd.Where(acl => acl.Resource.Type != AclResourceType.Cluster).ToList();
        if (nonClusterAcls.Count == 0)
            return;
        await AclCopy.AddMissing(admin, nonClusterAcls, cancellation);

        // Brokers apply new ACLs asynchronously, so wait for them before testing this user's rights.
        await admin.Calls.Cluster.Retry(
            "describeAcls",
            admin.Calls.Options.ApiTimeoutMs,
            RequireAclsVisible,
            cancellation
        );
        var denied = await findDenied();
        if (denied.Count == 0)
            return;
        await AclCopy.Remove(admin, nonClusterAcls, cancellation);
        throw new BackupException(
            $"With the backup's ACLs, this user lacks the rights to restore {Note.JoinSorted(denied)}. "
                + "Restore as a super user, or with --skip acls and afterwards with --only acls."
        );

        async Task<bool> RequireAclsVisible(CancellationToken token)
        {
            var visible = await AclCopy.Read(admin, token) ?? [];

            // REQUEST_TIMED_OUT is retriable, so it makes Retry call this function again.
            if (nonClusterAcls.Except(visible).Any())
                throw new BrokerException(ErrorCode.RequestTimedOut, "The broker does not show the new ACLs yet.");
            return true;
        }
    }

    /// <summary>
    /// Adds the quotas and the remaining ACLs. Cluster ACLs come last, because they can remove this user's permission
    /// to add more.
    /// </summary>
    public async Task ApplyQuotasAndRemainingAcls()
    {
        foreach (var (entity, limits) in QuotasToAdd)
            await admin.Quotas.Alter(
                entity,
                limits.ToDictionary(limit => limit.Key, limit => (double?)limit.Value),
                cancellation
            );
        // AddMissing skips the ACLs that ApplyBeforeRecords has already added.
        var clusterAclsLast = AclsToAdd
            .GroupBy(acl => acl.Resource.Type == AclResourceType.Cluster)
            .OrderBy(byIsCluster => byIsCluster.Key ? 1 : 0);
        foreach (var aclGroup in clusterAclsLast)
            await AclCopy.AddMissing(admin, aclGroup, cancellation);
    }

    private static HashSet<QuotaEntity> EntityOf(QuotaDescription quota) => [.. quota.Entity];

    private static IEnumerable<AclEntry> EntriesForTopic(string topic, IEnumerable<Acl> acls) =>
        acls.Where(acl => AclCopy.AppliesTo(acl, AclResourceType.Topic, topic)).Select(acl => acl.Entry);

    /// <summary>
    /// Fills <see cref="AclsToAdd"/>, and warns if a restored topic would be open to more users than the original.
    /// </summary>
    private void PlanAcls(RestorePlan plan, IReadOnlyList<Acl> existing, bool isSelective)
    {
        var saved = plan.Manifest.Acls;
        if (!isSelective)
        {
            var includedAcls = saved.Where(acl => !AllowsAccessToExcludedTopic(acl));
            AclsToAdd.UnionWith(includedAcls.SelectMany(ApplyRenames).Except(existing));
        }
        else if (options.RestoresRecords && saved.Except(existing).Any())
            notes.Add(
                new Note(
                    Note.NotRestored,
                    "ACLs except the topics' Deny ACLs, because they may have been revoked. Use --only acls."
                )
            );
        // In a full restore, a topic that keeps its name is covered by the ACLs planned above.
        foreach (var topic in plan.Topics.Where(topic => isSelective || topic.Name != topic.Saved.Name))
            PlanTopicAcls(topic, saved, existing);
    }

    /// <summary>
    /// Compares the ACLs that apply to a topic's name in the backup with those that will apply to its restored name.
    /// Plans the missing entries, and warns if users gain access.
    /// </summary>
    private void PlanTopicAcls(PlannedTopic topic, IReadOnlyList<Acl> saved, IReadOnlyList<Acl> existing)
    {
        var oldNameEntries = EntriesForTopic(topic.Saved.Name, saved.Concat(existing)).ToList();
        var newNameEntries = EntriesForTopic(topic.Name, existing.Concat(AclsToAdd)).ToList();
        var entriesToAdd = oldNameEntries
            .Except(newNameEntries)
            .Where(entry => !options.RestoresRecords || entry.Permission == AclPermission.Deny)
            .ToList();
        AclsToAdd.UnionWith(
            entriesToAdd.Select(entry => new Acl(new(AclResourceType.Topic, topic.Name, AclPatternType.Literal), entry))
        );
        WarnIfUsersGainAccess(topic, oldNameEntries, newNameEntries);

        var losesAllAcls = oldNameEntries.Count > 0 && newNameEntries.Count + entriesToAdd.Count == 0;
        if (losesAllAcls)
            notes.Add(
                new Note(
                    Note.AtRisk,
                    $"{topic.Name} has no ACL, so with allow.everyone.if.no.acl.found, every user can read it."
                )
            );
    }

    /// <summary>Warns about Allow entries that apply to the topic's restored name, but not to its old name.</summary>
    private void WarnIfUsersGainAccess(PlannedTopic topic, List<AclEntry> oldNameEntries, List<AclEntry> newNameEntries)
    {
        var principalsGainingAccess = newNameEntries
            .Except(oldNameEntries)
            .Where(entry => entry.Permission == AclPermission.Allow)
            .Select(entry => entry.Principal!);
        var users = Note.JoinSorted(principalsGainingAccess.Distinct());
        if (users.Length > 0)
            notes.Add(
                new Note(
                    Note.AtRisk,
                    $"These users have rights on {topic.Name} that they lack on {topic.Saved.Name}: {users}."
                )
            );
    }

    private bool AllowsAccessToExcludedTopic(Acl acl) =>
        acl.Entry.Permission == AclPermission.Allow
        && acl.Resource is { Type: AclResourceType.Topic, Pattern: AclPatternType.Literal, Name: { } name }
        && options.ExcludedTopics?.Matches(name) == true;

    /// <summary>
    /// Returns the ACLs that replace a saved one, so that a renamed topic keeps the rules of its old name. A literal
    /// ACL moves to the new name. A prefix or wildcard ACL stays, and gets a literal copy for the new name unless it
    /// already covers that name.
    /// </summary>
    private IEnumerable<Acl> ApplyRenames(Acl acl)
    {
        var isLiteralAclOfRenamedTopic =
            acl.Resource is { Type: AclResourceType.Topic, Pattern: AclPatternType.Literal }
            && options.Renames.ContainsKey(acl.Resource.Name!);
        if (!isLiteralAclOfRenamedTopic)
            yield return acl;
        foreach (var (oldName, newName) in options.Renames)
        {
            if (!AclCopy.AppliesTo(acl, AclResourceType.Topic, oldName))
                continue;
            var alreadyCoversNewName =
                !isLiteralAclOfRenamedTopic && AclCopy.AppliesTo(acl, AclResourceType.Topic, newName);
            if (!alreadyCoversNewName)
                yield return acl with
                {
                    Resource = new(AclResourceType.Topic, newName, AclPatternType.Literal),
                };
        }
    }
}
