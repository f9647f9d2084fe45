using Ottla.Protocol.Extensions;

namespace Ottla.Broker.History;

/// <summary>Builds the response to one request from the store. The newest entries have priority.</summary>
internal sealed class HistoryReader(HistoryStore store, HistoryRequestBody request, HistoryViewer viewer, long nowMs)
{
    // These bound a response, and the memory for it, to a few MiB.
    private const int EventsMax = 20_000;
    private const int SampleEntriesMax = 100_000;

    private readonly long _fromMs = Math.Max(request.FromMs, nowMs - store.RetentionMs);

    /// <exception cref="IOException">The directory cannot be listed.</exception>
    public HistoryBody Read()
    {
        var response = new HistoryBody { Gaps = store.ReadGaps(nowMs) };
        if (request.WantsLags || request.WantsSizes)
            response.Samples = ReadSamples(response.Gaps);
        if (request.WantsChanges)
            response.Changes = ReadEvents(store.Changes, SelectChanges, static change => change.TimeMs, response.Gaps);
        if (request.WantsJumps)
            response.Jumps = ReadEvents(store.Jumps, SelectJumps, static jump => jump.TimeMs, response.Gaps);
        response.Gaps = response.Gaps.FindAll(gap => gap.Overlaps(request.FromMs, request.ToMs));
        return response;
    }

    private IEnumerable<HistoryBody.Change?> SelectChanges(HistoryBody body) => body.Changes.Select(viewer.Select);

    private IEnumerable<HistoryBody.Jump?> SelectJumps(HistoryBody body) => body.Jumps.Select(viewer.Select);

    private List<T> ReadEvents<T>(
        HistorySeries series,
        Func<HistoryBody, IEnumerable<T?>> select,
        Func<T, long> timeOf,
        List<HistoryBody.Gap> gaps
    )
        where T : class
    {
        var newestFirst = store
            .Read(series, _fromMs, nowMs, gaps)
            .SelectMany(body => select(body).OfType<T>().Reverse());
        var events = newestFirst.Where(entry => timeOf(entry) >= _fromMs).Take(EventsMax).ToList();
        if (events.Count == EventsMax)
            gaps.Add(store.Gap(GapCause.TooMuch, fromMs: 0, timeOf(events[^1]) + 1));
        events.Reverse();
        return events;
    }

    private List<HistoryBody.Sample> ReadSamples(List<HistoryBody.Gap> gaps)
    {
        var index = new SampleIndex(store, gaps, nowMs);
        List<HistoryBody.Sample> samples = [];
        var entryCount = 0;
        foreach (var pointMs in HistoryMessages.PointsOf(request).Reverse().Where(point => point >= _fromMs))
        {
            if (entryCount > SampleEntriesMax)
            {
                gaps.Add(store.Gap(GapCause.TooMuch, fromMs: 0, pointMs + 1));
                break;
            }

            var frame = index.Find(pointMs, request.StepMs);
            if (frame is null || HistoryFile.Read(store.Files, frame.Value) is not { Samples: [var stored] })
            {
                AddMissingPoint(gaps, pointMs, frame is null ? GapCause.NoSample : GapCause.Damaged);
                continue;
            }

            var sample = viewer.Select(stored);
            (sample.TimeMs, sample.IntervalMs) = (pointMs, index.IntervalAt(pointMs));
            entryCount += sample.Lags.Count + sample.Topics.Count;
            samples.Add(sample);
        }

        samples.Reverse();
        return samples;
    }

    /// <summary>Points come in descending order, so a point can extend the gap of the one after it.</summary>
    private void AddMissingPoint(List<HistoryBody.Gap> gaps, long pointMs, GapCause cause)
    {
        if (gaps.Exists(gap => gap.Broker == store.Broker && gap.Overlaps(pointMs, pointMs)))
            return;

        if (
            gaps[^1] is var later
            && later.Cause == cause
            && later.FromMs > pointMs
            && later.FromMs - pointMs <= request.StepMs
        )
            later.FromMs = pointMs;
        else
            gaps.Add(store.Gap(cause, pointMs, pointMs + 1));
    }
}
