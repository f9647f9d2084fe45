using Ottla.Broker.Coordination.ShareState;
using Ottla.Broker.Net;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Handlers;

/// <summary>WriteShareGroupState, key 85, versions 0 to 1: stores changes of share partitions.</summary>
/// <remarks>KIP-932. v1: the count of complete records, for the lag (KIP-1226). Sent by a partition leader.</remarks>
internal sealed class WriteShareGroupState(ShareCoordinator coordinator)
    : IHandler<WriteShareGroupStateRequest, WriteShareGroupStateResponse>
{
    public static VersionRange Versions => new(0, 1);

    public static WriteShareGroupStateResponse Refuse(
        WriteShareGroupStateRequest request,
        short version,
        ErrorCode error
    ) => Respond(request, () => ShareStateResult.Failure(error));

    public async ValueTask<WriteShareGroupStateResponse?> Handle(
        WriteShareGroupStateRequest request,
        RequestContext context
    )
    {
        var operations = request.Topics.SelectMany(
            static topic => topic.Partitions,
            (topic, partition) =>
                new ShareStateOperation(
                    ShareStateAction.Write,
                    new(request.GroupId, topic.TopicId, partition.Partition)
                )
                {
                    StateEpoch = partition.StateEpoch,
                    LeaderEpoch = partition.LeaderEpoch,
                    StartOffset = partition.StartOffset,
                    DeliveryCompleteCount = partition.DeliveryCompleteCount,
                    Ranges =
                    [
                        .. partition.StateBatches.Select(static batch => new StateRange(
                            batch.FirstOffset,
                            batch.LastOffset,
                            (DeliveryState)batch.DeliveryState,
                            batch.DeliveryCount
                        )),
                    ],
                    // The write of a single partition may run on this thread if the coordinator's event loop is idle.
                    MayRunInline = request.Topics is [{ Partitions.Count: 1 }],
                }
        );
        var nextResult = await coordinator.ExecuteAll(operations, context).ConfigureAwait(false);
        return Respond(request, nextResult);
    }

    /// <summary>
    /// Builds the response. Each call of <paramref name="next"/> returns the result for the request's next partition.
    /// </summary>
    private static WriteShareGroupStateResponse Respond(
        WriteShareGroupStateRequest request,
        Func<ShareStateResult> next
    )
    {
        var response = new WriteShareGroupStateResponse();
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
                        }
                    );
            }
        }

        return response;
    }
}
