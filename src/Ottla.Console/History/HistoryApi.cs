using Microsoft.AspNetCore.Http;
using Ottla.Console.Clusters;
using Ottla.Console.Http;
using Ottla.Diagnosis.History;
using Ottla.Protocol.Extensions;

namespace Ottla.Console.History;

/// <summary>The sums at one time. A value is null if it is unknown. Rates are in bytes per second.</summary>
internal sealed record TrendPoint(long At, long? Lag, long? Bytes, long? In, long? Out);

/// <param name="Missing">Sentences about the brokers and periods that are missing.</param>
internal sealed record TrendResponse(TrendPoint[] Points, string[] Missing);

/// <param name="Rows">The newest first.</param>
internal sealed record ChangesResponse(ChangeRow[] Rows, string[] Missing);

/// <summary>
/// Serves the brokers' history of the cluster, or with `topic=` or `group=` that of one topic or group.
/// </summary>
internal sealed class HistoryApi(ConsoleCluster cluster)
{
    /// <summary>A day has a point for every five minutes.</summary>
    private const int PointsMax = 300;
    private const int HoursMax = 31 * 24;

    private readonly HistoryQuery _query = new(cluster.Time);

    public async Task<TrendResponse> Trend(HttpRequest http, CancellationToken cancellation)
    {
        var hours = http.QueryNumber("hours", defaultValue: 1);
        if (hours is < 1 or > HoursMax)
            throw new RefusedException($"hours must be from 1 to {HoursMax}.");

        var request = RequestOf(http);
        request.ToMs = cluster.Time.GetUtcNow().ToUnixTimeMilliseconds();
        request.FromMs = request.ToMs - (hours * TimeSpan.MillisecondsPerHour);
        Trends.ChooseSamples(request, PointsMax);
        (request.WantsLags, request.WantsSizes, request.IsSummed) = (true, request.Group is null, true);
        var histories = await _query.Run(cluster.Admin, request, cancellation).ConfigureAwait(false);
        var samples = Trends.Merge(histories, isSummed: true).ToDictionary(sample => sample.TimeMs);

        // A point without a sample interrupts the line.
        var times = HistoryMessages.PointsOf(request).SkipWhile(time => !samples.ContainsKey(time));
        var points = times.Select(time => PointOf(time, samples.GetValueOrDefault(time), request));
        return new TrendResponse([.. points], [.. new HistoryGaps(histories).Describe()]);
    }

    public async Task<ChangesResponse> Changes(HttpRequest http, CancellationToken cancellation)
    {
        var request = RequestOf(http);
        (request.ToMs, request.WantsChanges, request.WantsJumps) = (HistoryMessages.EndOfTimeMs, true, true);
        var histories = await _query.Run(cluster.Admin, request, cancellation).ConfigureAwait(false);
        return new ChangesResponse(
            [.. Enumerable.Reverse(ChangeRow.ListOf(histories))],
            [.. new HistoryGaps(histories).Describe()]
        );
    }

    private static HistoryRequestBody RequestOf(HttpRequest http) =>
        new() { Topic = http.Query["topic"], Group = http.Query["group"] };

    private static TrendPoint PointOf(long timeMs, HistoryBody.Sample? sample, HistoryRequestBody request)
    {
        if (sample is null)
            return new TrendPoint(timeMs, Lag: null, Bytes: null, In: null, Out: null);

        // One group has one coordinator, so its lag is whole if it is there.
        var isLagWhole = request.Group is not null || !sample.LacksGroups;
        long? lag = isLagWhole && sample.Lags is [{ Lag: >= 0 } known] ? known.Lag : null;
        var use = SampleSums.Of(sample.Topics);
        return new TrendPoint(timeMs, lag, use.LeaderBytes, (long)use.BytesIn, (long)use.BytesOut);
    }
}
