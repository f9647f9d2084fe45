using Ottla.Broker;
using Ottla.Broker.Net;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Testing;

/// <summary>
/// A client's request, parsed so that a test's injected faults can match it and respond with an error. It uses the
/// broker's own endpoint (the handler of one API) to parse the request and to build the error response. It refers to
/// the frame's memory, so it must not outlive the frame.
/// </summary>
internal sealed class ParsedRequest(
    BrokerServer server,
    RequestHeader header,
    Endpoint endpoint,
    RequestContext context
)
{
    /// <summary>The last version of Fetch without an error code for the whole response.</summary>
    private const short LastFetchVersionWithoutTopLevelError = 6;

    /// <summary>
    /// Null if the frame is not a request that the broker serves. The broker then deals with it as usual.
    /// </summary>
    public static ParsedRequest? Parse(BrokerServer server, ReadOnlyMemory<byte> frame)
    {
        try
        {
            var reader = new MessageReader(frame);
            var header = RequestHeader.Read(ref reader);
            var endpoint = server.BrokerEndpoints?.Find(header.ApiKey);
            if (endpoint is null || !endpoint.Versions.Contains(header.ApiVersion))
                return null;
            var context = new RequestContext
            {
                ListenerName = "",
                ClientHost = "",
                Stopping = default,
                ApiKey = header.ApiKey,
                ApiVersion = header.ApiVersion,
            };
            endpoint.Read(ref reader, context);
            return new ParsedRequest(server, header, endpoint, context);
        }
        catch (MalformedMessageException)
        {
            return null;
        }
    }

    public KafkaRequest Describe(int brokerId) =>
        new(
            header.ApiKey.ToString(),
            header.ApiVersion,
            brokerId,
            header.ClientId,
            [.. Topics().OfType<string>().Distinct()],
            GroupId()
        )
        {
            MemberId = (context.Request as HeartbeatRequest)?.MemberId,
        };

    /// <summary>
    /// The frame of a response that fails the whole request; null if there is none, as for a Produce with acks=0.
    /// </summary>
    public byte[]? ErrorResponse(ErrorCode error)
    {
        var response = context.Request is FetchRequest { Topics.Count: > 0 } fetch
            ? FailPartitions(fetch, error)
            : endpoint.Refuse(context, error);
        if (response is null)
            return null;
        using var writer = new MessageWriter();
        // A placeholder for the frame's length.
        writer.WriteInt32(0);
        var hasTaggedFields = HeaderVersions.OfResponse(header.ApiKey, header.ApiVersion) > 0;
        ResponseHeader.Write(writer, header.CorrelationId, hasTaggedFields);
        response.Write(writer, header.ApiVersion);
        writer.PatchInt32(0, writer.Length - sizeof(int));
        return writer.WrittenSpan.ToArray();
    }

    /// <summary>
    /// Puts the error on every partition, because clients treat a top-level Fetch error as a fetch session problem.
    /// </summary>
    private static FetchResponse FailPartitions(FetchRequest fetch, ErrorCode error)
    {
        // Building the response for an old version gives per-partition errors. That version has no topic IDs, so they
        // are added afterwards.
        var response = (FetchResponse)ErrorResponses.ForRequest(fetch, LastFetchVersionWithoutTopLevelError, error)!;
        foreach (var (topic, requested) in response.Responses.Zip(fetch.Topics))
            topic.TopicId = requested.TopicId;
        return response;
    }

    private IEnumerable<string?> Topics() =>
        context.Request switch
        {
            ProduceRequest r => r.TopicData.Select(t => NameOf(t.Name, t.TopicId)),
            FetchRequest r => r.Topics.Select(t => NameOf(t.Topic, t.TopicId)),
            ListOffsetsRequest r => r.Topics.Select(t => t.Name),
            MetadataRequest r => r.Topics?.Select(t => NameOf(t.Name, t.TopicId)) ?? [],
            OffsetCommitRequest r => r.Topics.Select(t => NameOf(t.Name, t.TopicId)),
            OffsetFetchRequest r => r
                .Groups.SelectMany(g => g.Topics ?? [])
                .Select(t => NameOf(t.Name, t.TopicId))
                .Concat(r.Topics?.Select(t => t.Name) ?? []),
            OffsetForLeaderEpochRequest r => r.Topics.Select(t => t.Topic),
            OffsetDeleteRequest r => r.Topics.Select(t => t.Name),
            CreateTopicsRequest r => r.Topics.Select(t => t.Name),
            DeleteTopicsRequest r => r.Topics.Select(t => NameOf(t.Name, t.TopicId)).Concat(r.TopicNames),
            CreatePartitionsRequest r => r.Topics.Select(t => t.Name),
            DeleteRecordsRequest r => r.Topics.Select(t => t.Name),
            DescribeTopicPartitionsRequest r => r.Topics.Select(t => t.Name),
            AddPartitionsToTxnRequest r => r.V3AndBelowTopics.Select(t => t.Name),
            TxnOffsetCommitRequest r => r.Topics.Select(t => NameOf(t.Name, t.TopicId)),
            ShareFetchRequest r => r.Topics.Select(t => NameOf(null, t.TopicId)),
            ShareAcknowledgeRequest r => r.Topics.Select(t => NameOf(null, t.TopicId)),
            _ => [],
        };

    private string? GroupId() =>
        context.Request switch
        {
            JoinGroupRequest r => r.GroupId,
            SyncGroupRequest r => r.GroupId,
            HeartbeatRequest r => r.GroupId,
            LeaveGroupRequest r => r.GroupId,
            OffsetCommitRequest r => r.GroupId,
            OffsetFetchRequest r => r.Groups.Count > 0 ? r.Groups[0].GroupId : r.GroupId,
            OffsetDeleteRequest r => r.GroupId,
            ConsumerGroupHeartbeatRequest r => r.GroupId,
            AddOffsetsToTxnRequest r => r.GroupId,
            TxnOffsetCommitRequest r => r.GroupId,
            ShareGroupHeartbeatRequest r => r.GroupId,
            ShareFetchRequest r => r.GroupId,
            ShareAcknowledgeRequest r => r.GroupId,
            _ => null,
        };

    private string? NameOf(string? name, Uuid id) =>
        string.IsNullOrEmpty(name) ? server.Image.Topics.Find(id)?.Name : name;
}
