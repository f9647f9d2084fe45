using Ottla.Broker.Coordination.ShareState;
using Ottla.Broker.Net;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Handlers;

/// <summary>ReadShareGroupState, key 84, version 0: returns the state of share partitions.</summary>
/// <remarks>
/// KIP-932. Sent by a partition leader. Its leader epoch is stored, and fences the leaders before it.
/// </remarks>
internal sealed class ReadShareGroupState(ShareCoordinator coordinator)
    : IHandler<ReadShareGroupStateRequest, ReadShareGroupStateResponse>
{
    public static VersionRange Versions => new(0, 0);

    public static ReadShareGroupStateResponse Refuse(
        ReadShareGroupStateRequest request,
        short version,
        ErrorCode error
    ) => Respond(request, () => ShareStateResult.Failure(error));

    public async ValueTask<ReadShareGroupStateResponse?> Handle(
        ReadShareGroupStateRequest request,
        RequestContext context
    )
    {
        var operations = request.Topics.SelectMany(
            static topic => topic.Partitions,
            (topic, partition) =>
                new ShareStateOperation(ShareStateAction.Read, new(request.GroupId, topic.TopicId, partition.Partition))
                {
                    LeaderEpoch = partition.LeaderEpoch,
                }
        );
        var nextResult = await coordinator.ExecuteAll(operations, context).ConfigureAwait(false);
        return Respond(request, nextResult);
    }

    /// <summary>
    /// Builds the response. Each call of <paramref name="next"/> returns the result for the request's next partition.
    /// </summary>
    private static ReadShareGroupStateResponse Respond(ReadShareGroupStateRequest request, Func<ShareStateResult> next)
    {
        var response = new ReadShareGroupStateResponse();
        foreach (var topic in request.Topics)
        {
            response.Results.Add(new() { TopicId = topic.TopicId });
            foreach (var partition in topic.Partitions)
            {
                var result = next();
                response
                    .Results[^1]
                    .Partitions.Add(
                        new()
                        {
                            Partition = partition.Partition,
                            ErrorCode = result.Error,
                            ErrorMessage = result.Message,
                            StateEpoch = result.StateEpoch,
                            StartOffset = result.StartOffset,
                            StateBatches =
                            [
                                .. result.Ranges.Select(static range => new ReadShareGroupStateResponse.StateBatch
                                {
                                    FirstOffset = range.First,
                                    LastOffset = range.Last,
                                    DeliveryState = (sbyte)range.State,
                                    DeliveryCount = range.DeliveryCount,
                                }),
                            ],
                        }
                    );
            }
        }

        return response;
    }
}
