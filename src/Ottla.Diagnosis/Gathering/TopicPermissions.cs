using Ottla.Client.Admin;
using Ottla.Client.Connections;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Text;

namespace Ottla.Diagnosis.Gathering;

/// <summary>
/// The user's rights on topics (KIP-430). Checking them first keeps denials out of the brokers' audit logs.
/// </summary>
internal sealed class TopicPermissions(ReadScope scope)
{
    /// <summary>Returns the topics on which the user has the right, and lists the others as not checked.</summary>
    /// <param name="what">What cannot be checked without the right.</param>
    public async Task<HashSet<string>> FilterAuthorized(IEnumerable<string> topics, AclOperation operation, string what)
    {
        var request = new MetadataRequest
        {
            Topics = [.. topics.Distinct().Select(name => new MetadataRequest.MetadataRequestTopic { Name = name })],
            AllowAutoTopicCreation = false,
            IncludeTopicAuthorizedOperations = true,
        };
        if (request.Topics.Count == 0)
            return [];

        var response = await scope.Admin.Calls.Call(
            "describeTopics",
            Apis.Metadata,
            request,
            reply => reply.ErrorCode,
            scope.Deadline
        );
        var existing = response.Topics.Where(topic => topic.ErrorCode == ErrorCode.None);
        var namesByIsAllowed = existing.ToLookup(
            topic => Includes(topic.TopicAuthorizedOperations, operation),
            topic => topic.Name!
        );
        var allowed = namesByIsAllowed[true];
        var denied = namesByIsAllowed[false];
        if (denied.Any())
            scope.SkipCheckAsDenied($"{what} of {NameList.Of(denied)}", $"{operation} on these topics");
        return [.. allowed];
    }

    /// <summary>In the bit field of authorized operations, an operation's code is its bit's position.</summary>
    private static bool Includes(int authorizedOperations, AclOperation operation) =>
        (authorizedOperations & (1 << (int)operation)) != 0;
}
