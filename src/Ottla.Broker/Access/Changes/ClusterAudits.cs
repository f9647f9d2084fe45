using Ottla.Broker.Audit;
using Ottla.Protocol.Acls;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Security.Authorization;

namespace Ottla.Broker.Access.Changes;

/// <summary>The audit lines of the APIs that change ACLs, credentials, features and the cluster's nodes.</summary>
/// <remarks>
/// Each audit has two functions: one lists the changes in a request, the other the results in its response. They are
/// matched by key, which is empty if the request has one outcome. A result's `Actual` replaces the requested change
/// when only the response shows what was changed, such as a new token's ID.
/// </remarks>
internal static class ClusterAudits
{
    public static ChangeAudit? Of(ApiKey key) =>
        key switch
        {
            ApiKey.CreateAcls => AclCreations(),
            ApiKey.DeleteAcls => AclDeletions(),
            ApiKey.AlterUserScramCredentials => ScramCredentialChanges(),
            ApiKey.CreateDelegationToken => TokenCreation(),

            // These two requests identify the token only by its secret, so the audit line does not name the token.
            ApiKey.RenewDelegationToken or ApiKey.ExpireDelegationToken => ChangeAudit.OfSingle<object>(_ =>
                "DelegationToken"
            ),
            ApiKey.UpdateFeatures => FeatureLevelChanges(),
            ApiKey.UnregisterBroker => ChangeAudit.OfSingle<UnregisterBrokerRequest>(request =>
                $"Broker:{request.BrokerId}"
            ),
            ApiKey.UnregisterController => ChangeAudit.OfSingle<UnregisterControllerRequest>(request =>
                $"Controller:{request.ControllerId}"
            ),
            ApiKey.AddRaftVoter => ChangeAudit.OfSingle<AddRaftVoterRequest>(request =>
                $"Controller:{request.VoterId}"
            ),
            ApiKey.RemoveRaftVoter => ChangeAudit.OfSingle<RemoveRaftVoterRequest>(request =>
                $"Controller:{request.VoterId}"
            ),
            _ => null,
        };

    private static ChangeAudit TokenCreation() =>
        ChangeAudit.Of<CreateDelegationTokenRequest, CreateDelegationTokenResponse>(
            _ => [new Change("DelegationToken", Detail: null, Key: "")],
            token =>
            {
                var created = new Change($"DelegationToken:{token.TokenId}", $"owner={token.PrincipalName}", Key: "");
                return [new ChangeResult(Key: "", token.ErrorCode, Actual: created)];
            }
        );

    private static ChangeAudit AclCreations() =>
        ChangeAudit.Of<CreateAclsRequest, CreateAclsResponse>(
            request =>
                request.Creations.Select(
                    (acl, index) =>
                        AclChange(
                            index,
                            new AclRule(
                                (ResourceType)acl.ResourceType,
                                acl.ResourceName,
                                (PatternType)acl.ResourcePatternType,
                                acl.Principal,
                                acl.Host,
                                (Operation)acl.Operation,
                                (Effect)acl.PermissionType
                            )
                        )
                ),
            response => response.Results.Select((result, index) => new ChangeResult(index, result.ErrorCode))
        );

    /// <summary>Each deleted ACL gets a line. A filter gets one only if it deleted nothing.</summary>
    private static ChangeAudit AclDeletions()
    {
        const string any = "<any>";
        return ChangeAudit.Of<DeleteAclsRequest, DeleteAclsResponse>(
            request =>
                request.Filters.Select(
                    (filter, index) =>
                        AclChange(
                            index,
                            prefix: "Filter ",
                            acl: new AclRule(
                                (ResourceType)filter.ResourceTypeFilter,
                                filter.ResourceNameFilter ?? any,
                                (PatternType)filter.PatternTypeFilter,
                                filter.PrincipalFilter ?? any,
                                filter.HostFilter ?? any,
                                (Operation)filter.Operation,
                                (Effect)filter.PermissionType
                            )
                        )
                ),
            AclDeletionResults
        );
    }

    /// <summary>
    /// Lists a result for each deleted ACL, and for each filter without a match. The key is the index of the filter.
    /// </summary>
    private static IEnumerable<ChangeResult> AclDeletionResults(DeleteAclsResponse response)
    {
        for (var index = 0; index < response.FilterResults.Count; index++)
        {
            var filterResult = response.FilterResults[index];
            if (filterResult.MatchingAcls.Count == 0)
                yield return new ChangeResult(Key: index, filterResult.ErrorCode);

            foreach (var acl in filterResult.MatchingAcls)
            {
                var deleted = new AclRule(
                    (ResourceType)acl.ResourceType,
                    acl.ResourceName,
                    (PatternType)acl.PatternType,
                    acl.Principal,
                    acl.Host,
                    (Operation)acl.Operation,
                    (Effect)acl.PermissionType
                );
                yield return new ChangeResult(Key: index, acl.ErrorCode, Actual: AclChange(index, deleted));
            }
        }
    }

    private static ChangeAudit ScramCredentialChanges() =>
        ChangeAudit.Of<AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse>(
            request =>
                request
                    .Deletions.Select(user => CredentialChange(user.Name, "Delete", user.Mechanism))
                    .Concat(request.Upsertions.Select(user => CredentialChange(user.Name, "Set", user.Mechanism))),
            response => response.Results.Select(result => new ChangeResult(result.User, result.ErrorCode))
        );

    /// <summary>
    /// Audits feature updates. All updates share one result, because the controller applies all of them or none.
    /// </summary>
    private static ChangeAudit FeatureLevelChanges() =>
        ChangeAudit.Of<UpdateFeaturesRequest, UpdateFeaturesResponse>(
            request =>
                request.ValidateOnly
                    ? []
                    : request.FeatureUpdates.Select(update => new Change(
                        $"Feature:{update.Feature}",
                        $"level={update.MaxVersionLevel}",
                        Key: ""
                    )),
            response =>
            {
                var firstFailure = response.Results.Find(result => result.ErrorCode != ErrorCode.None);
                return [new ChangeResult(Key: "", firstFailure?.ErrorCode ?? response.ErrorCode)];
            }
        );

    private static Change AclChange(int index, AclRule acl, string prefix = "") =>
        new($"{acl.Type}:{acl.Name}", $"{prefix}{acl}", index);

    private static Change CredentialChange(string name, string operation, sbyte mechanism) =>
        new($"User:{name}", $"{operation} {AuditNames.OfMechanism(mechanism)}", name);
}
