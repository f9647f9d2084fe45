using Ottla.Client;
using Ottla.Client.Admin;
using Ottla.Client.Clusters;
using Ottla.Diagnosis.Gathering;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Console.Clusters;

/// <summary>
/// Filters the admin requests of the web console. A describe or list request that the brokers would deny fails locally
/// with the same error. Pages poll every few seconds, and would otherwise fill the brokers' audit logs with denials.
/// </summary>
/// <remarks>
/// It is thread-safe. Requests that change something or read records are always sent, so that the audit log records a
/// user's deliberate attempt.
/// </remarks>
internal sealed class DeniedReadFilter(
    UserRightsLookup rights,
    Func<CancellationToken, Task<ClusterMetadata>> getMetadata,
    TimeProvider time
)
{
    private readonly RecentDenials _deniedTopics = new(time);

    /// <summary>
    /// Intercepts an admin request: forwards it with <paramref name="send"/>, or produces the authorization error
    /// locally.
    /// </summary>
    public async Task<IMessage> Filter(IMessage request, Func<IMessage, Task<IMessage>> send)
    {
        // The lookup of the user's rights sends ProbeRequest to find out whether the user may describe configs. That
        // request must always reach the broker, because filtering it would need the very rights that it is meant to
        // determine.
        if (request is DescribeConfigsRequest configs && !ReferenceEquals(request, rights.ProbeRequest))
            return await DescribeAllowedConfigs(configs, send).ConfigureAwait(false);
        if (request is DescribeTopicPartitionsRequest topics)
            return await DescribeVisibleTopics(topics, send).ConfigureAwait(false);
        if (RequiredClusterOperation(request) is { } operation)
        {
            var granted = await rights.GetClusterRights().ConfigureAwait(false);
            if (!granted.Allows(operation))
                throw new BrokerException(
                    ErrorCode.ClusterAuthorizationFailed,
                    $"You need the {operation} permission on the cluster."
                );
        }
        return await send(request).ConfigureAwait(false);
    }

    private static AclOperation? RequiredClusterOperation(IMessage request) =>
        request switch
        {
            DescribeQuorumRequest
            or DescribeLogDirsRequest
            or ListPartitionReassignmentsRequest
            or DescribeAclsRequest
            or DescribeUserScramCredentialsRequest => AclOperation.Describe,
            DescribeClientQuotasRequest or ListConfigResourcesRequest => AclOperation.DescribeConfigs,
            _ => null,
        };

    /// <summary>
    /// Repeats an earlier denial locally if all requested topics were denied and are still invisible. Otherwise sends
    /// the request.
    /// </summary>
    private async Task<IMessage> DescribeVisibleTopics(
        DescribeTopicPartitionsRequest request,
        Func<IMessage, Task<IMessage>> send
    )
    {
        const ErrorCode denied = ErrorCode.TopicAuthorizationFailed;
        var names = request.Topics.ConvertAll(topic => topic.Name);
        var wereAllDenied = names.Count > 0 && names.TrueForAll(_deniedTopics.Contains);
        if (wereAllDenied)
        {
            // A topic appears in the metadata as soon as the user may describe it.
            var metadata = await getMetadata(CancellationToken.None).ConfigureAwait(false);
            if (!names.Exists(metadata.Topics.ContainsKey))
            {
                var localDenial = new DescribeTopicPartitionsResponse();
                foreach (var name in names)
                    localDenial.Topics.Add(new() { Name = name, ErrorCode = denied });
                return localDenial;
            }
        }

        var response = (DescribeTopicPartitionsResponse)await send(request).ConfigureAwait(false);
        foreach (var topic in response.Topics)
            _deniedTopics.Record(topic.Name ?? "", topic.ErrorCode == denied);
        return response;
    }

    /// <summary>
    /// Requests only the resources whose configs the user may describe, and reports an authorization error for the
    /// others.
    /// </summary>
    private async Task<IMessage> DescribeAllowedConfigs(
        DescribeConfigsRequest request,
        Func<IMessage, Task<IMessage>> send
    )
    {
        var topics = request.Resources.Where(resource => resource.ResourceType == (sbyte)ConfigResourceType.Topic);
        var rightsByTopic = await rights
            .GetTopicRights(topics.Select(topic => topic.ResourceName))
            .ConfigureAwait(false);
        var allowedRequest = new DescribeConfigsRequest
        {
            IncludeSynonyms = request.IncludeSynonyms,
            IncludeDocumentation = request.IncludeDocumentation,
        };
        var response = new DescribeConfigsResponse();
        foreach (var resource in request.Resources)
        {
            var (type, name) = (resource.ResourceType, resource.ResourceName);
            var (granted, errorIfDenied) = (ConfigResourceType)type switch
            {
                ConfigResourceType.Topic => (rightsByTopic[name], ErrorCode.TopicAuthorizationFailed),
                ConfigResourceType.Group => (
                    await rights.GetGroupRights(name).ConfigureAwait(false),
                    ErrorCode.GroupAuthorizationFailed
                ),
                _ => (await rights.GetClusterRights().ConfigureAwait(false), ErrorCode.ClusterAuthorizationFailed),
            };
            const string message = "You need the DescribeConfigs permission.";
            if (granted.Allows(AclOperation.DescribeConfigs))
                allowedRequest.Resources.Add(resource);
            else
                response.Results.Add(
                    new()
                    {
                        ResourceType = type,
                        ResourceName = name,
                        ErrorCode = errorIfDenied,
                        ErrorMessage = message,
                    }
                );
        }

        if (allowedRequest.Resources.Count > 0)
        {
            var brokerResponse = (DescribeConfigsResponse)await send(allowedRequest).ConfigureAwait(false);
            response.Results.AddRange(brokerResponse.Results);
        }
        return response;
    }
}
