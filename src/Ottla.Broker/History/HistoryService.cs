using Ottla.Broker.Net;
using Ottla.Protocol.Extensions;
using Ottla.Protocol.Wire;

namespace Ottla.Broker.History;

/// <summary>
/// Serves `ottla.history.v0`. Any user may request it, and gets what <see cref="HistoryViewer"/> allows.
/// </summary>
/// <param name="recorder">Null if this broker keeps no history.</param>
internal sealed class HistoryService(int broker, HistoryRecorder? recorder)
{
    public async Task<byte[]> Serve(ReadOnlyMemory<byte> message, RequestContext context)
    {
        var request = HistoryMessages.Decode<HistoryRequestBody>(message);
        if (!IsValid(request))
            throw new MalformedMessageException("a request for the history has an invalid period or step");
        if (recorder is null)
            return HistoryMessages.Encode(Missing(GapCause.Disabled));

        var response = Missing(GapCause.Unreachable);
        var viewer = new HistoryViewer(request, context);
        await recorder
            .Use(store => response = Read(store, request, viewer, recorder.NowMs), context.RequestAborted)
            .ConfigureAwait(false);
        return HistoryMessages.Encode(response);
    }

    private static bool IsValid(HistoryRequestBody request)
    {
        if (request.FromMs < 0 || request.FromMs > request.ToMs || request.ToMs > HistoryMessages.EndOfTimeMs)
            return false;
        if (!request.WantsLags && !request.WantsSizes)
            return true;
        var hasValidStep = request.StepMs > 0 && request.StepMs <= HistoryMessages.EndOfTimeMs;
        return hasValidStep && (request.ToMs - request.FromMs) / request.StepMs <= HistoryMessages.PointsMax;
    }

    private HistoryBody Read(HistoryStore store, HistoryRequestBody request, HistoryViewer viewer, long nowMs)
    {
        try
        {
            return new HistoryReader(store, request, viewer, nowMs).Read();
        }
        catch (IOException)
        {
            return Missing(GapCause.Damaged);
        }
    }

    private HistoryBody Missing(GapCause cause) =>
        new()
        {
            Gaps =
            [
                new()
                {
                    Broker = broker,
                    Cause = cause,
                    ToMs = long.MaxValue,
                },
            ],
        };
}
