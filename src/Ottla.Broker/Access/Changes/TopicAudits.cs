using Ottla.Configuration.Definitions;
using Ottla.Configuration.Effective;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Access.Changes;

/// <summary>The audit lines of the APIs that change topics, their records and their replicas.</summary>
/// <remarks>
/// Each audit has two functions: one lists the changes in a request, and the other the results in its response. They
/// are matched by key, such as the topic name or the topic and partition.
/// </remarks>
internal static class TopicAudits
{
    public static ChangeAudit? Of(ApiKey key, Func<string?, Uuid, string> topicName) =>
        key switch
        {
            ApiKey.CreateTopics => ChangeAudit.Of<CreateTopicsRequest, CreateTopicsResponse>(
                request => request.ValidateOnly ? [] : request.Topics.Select(CreationChange),
                response => response.Topics.Select(topic => new ChangeResult(topic.Name, topic.ErrorCode))
            ),
            ApiKey.CreatePartitions => ChangeAudit.Of<CreatePartitionsRequest, CreatePartitionsResponse>(
                request =>
                    request.ValidateOnly
                        ? []
                        : request.Topics.Select(topic => TopicChange(topic.Name, $"partitions={topic.Count}")),
                response => response.Results.Select(topic => new ChangeResult(topic.Name, topic.ErrorCode))
            ),
            ApiKey.DeleteTopics => DeleteTopics(topicName),
            ApiKey.DeleteRecords => DeleteRecords(),
            ApiKey.AlterPartitionReassignments => Reassignments(),
            ApiKey.AlterReplicaLogDirs => LogDirs(),
            ApiKey.ElectLeaders => Elections(),
            ApiKey.WriteTxnMarkers => Markers(),
            _ => null,
        };

    public static Change CreationChange(CreateTopicsRequest.CreatableTopic topic)
    {
        var (partitions, replicas) = topic.Assignments is [var first, ..]
            ? (topic.Assignments.Count, first.BrokerIds.Count)
            : (topic.NumPartitions, topic.ReplicationFactor);
        var configs = topic.Configs.Select(config =>
            " " + ConfigAudits.FormatSetting(ConfigResourceType.Topic, config.Name, config.Value)
        );
        return TopicChange(topic.Name, $"partitions={partitions} replicas={replicas}{string.Concat(configs)}");
    }

    private static ChangeAudit DeleteTopics(Func<string?, Uuid, string> topicName) =>
        ChangeAudit.Of<DeleteTopicsRequest, DeleteTopicsResponse>(
            request => DeletionChanges(request, topicName),
            DeletionResults
        );

    /// <summary>Versions 0 to 5 list topic names. Later versions give each topic by either name or ID.</summary>
    private static IEnumerable<Change> DeletionChanges(
        DeleteTopicsRequest request,
        Func<string?, Uuid, string> topicName
    )
    {
        foreach (var name in request.TopicNames)
            yield return TopicChange(name, detail: null);

        foreach (var topic in request.Topics)
        {
            var nameOrId = topic.Name ?? (object)topic.TopicId;
            yield return new Change($"Topic:{topicName(topic.Name, topic.TopicId)}", Detail: null, Key: nameOrId);
        }
    }

    /// <summary>Lists each result under both the topic's name and its ID, so that either key finds it.</summary>
    private static IEnumerable<ChangeResult> DeletionResults(DeleteTopicsResponse response)
    {
        foreach (var topic in response.Responses)
        {
            yield return new ChangeResult(Key: topic.Name ?? "", topic.ErrorCode);
            yield return new ChangeResult(Key: topic.TopicId, topic.ErrorCode);
        }
    }

    private static ChangeAudit DeleteRecords() =>
        ChangeAudit.Of<DeleteRecordsRequest, DeleteRecordsResponse>(
            request =>
                from topic in request.Topics
                from partition in topic.Partitions
                select PartitionChange(topic.Name, partition.PartitionIndex, $"before={partition.Offset}"),
            response =>
                from topic in response.Topics
                from partition in topic.Partitions
                select new ChangeResult((topic.Name, partition.PartitionIndex), partition.ErrorCode)
        );

    private static ChangeAudit Markers() =>
        ChangeAudit.Of<WriteTxnMarkersRequest, WriteTxnMarkersResponse>(
            request =>
                from marker in request.Markers
                let detail = $"{(marker.TransactionResult ? "commit" : "abort")} producer={marker.ProducerId} epoch={marker.ProducerEpoch}"
                from topic in marker.Topics
                from partition in topic.PartitionIndexes
                select PartitionChange(topic.Name, partition, detail) with
                {
                    Key = (marker.ProducerId, topic.Name, partition),
                },
            response =>
                from marker in response.Markers
                from topic in marker.Topics
                from partition in topic.Partitions
                select new ChangeResult((marker.ProducerId, topic.Name, partition.PartitionIndex), partition.ErrorCode)
        );

    private static ChangeAudit Reassignments() =>
        ChangeAudit.Of<AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse>(
            request =>
                from topic in request.Topics
                from partition in topic.Partitions
                let target = partition.Replicas is { } replicas ? $"replicas={string.Join(',', replicas)}" : "cancel"
                select PartitionChange(topic.Name, partition.PartitionIndex, target),
            response =>
                from topic in response.Responses
                from partition in topic.Partitions
                select new ChangeResult((topic.Name, partition.PartitionIndex), partition.ErrorCode)
        );

    private static ChangeAudit LogDirs() =>
        ChangeAudit.Of<AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse>(
            request =>
                from directory in request.Dirs
                from topic in directory.Topics
                from partition in topic.Partitions
                select PartitionChange(topic.Name, partition, $"directory={Quote.Of(directory.Path)}"),
            response =>
                from topic in response.Results
                from partition in topic.Partitions
                select new ChangeResult((topic.TopicName, partition.PartitionIndex), partition.ErrorCode)
        );

    private static ChangeAudit Elections()
    {
        const string allTopics = "*";
        return ChangeAudit.Of<ElectLeadersRequest, ElectLeadersResponse>(
            request =>
                request.TopicPartitions is null
                    ? [TopicChange(allTopics, KindOf(request))]
                    : from topic in request.TopicPartitions
                    from partition in topic.Partitions
                    select PartitionChange(topic.Topic, partition, KindOf(request)),
            // The appended top-level result matches the single change of a request for all topics.
            response =>
                (
                    from topic in response.ReplicaElectionResults
                    from partition in topic.PartitionResult
                    select new ChangeResult((topic.Topic, partition.PartitionId), partition.ErrorCode)
                ).Append(new ChangeResult(Key: allTopics, response.ErrorCode))
        );

        static string KindOf(ElectLeadersRequest request) => request.ElectionType == 0 ? "preferred" : "unclean";
    }

    private static Change TopicChange(string name, string? detail) => new($"Topic:{name}", detail, name);

    private static Change PartitionChange(string topic, int partition, string detail) =>
        new($"Topic:{Quote.Of(topic)}", $"partition={partition} {detail}", (topic, partition));
}
