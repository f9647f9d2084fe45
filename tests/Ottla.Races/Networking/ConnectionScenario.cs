using Ottla.Broker.Net;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.Races.Scheduling;

namespace Ottla.Races.Networking;

/// <summary>
/// Races handlers and commits against slow readers, half-closes, disconnects, interruptions and a stop.
/// </summary>
/// <remarks>
/// Responses must be intact and in request order. All must arrive, unless something has ended the connection. Every
/// connection must end.
/// </remarks>
internal sealed class ConnectionScenario(Server server, ScriptedHandlers handlers)
{
    private int _lastRequestNumber;
    private bool _isStopping;

    public static void Run()
    {
        var handlers = new ScriptedHandlers();
        using var server = new Server(handlers.CreateEndpoints());
        new ConnectionScenario(server, handlers).RunClients();
    }

    private void RunClients()
    {
        var peers = Enumerable.Range(0, Chance.Between(1, 2)).Select(_ => server.Connect()).ToList();
        var threads = peers.Select(peer => Scheduler.Start("client", () => RunClient(peer))).ToList();
        if (Chance.OneIn(2))
            threads.Add(Scheduler.Start("interrupter", InspectAndInterrupt));
        if (Chance.OneIn(4))
        {
            SleepUntilSomeRequest();
            _isStopping = true;
            server.Stop();
        }

        Scheduler.WaitUntil(() => threads.TrueForAll(thread => thread.HasEnded));
    }

    private void RunClient(Peer peer)
    {
        var requests = Enumerable.Range(0, Chance.Between(1, 9)).Select(_ => NextRequest()).ToList();
        var halfCloses = Chance.OneIn(3);
        var sender = Scheduler.Start("sender", () => Send(peer, requests, halfCloses));
        var disconnects = Chance.OneIn(5);
        if (disconnects)
            Scheduler.Start("disconnect", () =>
            {
                SleepUntilSomeRequest();
                peer.Dispose();
            });

        ReceiveResponses(peer, requests, mayEndEarly: disconnects);
        Scheduler.WaitUntil(() => sender.HasEnded);

        // A stop must close the connection without the client's help.
        if (!_isStopping)
            peer.FinishSending();
        Scheduler.Check(peer.Receive(1) is null, "More bytes follow the last response.");
        peer.Dispose();
    }

    private static void Send(Peer peer, List<Request> requests, bool halfCloses)
    {
        foreach (var (header, body) in requests)
        {
            peer.Send(header, body);
            if (Chance.OneIn(2))
                Scheduler.Sleep(Chance.Delay());
        }

        if (halfCloses)
            peer.FinishSending();
    }

    private void ReceiveResponses(Peer peer, List<Request> requests, bool mayEndEarly)
    {
        foreach (var request in requests)
        {
            if (request.Body is ProduceRequest { Acks: 0 })
                continue;
            if (Chance.OneIn(4))
                Scheduler.Sleep(Chance.Delay());

            var error = Receive(peer, request.Header);
            Trace.AddOutcome($"response {error?.ToString() ?? "cut off"}");
            if (error is null)
            {
                Scheduler.Check(mayEndEarly || _isStopping, "The connection has ended without a reason.");
                return;
            }

            // The response to an interrupted handler is the last one.
            mayEndEarly |= error != ErrorCode.None;
        }
    }

    private ErrorCode? Receive(Peer peer, RequestHeader header)
    {
        if (header.ApiKey == ApiKey.Heartbeat)
            return peer.Receive<HeartbeatResponse>(header)?.ErrorCode;
        if (peer.Receive<ProduceResponse>(header) is not { } response)
            return null;

        var result = response.Responses.Single().PartitionResponses.Single();
        Scheduler.Check(result.Index == header.CorrelationId, "A response has the content of another one.");
        var isJustified = result.ErrorCode != ErrorCode.None || handlers.Committed.Contains(result.Index);
        Scheduler.Check(isJustified, "A request was acknowledged before its commit.");
        return result.ErrorCode;
    }

    private void InspectAndInterrupt()
    {
        for (var pass = 0; pass < 4; pass++)
        {
            SleepUntilSomeRequest();
            foreach (var connection in server.OpenConnections)
                InspectAndInterrupt(connection);
        }
    }

    private static void InspectAndInterrupt(Connection connection)
    {
        var requests = connection.RetainActiveRequests();
        var numbers = requests.OfType<ProduceRequest>().Select(ScriptedHandlers.NumberOf);
        var numbersBefore = numbers.ToList();
        Scheduler.Sleep(Chance.Delay());
        Scheduler.Check(
            !numbersBefore.Contains(null) && numbers.SequenceEqual(numbersBefore),
            "A retained request was reused."
        );

        foreach (var request in requests.Where(request => request is not ProduceRequest { Acks: 0 } && Chance.OneIn(3)))
            connection.Interrupt(request, ErrorCode.NotLeaderOrFollower);
    }

    /// <summary>Pauses stretch a run, so a fixed delay would end before most requests have begun.</summary>
    private void SleepUntilSomeRequest()
    {
        var count = handlers.Started.Count + Chance.Between(0, 3);
        Scheduler.WaitUntil(() => handlers.Started.Count >= count, TimeSpan.FromSeconds(1));
        Scheduler.Sleep(Chance.Delay());
    }

    private Request NextRequest()
    {
        var number = ++_lastRequestNumber;
        return Chance.OneIn(5)
            ? new(new(ApiKey.Heartbeat, 0, number, "client"), new HeartbeatRequest { GroupId = "g" })
            : new(new(ApiKey.Produce, 9, number, "client"), ScriptedHandlers.CreateProduceRequest(number));
    }

    private sealed record Request(RequestHeader Header, IMessage Body);
}
