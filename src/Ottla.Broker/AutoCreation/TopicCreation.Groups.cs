using Ottla.Broker.Cluster;
using Ottla.Broker.Cluster.Forwarding;
using Ottla.Broker.Handlers;
using Ottla.Broker.Net;
using Ottla.Configuration.Effective;
using Ottla.Metadata.Service;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.AutoCreation;

/// <content>The topics of share groups and streams groups.</content>
internal sealed partial class TopicCreation
{
    private const string ShareStateFactorConfig = "share.coordinator.state.topic.replication.factor";

    /// <summary>
    /// Creates a topic that a group needs. A partition count or replication factor of -1 means that of automatic
    /// topics.
    /// </summary>
    /// <param name="requested">The topic. It is not modified.</param>
    /// <param name="client">
    /// The client that needs the topic; null for the broker itself. It is read only before the first await, because its
    /// connection reuses the context for the next request.
    /// </param>
    public async Task<CreateTopicsResponse.CreatableTopicResult> Create(
        CreateTopicsRequest.CreatableTopic requested,
        RequestContext? client
    )
    {
        const string operationName = "automatic CreateTopics";
        var metadataEnd = Changes.MetadataEnd;
        // Mirrors and restores keep their state in reserved topic configs, which a group must not be able to set.
        if (requested.Configs.Find(config => StateConfigs.IsTopicState(config.Name)) is { } reservedConfig)
        {
            AuditCreation(client?.ToAuditSource(), requested, ErrorCode.InvalidConfig, metadataEnd);
            var message = $"{reservedConfig.Name} is reserved for mirrors and restores.";
            return new()
            {
                Name = requested.Name,
                ErrorCode = ErrorCode.InvalidConfig,
                ErrorMessage = message,
            };
        }

        var topic = DefaultTopicSpec(requested.Name);
        topic.Configs = requested.Configs;
        if (requested.NumPartitions != -1)
            topic.NumPartitions = requested.NumPartitions;
        if (requested.ReplicationFactor != -1)
            topic.ReplicationFactor = requested.ReplicationFactor;
        var requester = client is null
            ? ControllerRequestContext.Self(operationName)
            : new ControllerRequestContext(operationName, client.ClientId, client.ClientHost)
            {
                User = client.Principal.Name,
            };
        var auditSource = client?.ToAuditSource();
        var (response, _) = await controller
            .Send<CreateTopicsRequest, CreateTopicsResponse, CreateTopics>(
                new CreateTopicsRequest { Topics = [topic] },
                CreateTopics.Versions.Max,
                requester,
                client is null ? ForwardedClient.ThisNode : ForwardedClient.Of(client),
                CancellationToken.None
            )
            .ConfigureAwait(false);
        AuditCreation(auditSource, topic, response.Topics[0].ErrorCode, metadataEnd);
        return response.Topics[0];
    }

    /// <summary>
    /// Describes `__share_group_state`. It has neither compaction nor retention, because the share coordinator deletes
    /// the records that its snapshots have replaced.
    /// </summary>
    private CreateTopicsRequest.CreatableTopic ShareStateTopicSpec()
    {
        var config = settings.Current.Config;
        return new()
        {
            Name = TopicNames.ShareGroupState,
            NumPartitions = config.ValueOf("share.coordinator.state.topic.num.partitions").AsInt(),
            ReplicationFactor = InternalReplicationFactor(
                ShareStateFactorConfig,
                (short)config.ValueOf(ShareStateFactorConfig).AsLong()
            ),
            Configs =
            [
                new() { Name = "cleanup.policy", Value = "delete" },
                new() { Name = "compression.type", Value = "producer" },
                new()
                {
                    Name = "segment.bytes",
                    Value = config.ValueOf("share.coordinator.state.topic.segment.bytes").ToText(),
                },
                new()
                {
                    Name = "min.insync.replicas",
                    Value = config.ValueOf("share.coordinator.state.topic.min.isr").ToText(),
                },
                new() { Name = "retention.ms", Value = "-1" },
            ],
        };
    }
}
