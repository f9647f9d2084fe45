using System.Security.Claims;
using Microsoft.AspNetCore.Http;
using Ottla.Client.Admin;
using Ottla.Console.Clusters;
using Ottla.Diagnosis.Gathering;
using Ottla.Schemas.Remote;

namespace Ottla.Console.Access;

/// <param name="Operations">
/// The ACL operations that the user may perform, such as `Delete`. All operations if the user's rights are unknown.
/// </param>
/// <param name="Groups">The groups in the user's token.</param>
/// <param name="DisplayName">Null without a token.</param>
internal sealed record RightsResponse(string[] Operations, string[] Groups, string? DisplayName);

/// <summary>
/// Returns the ACL operations that the logged-in user may perform, so that the web console offers only actions that can
/// succeed. The query string selects the resource: `topic=`, `group=` or `kind=subject&amp;subject=` (a schema registry
/// subject), or else the cluster.
/// </summary>
internal sealed class RightsApi(ConsoleCluster cluster)
{
    private readonly RecentDenials _deniedTopics = new(cluster.Time);

    public async Task<RightsResponse> Describe(HttpRequest request, CancellationToken cancellation)
    {
        var rights = await ReadRights(request.Query).WaitAsync(cancellation).ConfigureAwait(false);

        // The values before Read are not individual operations.
        var allowed = Enum.GetValues<AclOperation>()
            .Where(operation => operation >= AclOperation.Read && rights.Allows(operation));
        return new(
            [.. allowed.Select(operation => $"{operation}")],
            [.. request.HttpContext.User.FindAll(ClaimTypes.Role).Select(group => group.Value)],
            request.HttpContext.User.FindFirst(ClaimTypes.GivenName)?.Value
        );
    }

    private async Task<Rights> ReadRights(IQueryCollection query)
    {
        if (cluster.Rights is not { } rights)
            return Rights.Unknown;
        if (query["topic"] is [{ } topic])
            return await ReadTopicRights(rights, topic).ConfigureAwait(false);
        if (query["kind"] == "subject")
            return await ReadSubjectRights(rights, $"{query["subject"]}").ConfigureAwait(false);
        if (query["group"] is [{ } group])
            return await rights.GetGroupRights(group).ConfigureAwait(false);

        return await rights.GetClusterRights().ConfigureAwait(false);
    }

    /// <summary>
    /// Returns the user's rights on a schema registry subject. If the console calls the registry as the logged-in user,
    /// these are the rights on the topic that the subject belongs to.
    /// </summary>
    /// <param name="subject">Empty for a subject that the user has yet to name.</param>
    private async Task<Rights> ReadSubjectRights(UserRightsLookup rights, string subject)
    {
        if (cluster.Registry is { IsReadOnly: true })
            return Rights.None;
        if (cluster.Registry is not { ActsAsUser: true } || subject.Length == 0)
            return Rights.Unknown;
        return await ReadTopicRights(rights, SubjectTopic.Of(subject)).ConfigureAwait(false);
    }

    /// <summary>
    /// Returns the user's rights on a topic. Each request for a topic that the user may not describe adds a denial to
    /// the broker's audit log. After a denial, the request is therefore not repeated until the topic appears in the
    /// user's metadata, which shows that access has been granted.
    /// </summary>
    private async Task<Rights> ReadTopicRights(UserRightsLookup rights, string name)
    {
        if (_deniedTopics.Contains(name))
        {
            var metadata = await cluster.GetMetadata(CancellationToken.None).ConfigureAwait(false);
            if (!metadata.Topics.ContainsKey(name))
                return Rights.None;
        }

        var rightsByTopic = await rights.GetTopicRights([name]).ConfigureAwait(false);
        var granted = rightsByTopic[name];
        _deniedTopics.Record(name, isDenied: granted == Rights.None);
        return granted;
    }
}
