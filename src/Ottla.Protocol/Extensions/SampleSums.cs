namespace Ottla.Protocol.Extensions;

/// <summary>Adds up the entries of samples. A sum has no names.</summary>
public static class SampleSums
{
    /// <summary>The sum is unknown if any part is.</summary>
    public static HistoryBody.GroupLag Of(IReadOnlyCollection<HistoryBody.GroupLag> lags) =>
        new() { Lag = lags.Any(static part => part.Lag < 0) ? -1 : lags.Sum(static part => part.Lag) };

    public static HistoryBody.TopicUse Of(IReadOnlyCollection<HistoryBody.TopicUse> topics) =>
        new()
        {
            LeaderBytes = topics.Sum(static topic => topic.LeaderBytes),
            DiskBytes = topics.Sum(static topic => topic.DiskBytes),
            RecordsIn = topics.Sum(static topic => topic.RecordsIn),
            BytesIn = topics.Sum(static topic => topic.BytesIn),
            BytesOut = topics.Sum(static topic => topic.BytesOut),
        };
}
