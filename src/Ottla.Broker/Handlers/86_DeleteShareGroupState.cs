using Ottla.Broker.Coordination.ShareState;
using Ottla.Broker.Net;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Handlers;

/// <summary>DeleteShareGroupState, key 86, version 0: deletes the state of share partitions.</summary>
/// <remarks>KIP-932. Sent by a group coordinator. Deleting what does not exist succeeds.</remarks>
internal sealed class DeleteShareGroupState(ShareCoordinator coordinator)
    : IHandler<DeleteShareGroupStateRequest, DeleteShareGroupStateResponse>
{
    public static VersionRange Versions => new(0, 0);

    public static DeleteShareGroupStateResponse Refuse(
        DeleteShareGroupStateRequest request,
        short version,
        ErrorCode error
    ) => Respond(request, () => ShareStateResult.Failure(error));

    public async ValueTask<DeleteShareGroupStateResponse?> Handle(
        DeleteShareGroupStateRequest request,
        RequestContext context
    )
    {
        var operations = request.Topics.SelectMany(
            static topic => topic.Partitions,
            (topic, partition) =>
                new ShareStateOperation(
                    ShareStateAction.Delete,
                    new(request.GroupId, topic.TopicId, partition.Partition)
                )
        );
        var nextResult = await coordinator.ExecuteAll(operations, context).ConfigureAwait(false);
        return Respond(request, nextResult);
    }

    /// <summary>
    /// Builds the response. Each call of <paramref name="next"/> returns the result for the request's next partition.
    /// </summary>
    private static DeleteShareGroupStateResponse Respond(
        DeleteShareGroupStateRequest request,
        Func<ShareStateResult> next
    )
    {
        var response = new DeleteShareGroupStateResponse();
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
