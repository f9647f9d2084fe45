using Ottla.Configuration.Effective;
using Ottla.Protocol.Messages;
using Ottla.Registry.Store;

namespace Ottla.Broker.AutoCreation;

/// <content>The topic of the schema registry.</content>
internal sealed partial class TopicCreation
{
    /// <summary>
    /// Creates the topic that stores the schemas. Every write is flushed, because losing a schema would make all
    /// records that carry its ID unreadable.
    /// </summary>
    public Task<CreateTopicsResponse.CreatableTopicResult> CreateSchemas()
    {
        var target = InternalTopicTarget
            .Of(settings.Current.Config.Static)
            .Single(target => target.Topic == ISchemaTopic.Name);
        var brokers = cluster.Image.Cluster.Brokers.Values.Count(broker => !broker.IsCordoned);
        var replicas = (short)Math.Clamp(brokers, 1, target.ReplicationFactor);
        return Create(
            new()
            {
                Name = ISchemaTopic.Name,
                NumPartitions = 1,
                ReplicationFactor = replicas,
                Configs =
                [
                    new() { Name = "cleanup.policy", Value = "compact" },
                    new() { Name = "unclean.leader.election.enable", Value = "false" },
                    new() { Name = "min.insync.replicas", Value = replicas >= 3 ? "2" : "1" },
                    new() { Name = "flush.messages", Value = "1" },
                    new() { Name = "max.message.bytes", Value = $"{16 << 20}" },
                ],
            },
            client: null
        );
    }
}
