using Ottla.Broker.Coordination.ShareState;
using Ottla.Broker.Net;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;

namespace Ottla.Broker.Handlers;

/// <summary>InitializeShareGroupState, key 83, version 0: creates or resets the state of share partitions.</summary>
/// <remarks>KIP-932. Sent by a group coordinator. A lower state epoch than the stored one is fenced.</remarks>
internal sealed class InitializeShareGroupState(ShareCoordinator coordinator)
    : IHandler<InitializeShareGroupStateRequest, InitializeShareGroupStateResponse>
{
    public static VersionRange Versions => new(0, 0);

    public static InitializeShareGroupStateResponse Refuse(
        InitializeShareGroupStateRequest request,
        short version,
        ErrorCode error
    ) => Respond(request, () => ShareStateResult.Failure(error));

    public async ValueTask<InitializeShareGroupStateResponse?> Handle(
        InitializeShareGroupStateRequest request,
        RequestContext context
    )
    {
        var operations = request.Topics.SelectMany(
            static topic => topic.Partitions,
            (topic, partition) =>
                new ShareStateOperation(
                    ShareStateAction.Initialize,
                    new(request.GroupId, topic.TopicId, partition.Partition)
                )
                {
                    StateEpoch = partition.StateEpoch,
                    StartOffset = partition.StartOffset,
                }
        );
        var nextResult = await coordinator.ExecuteAll(operations, context).ConfigureAwait(false);
        return Respond(request, nextResult);
    }

    /// <summary>
    /// Builds the response. Each call of <paramref name="next"/> returns the result for the request's next partition.
    /// </summary>
    private static InitializeShareGroupStateResponse Respond(
        InitializeShareGroupStateRequest request,
        Func<ShareStateResult> next
    )
    {
        var response = new InitializeShareGroupStateResponse();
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
