using Ottla.Client.Connections;
using Ottla.Protocol.Messages;

namespace Ottla.Client.Admin;

/// <summary>Manages access control lists (KIP-11, KIP-140).</summary>
/// <remarks>
/// It is thread-safe, and reports errors like <see cref="AdminClient"/>. SECURITY_DISABLED means that the nodes have no
/// authorizer.
/// </remarks>
public sealed class AclAdmin
{
    private readonly AdminCalls _calls;

    internal AclAdmin(AdminCalls calls) => _calls = calls;

    /// <summary>Lists the ACLs that match a filter.</summary>
    /// <exception cref="BrokerException">The request was rejected.</exception>
    public async Task<IReadOnlyList<Acl>> List(Acl filter, CancellationToken cancellation = default)
    {
        await RequireSupport("describeAcls", [filter], cancellation).ConfigureAwait(false);
        var request = new DescribeAclsRequest
        {
            ResourceTypeFilter = (sbyte)filter.Resource.Type,
            ResourceNameFilter = filter.Resource.Name,
            PatternTypeFilter = (sbyte)filter.Resource.Pattern,
            PrincipalFilter = filter.Entry.Principal,
            HostFilter = filter.Entry.Host,
            Operation = (sbyte)filter.Entry.Operation,
            PermissionType = (sbyte)filter.Entry.Permission,
        };
        var response = await _calls
            .Call("describeAcls", Apis.DescribeAcls, request, reply => reply.ErrorCode, cancellation)
            .ConfigureAwait(false);
        BrokerException.ThrowIf(response.ErrorCode, response.ErrorMessage);
        return
        [
            .. response.Resources.SelectMany(resource =>
                resource.Acls.Select(acl => new Acl(
                    new(
                        (AclResourceType)resource.ResourceType,
                        resource.ResourceName,
                        (AclPatternType)resource.PatternType
                    ),
                    new(acl.Principal, acl.Host, (AclOperation)acl.Operation, (AclPermission)acl.PermissionType)
                ))
            ),
        ];
    }

    /// <summary>Creates ACLs.</summary>
    /// <exception cref="BrokerException">At least one item was rejected.</exception>
    public async Task Create(IReadOnlyCollection<Acl> acls, CancellationToken cancellation = default)
    {
        await RequireSupport("createAcls", acls, cancellation).ConfigureAwait(false);
        var request = new CreateAclsRequest
        {
            Creations =
            [
                .. acls.Select(acl => new CreateAclsRequest.AclCreation
                {
                    ResourceType = (sbyte)acl.Resource.Type,
                    ResourceName = acl.Resource.Name!,
                    ResourcePatternType = (sbyte)acl.Resource.Pattern,
                    Principal = acl.Entry.Principal!,
                    Host = acl.Entry.Host!,
                    Operation = (sbyte)acl.Entry.Operation,
                    PermissionType = (sbyte)acl.Entry.Permission,
                }),
            ],
        };
        // Only NOT_CONTROLLER retries the whole request. The errors of single items are thrown below.
        var response = await _calls
            .Call(
                "createAcls",
                Apis.CreateAcls,
                request,
                reply => AdminCalls.NotControllerOrNone(reply.Results.Select(result => result.ErrorCode)),
                cancellation
            )
            .ConfigureAwait(false);
        foreach (var result in response.Results)
            BrokerException.ThrowIf(result.ErrorCode, result.ErrorMessage);
    }

    /// <summary>Deletes the ACLs that match the filters, and returns them.</summary>
    /// <exception cref="BrokerException">At least one item was rejected.</exception>
    public async Task<IReadOnlyList<Acl>> Delete(
        IReadOnlyCollection<Acl> filters,
        CancellationToken cancellation = default
    )
    {
        await RequireSupport("deleteAcls", filters, cancellation).ConfigureAwait(false);
        var request = new DeleteAclsRequest
        {
            Filters =
            [
                .. filters.Select(filter => new DeleteAclsRequest.DeleteAclsFilter
                {
                    ResourceTypeFilter = (sbyte)filter.Resource.Type,
                    ResourceNameFilter = filter.Resource.Name,
                    PatternTypeFilter = (sbyte)filter.Resource.Pattern,
                    PrincipalFilter = filter.Entry.Principal,
                    HostFilter = filter.Entry.Host,
                    Operation = (sbyte)filter.Entry.Operation,
                    PermissionType = (sbyte)filter.Entry.Permission,
                }),
            ],
        };
        // Only NOT_CONTROLLER retries the whole request. The errors of single items are thrown below.
        var response = await _calls
            .Call(
                "deleteAcls",
                Apis.DeleteAcls,
                request,
                reply => AdminCalls.NotControllerOrNone(reply.FilterResults.Select(result => result.ErrorCode)),
                cancellation
            )
            .ConfigureAwait(false);
        foreach (var result in response.FilterResults)
            BrokerException.ThrowIf(result.ErrorCode, result.ErrorMessage);
        foreach (var acl in response.FilterResults.SelectMany(r => r.MatchingAcls))
            BrokerException.ThrowIf(acl.ErrorCode, acl.ErrorMessage);
        return
        [
            .. response
                .FilterResults.SelectMany(r => r.MatchingAcls)
                .Select(acl => new Acl(
                    new((AclResourceType)acl.ResourceType, acl.ResourceName, (AclPatternType)acl.PatternType),
                    new(acl.Principal, acl.Host, (AclOperation)acl.Operation, (AclPermission)acl.PermissionType)
                )),
        ];
    }

    /// <exception cref="BrokerException">The cluster is too old for a resource type or an operation.</exception>
    private async Task RequireSupport(
        string operationName,
        IReadOnlyCollection<Acl> acls,
        CancellationToken cancellation
    )
    {
        if (acls.Any(IsAboutUser))
            await _calls.Require(operationName, KafkaFeature.UserAcls, cancellation).ConfigureAwait(false);
        if (acls.Any(acl => acl.Entry.Operation == AclOperation.TwoPhaseCommit))
            await _calls.Require(operationName, KafkaFeature.TwoPhaseCommitAcls, cancellation).ConfigureAwait(false);

        static bool IsAboutUser(Acl acl) =>
            acl.Resource.Type == AclResourceType.User
            || acl.Entry.Operation is AclOperation.CreateTokens or AclOperation.DescribeTokens;
    }
}
