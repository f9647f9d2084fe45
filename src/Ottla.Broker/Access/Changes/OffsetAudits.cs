using Ottla.Broker.Handlers;
using Ottla.Configuration.Definitions;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Access.Changes;

/// <summary>The audit lines of the APIs that reset or delete the offsets of groups.</summary>
/// <remarks>
/// Each audit has two functions: one lists the changes in a request, and the other lists the results in its response. A
/// change is matched with its result by a key, which is the group, the topic or the partition.
/// </remarks>
internal static class OffsetAudits
{
    public static ChangeAudit? Of(ApiKey key, Func<string?, Uuid, string> topicName, TimeProvider time) =>
        key switch
        {
            ApiKey.OffsetCommit => AuditOfOffsetResets(topicName, new ResetDetector(time)),
            ApiKey.OffsetDelete => AuditOfOffsetDelete(),
            ApiKey.AlterShareGroupOffsets => AuditOfAlterShareGroupOffsets(),
            ApiKey.DeleteShareGroupOffsets => ChangeAudit.Of<
                DeleteShareGroupOffsetsRequest,
                DeleteShareGroupOffsetsResponse
            >(
                request =>
                    request.Topics.Select(topic => TopicChange(request.GroupId, topic.TopicName, "", topic.TopicName)),
                response => response.Responses.Select(topic => new ChangeResult(topic.TopicName, topic.ErrorCode))
            ),
            ApiKey.DeleteGroups => ChangeAudit.Of<DeleteGroupsRequest, DeleteGroupsResponse>(
                request => request.GroupsNames.Select(name => new Change($"Group:{name}", null, name)),
                response => response.Results.Select(result => new ChangeResult(result.GroupId, result.ErrorCode))
            ),
            _ => null,
        };

    /// <summary>
    /// Audits only the commits that look like an offset reset. The routine commits of consumers are left out.
    /// </summary>
    private static ChangeAudit AuditOfOffsetResets(Func<string?, Uuid, string> topicName, ResetDetector resets)
    {
        var commits = ChangeAudit.Of<OffsetCommitRequest, OffsetCommitResponse>(
            request =>
                from topic in request.Topics
                let name = topicName(topic.Name, topic.TopicId)
                from partition in topic.Partitions
                select PartitionChange(
                    request.GroupId,
                    name,
                    partition.PartitionIndex,
                    $" offset={partition.CommittedOffset}"
                ),
            response =>
                from topic in response.Topics
                let name = topicName(topic.Name, topic.TopicId)
                from partition in topic.Partitions
                select new ChangeResult((name, partition.PartitionIndex), partition.ErrorCode)
        );
        return commits with { ChangesOf = context => resets.IsReset(context) ? commits.ChangesOf(context) : [] };
    }

    private static ChangeAudit AuditOfOffsetDelete() =>
        ChangeAudit.Of<OffsetDeleteRequest, OffsetDeleteResponse>(
            request =>
                from topic in request.Topics
                from partition in topic.Partitions
                select PartitionChange(request.GroupId, topic.Name, partition.PartitionIndex, ""),
            response =>
                from topic in response.Topics
                from partition in topic.Partitions
                select new ChangeResult((topic.Name, partition.PartitionIndex), partition.ErrorCode)
        );

    private static ChangeAudit AuditOfAlterShareGroupOffsets() =>
        ChangeAudit.Of<AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse>(
            request =>
                from topic in request.Topics
                from partition in topic.Partitions
                select PartitionChange(
                    request.GroupId,
                    topic.TopicName,
                    partition.PartitionIndex,
                    $" offset={partition.StartOffset}"
                ),
            response =>
                from topic in response.Responses
                from partition in topic.Partitions
                select new ChangeResult((topic.TopicName, partition.PartitionIndex), partition.ErrorCode)
        );

    private static Change PartitionChange(string groupId, string topic, int partition, string detail) =>
        TopicChange(groupId, topic, $" partition={partition}{detail}", (topic, partition));

    private static Change TopicChange(string groupId, string topic, string detail, object key) =>
        new($"Group:{Quote.Of(groupId)}", $"topic={Quote.Of(topic)}{detail}", key) { Topic = Quote.Of(topic) };
}
