using Ottla.Protocol.Extensions;

namespace Ottla.Diagnosis.History;

/// <summary>
/// Merges the brokers' samples. A group or a partition counts at the broker that had it at that time.
/// </summary>
public static class Trends
{
    private static readonly long[] _stepsInMinutes = [1, 5, 15, 60, 4 * 60, 12 * 60, 24 * 60];

    /// <summary>
    /// Sets the finest round step that needs at most this many points. The period moves back to full minutes, so that
    /// each result has the time of a sample.
    /// </summary>
    public static void ChooseSamples(HistoryRequestBody request, int pointsMax)
    {
        request.FromMs -= request.FromMs % HistoryMessages.SampleIntervalMs;
        request.ToMs -= request.ToMs % HistoryMessages.SampleIntervalMs;
        request.StepMs = StepFor(request.FromMs, request.ToMs, pointsMax);
    }

    private static long StepFor(long fromMs, long toMs, int pointsMax)
    {
        var minutes = (toMs - fromMs) / HistoryMessages.SampleIntervalMs / pointsMax;
        var days = (minutes / _stepsInMinutes[^1]) + 1;
        return _stepsInMinutes.FirstOrDefault(step => step >= minutes, days * _stepsInMinutes[^1])
            * HistoryMessages.SampleIntervalMs;
    }

    /// <summary>Returns one sample for each time, the oldest first, without disks.</summary>
    /// <param name="isSummed">Whether each broker has returned sums.</param>
    public static List<HistoryBody.Sample> Merge(IEnumerable<BrokerHistory> histories, bool isSummed = false) =>
        [
            .. from sample in histories.SelectMany(history => history.Body.Samples)
            group sample by sample.TimeMs into simultaneous
            orderby simultaneous.Key
            let lags = simultaneous.SelectMany(sample => sample.Lags).ToList()
            select new HistoryBody.Sample
            {
                TimeMs = simultaneous.Key,
                IntervalMs = simultaneous.Max(sample => sample.IntervalMs),
                LacksGroups = simultaneous.Any(sample => sample.LacksGroups),
                Lags = isSummed && lags.Count > 0 ? [SampleSums.Of(lags)] : WithoutCopies(lags),
                Topics = SumByName(simultaneous.SelectMany(sample => sample.Topics)),
            },
        ];

    /// <summary>Two brokers can have sampled a group whose coordinator was just moving.</summary>
    private static List<HistoryBody.GroupLag> WithoutCopies(List<HistoryBody.GroupLag> lags) =>
        [
            .. lags.GroupBy(lag => (lag.Group, lag.Topic), (_, copies) => copies.MaxBy(lag => lag.Lag)!)
                .OrderBy(lag => lag.Group, StringComparer.Ordinal)
                .ThenBy(lag => lag.Topic, StringComparer.Ordinal),
        ];

    private static List<HistoryBody.TopicUse> SumByName(IEnumerable<HistoryBody.TopicUse> topics)
    {
        return [.. topics.GroupBy(topic => topic.Name, Sum).OrderBy(topic => topic.Name, StringComparer.Ordinal)];

        static HistoryBody.TopicUse Sum(string name, IEnumerable<HistoryBody.TopicUse> parts)
        {
            var sum = SampleSums.Of([.. parts]);
            sum.Name = name;
            return sum;
        }
    }
}
