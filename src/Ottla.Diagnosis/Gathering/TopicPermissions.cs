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
        var isAllowed = existing.ToLookup(
            topic => (topic.TopicAuthorizedOperations & (1 << (int)operation)) != 0,
            topic => topic.Name!
        );
        if (isAllowed[false].Any())
            scope.SkipCheckAsDenied($"{what} of {NameList.Of(isAllowed[false])}", $"{operation} on these topics");
        return [.. isAllowed[true]];
    }
}
