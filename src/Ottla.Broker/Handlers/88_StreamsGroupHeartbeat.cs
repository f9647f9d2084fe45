using Ottla.Broker.Cluster;
using Ottla.Broker.Net;
using Ottla.Broker.Shares;
using Ottla.Configuration.Definitions;
using Ottla.Coordination;
using Ottla.Coordination.Streams;
using Ottla.Metadata.Image;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Handlers;

/// <summary>
/// StreamsGroupHeartbeat, key 88, versions 0 to 1: joins or leaves a streams group, and returns the member's tasks.
/// </summary>
/// <remarks>
/// KIP-1071. v1: a wider recovery lag, and the status for missing client tags. Runs on the event loop of the group's
/// `__consumer_offsets` partition. Missing repartition and changelog topics are created in the background, on behalf of
/// the client.
/// </remarks>
internal sealed class StreamsGroupHeartbeat(
    GroupCoordinator groups,
    GroupProtocols protocols,
    StreamsTopicCreation creation
) : IHandler<StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse>
{
    public static VersionRange Versions => new(0, 1);

    public async ValueTask<StreamsGroupHeartbeatResponse?> Handle(
        StreamsGroupHeartbeatRequest request,
        RequestContext context
    )
    {
        if (protocols.StreamsGroupsDisabledReason is { } disabled)
            return Failed(ErrorCode.UnsupportedVersion, disabled);
        if (ValidateTopicNames(TopicsOf(request.Topology)) is { } problem)
            return Failed(ErrorCode.StreamsInvalidTopology, problem);

        var (response, missingTopics) = await groups
            .Streams.Heartbeat(request, context.ToCoordinatorCaller())
            .ConfigureAwait(false);
        if (missingTopics.Count > 0)
            CreateMissingTopics(missingTopics, response, context);
        return response;
    }

    /// <summary>
    /// Starts to create the missing topics that the client may create, and adds the reasons why topics are still
    /// missing to the response.
    /// </summary>
    private void CreateMissingTopics(
        IEnumerable<CreateTopicsRequest.CreatableTopic> missingTopics,
        StreamsGroupHeartbeatResponse response,
        RequestContext context
    )
    {
        var byIsAuthorized = missingTopics.ToLookup(topic => CreateTopics.IsAuthorized(topic.Name, context));
        var authorized = byIsAuthorized[true];
        var unauthorized = byIsAuthorized[false];

        // The coordinator adds this status whenever it reports missing topics.
        var status = response.Status!.Find(static status =>
            status.StatusCode == (sbyte)StreamsStatus.MissingInternalTopics
        )!;
        var earlierFailures = creation.StartCreating([.. authorized], context);
        status.StatusDetail += earlierFailures;
        if (unauthorized.Any())
        {
            var names = string.Join(", ", unauthorized.Select(static topic => topic.Name));
            status.StatusDetail += $"; Unauthorized to CREATE on topics {Quote.Of(names)}.";
        }
    }

    /// <summary>Every topic that a topology names.</summary>
    public static List<string> TopicsOf(StreamsGroupHeartbeatRequest.TopologyData? topology)
    {
        if (topology is null)
            return [];
        var names = topology.Subtopologies.SelectMany(static subtopology =>
        {
            var topicsToCreate = subtopology
                .RepartitionSourceTopics.Concat(subtopology.StateChangelogTopics)
                .Select(static topic => topic.Name);
            return subtopology.SourceTopics.Concat(subtopology.RepartitionSinkTopics).Concat(topicsToCreate);
        });
        return [.. names.Distinct()];
    }

    /// <summary>
    /// Returns an error message if a name is invalid or belongs to a broker's own topic, such as `__consumer_offsets`.
    /// </summary>
    private static string? ValidateTopicNames(List<string> topics)
    {
        var reserved = topics.Where(TopicNames.IsInternal).ToList();
        if (reserved.Count > 0)
            return $"Use of Kafka internal topics {string.Join(',', reserved)} in a Kafka Streams topology is prohibited.";

        var invalid = topics.Where(static name => TopicName.WhyInvalid(name) is not null).ToList();
        if (invalid.Count > 0)
            return $"Topic names {Quote.Of(string.Join(',', invalid))} are not valid topic names.";

        return null;
    }

    private static StreamsGroupHeartbeatResponse Failed(ErrorCode error, string? message) =>
        new() { ErrorCode = error, ErrorMessage = message };
}
