using Ottla.Broker.Net;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Races.Scheduling;

namespace Ottla.Races.Networking;

/// <summary>Handlers that respond at once, block their thread, wait, or leave a commit to the connection.</summary>
/// <remarks>
/// A Produce request carries its number as the partition and in every byte of its records. The handler checks both
/// whenever it continues, and the client checks the response, so a buffer or an arena that is reused too early shows.
/// </remarks>
internal sealed class ScriptedHandlers : IHandler<HeartbeatRequest, HeartbeatResponse>
{
    public static VersionRange Versions => new(0, 4);

    /// <summary>The Produce requests whose handlers have begun.</summary>
    public HashSet<int> Started { get; } = [];

    /// <summary>The Produce requests that may be acknowledged.</summary>
    public HashSet<int> Committed { get; } = [];

    public Endpoints CreateEndpoints() =>
        new(
            [
                new ProduceEndpoint(new(3, 9), Produce),
                Endpoint.Of<HeartbeatRequest, HeartbeatResponse, ScriptedHandlers>(ApiKey.Heartbeat, this),
            ],
            withArenas: [ApiKey.Produce]
        );

    public static ProduceRequest CreateProduceRequest(int number)
    {
        var records = new byte[Chance.Of(10, 10, 6_000)];
        Array.Fill(records, (byte)number);
        var partition = new ProduceRequest.PartitionProduceData { Index = number, Records = new Records(records) };
        return new()
        {
            Acks = Chance.Of<short>(-1, -1, -1, 0),
            TopicData = [new() { Name = "t", PartitionData = [partition] }],
        };
    }

    public static int? NumberOf(ProduceRequest request) =>
        request.TopicData is [{ PartitionData: [var only] }] ? only.Index : null;

    public async ValueTask<HeartbeatResponse?> Handle(HeartbeatRequest request, RequestContext context)
    {
        await Work();
        return new HeartbeatResponse();
    }

    private static Task Work()
    {
        if (Chance.OneIn(4))
            Scheduler.Sleep(Chance.Delay());
        return Chance.OneIn(3)
            ? Task.Delay(Chance.Delay() + TimeSpan.FromMilliseconds(1), Scheduler.Time)
            : Task.CompletedTask;
    }

    private async ValueTask<HandlerResult> Produce(ProduceRequest request, RequestContext context)
    {
        var number = NumberOf(request)!.Value;
        Scheduler.Check(Started.Add(number), "A request is handled twice.");
        await Work();
        Scheduler.Check(NumberOf(request) == number, "A request was reused during its handler.");
        var records = request.TopicData[0].PartitionData[0].Records.Memory;
        Scheduler.Check(!records.Span.ContainsAnyExcept((byte)number), "A frame was released during its handler.");
        if (request.Acks == 0)
            return default;

        var result = context.Arena.Take<ProduceResponse.PartitionProduceResponse>();
        result.Index = number;
        result.ErrorMessage = new string('x', Chance.Of(0, 0, 0, 10_000));
        var response = context.Arena.Take<ProduceResponse>();
        response.Responses = [new() { Name = "t", PartitionResponses = [result] }];
        if (Chance.OneIn(4))
        {
            Committed.Add(number);
            return new HandlerResult(response);
        }

        context.ReleaseFrame();
        var commit = new Commit(result);
        Scheduler.StartSoon("commit", () =>
        {
            Committed.Add(number);
            commit.Succeed();
        });
        return new HandlerResult(response, commit);
    }

    private sealed class Commit(ProduceResponse.PartitionProduceResponse result) : IPendingCommit
    {
        private readonly TaskCompletionSource<ErrorCode> _outcome = new();

        public async Task Wait() => result.ErrorCode = await _outcome.Task;

        public void Succeed() => _outcome.TrySetResult(ErrorCode.None);

        public void Fail(ErrorCode error) => _outcome.TrySetResult(error);
    }
}
