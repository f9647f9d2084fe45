using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Ottla.Broker.Net;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Net;

/// <summary>
/// Creates a broker connection with a scripted peer, and with Produce and Heartbeat handlers that the test supplies.
/// </summary>
internal static class ServedConnection
{
    public static Task Serve(
        ScriptedStream stream,
        FakeProduceHandler produce,
        FakeHeartbeatHandler? heartbeat = null,
        RequestMemory? memory = null,
        ILogger? log = null,
        TimeProvider? time = null
    ) => CreateConnection(stream, produce, heartbeat, memory, log, time).Serve();

    public static Connection CreateConnection(
        ScriptedStream stream,
        FakeProduceHandler produce,
        FakeHeartbeatHandler? heartbeat = null,
        RequestMemory? memory = null,
        ILogger? log = null,
        TimeProvider? time = null,
        Endpoint[]? otherEndpoints = null,
        CancellationToken stopping = default
    )
    {
        var endpoints = new Endpoints(
            [
                new ProduceEndpoint(FakeProduceHandler.Versions, produce.Handle),
                Endpoint.Of<HeartbeatRequest, HeartbeatResponse, FakeHeartbeatHandler>(
                    ApiKey.Heartbeat,
                    heartbeat ?? new FakeHeartbeatHandler(() => new(new HeartbeatResponse()))
                ),
                .. otherEndpoints ?? [],
            ],
            withArenas: [ApiKey.Produce]
        );
        var context = new RequestContext
        {
            ListenerName = "PLAINTEXT",
            ClientHost = "10.0.0.1",
            Stopping = stopping,
            Stream = stream,
        };
        var limits = new ConnectionLimits(1 << 20, memory ?? Memory.Of(1 << 20), TimeSpan.MaxValue);
        var malformedRequests = new MalformedRequestLog(TimeProvider.System, NullLogger.Instance);
        return new Connection(
            stream,
            endpoints,
            context,
            limits,
            time ?? TimeProvider.System,
            malformedRequests,
            log ?? NullLogger.Instance
        );
    }

    public static byte[] Heartbeat(int id) =>
        WireClient.Frame(ApiKey.Heartbeat, new HeartbeatRequest { GroupId = "g" }, 0, id);

    public static byte[] Produce(byte[] records, int id) =>
        WireClient.Frame(
            ApiKey.Produce,
            new ProduceRequest
            {
                Acks = 1,
                TopicData =
                [
                    new() { Name = "t", PartitionData = [new() { Index = 7, Records = new Records(records) }] },
                ],
            },
            9,
            id
        );

    public static FakeProduceHandler UnusedProduceHandler =>
        new((_, _) => throw new InvalidOperationException("not to be asked"));
}

internal sealed class FakeHeartbeatHandler(Func<ValueTask<HeartbeatResponse?>> handle)
    : IHandler<HeartbeatRequest, HeartbeatResponse>
{
    public static VersionRange Versions => new(0, 4);

    public ValueTask<HeartbeatResponse?> Handle(HeartbeatRequest request, RequestContext context) => handle();
}

internal sealed class FakeProduceHandler(Func<ReadOnlyMemory<byte>, RequestContext, ValueTask<ProduceResponse?>> handle)
{
    public static VersionRange Versions => new(3, 9);

    /// <summary>Supplies the pending commit of each request, which makes the connection pipeline it.</summary>
    public Func<IPendingCommit>? Commit { get; init; }

    public async ValueTask<HandlerResult> Handle(ProduceRequest request, RequestContext context) =>
        new(
            await handle(request.TopicData[0].PartitionData[0].Records.Memory, context).ConfigureAwait(false),
            Commit?.Invoke()
        );
}
